// disk reserve: the administrator confirms that an unreserved LUN has no writes in flight. Storage without a
// LUN reset needs this (docs/internals/protocols/reservations.md, "Storage without a reset"). On NVMe it also
// applies to a reserved disk whose earlier writes no node can end (docs/internals/protocols/nvme.md).
#include <algorithm>
#include <nlohmann/json.hpp>
#include <ostream>

#include "base/disk_identity.h"
#include "check/cluster/disk_argument.h"
#include "frontends/cli/common/actions.h"
#include "frontends/cli/disk/disk_resource.h"
#include "iscsi/block/disk.h"
#include "iscsi/block/disk_name.h"
#include "iscsi/nvme/keys.h"
#include "iscsi/probe/probe.h"
#include "iscsi/scsi/clear_all.h"
#include "iscsi/scsi/reset.h"
#include "ops/session/output.h"
#include "storage/quorum/nvme_quorum.h"
#include "storage/quorum/open_lun.h"

namespace holdfast::cli {
namespace {

constexpr Duration reserve_timeout = Duration::seconds(10);
constexpr uint32_t reserve_isid = 0x4d03;  // differs from the sessions of holdfastd

const scsi::FullStatusEntry* find_own_host(const scsi::ProbeReport& disk) {
  const auto own = std::ranges::find(disk.full_status, disk.capabilities.nvme.host_id,
                                     &scsi::FullStatusEntry::transport_id);
  return own == disk.full_status.end() ? nullptr : &*own;
}

// True if the holder of an NVMe disk is an interrupted takeover, or this host from before it failed or was
// replaced.
Result<bool> has_unproved_writes(scsi::Lun& lun, const scsi::ProbeReport& disk, const std::string& device,
                                 NodeId self) {
  if (!disk.capabilities.is_nvme()) return false;
  const nvme::Writes writes = nvme::writes_in_flight(disk.reservation.key);
  const scsi::FullStatusEntry* own = find_own_host(disk);
  if (writes == nvme::Writes::unknown || own == nullptr || !own->holder)
    return writes == nvme::Writes::unknown;
  if (writes == nvme::Writes::none || disk.reservation.key.counter() == 0)
    return nvme::owner_key(disk.reservation.key).node() != self;
  HOLDFAST_TRY(const std::string identity, disk::identify(device));
  HOLDFAST_TRY(const auto attached, disk::find_paths(identity));
  // A quorum owner changes its disk heartbeat, which is near the start, at least twice a second.
  std::string before(size_t{16} << 10, '\0'), after = before;
  RETURN_IF_ERROR(lun.read(0, before.data(), before.size(), reserve_timeout));
  sleep_for(Duration::seconds(1));
  RETURN_IF_ERROR(lun.read(0, after.data(), after.size(), reserve_timeout));
  return before == after && !disk::in_use(attached);
}

Status replace_holder(scsi::Lun& lun, const scsi::ProbeReport& disk, ReservationKey key) {
  const scsi::FullStatusEntry* own = find_own_host(disk);
  RETURN_IF_ERROR(lun.register_key(own != nullptr ? own->key : ReservationKey{}, key, reserve_timeout));
  if (own != nullptr && own->holder) return {};
  return lun.preempt(key, disk.reservation.key, disk.reservation.type, true, reserve_timeout);
}

Status reserve_for_cluster(scsi::Lun& lun, const scsi::ProbeReport& disk, ReservationKey key, bool quorum) {
  const bool has_quorum =
      std::ranges::any_of(disk.contents, [](const auto& one) { return one.is_holdfast(); });
  if (quorum && !has_quorum && !disk.contents.empty())
    return fail(ErrorCode::foreign, fmt::format("the disk contains {}", disk.contents.front().text()), 0,
                "Omit --quorum for a data disk");
  quorum = quorum || has_quorum;
  const auto type = quorum ? scsi::ReservationType::write_exclusive : disk.capabilities.data_disk_type();
  if (disk.capabilities.is_nvme() && !quorum)
    key = nvme::with_writes(ReservationKey::make(key.tag(), disk.reservation.key.counter(), key.node()),
                            nvme::Writes::none);
  if (disk.reservation.held()) return replace_holder(lun, disk, key);
  RETURN_IF_ERROR(scsi::reserve_idle(lun, key, type, reserve_timeout));
  // The next owner trusts this reservation, so use the reset wherever there is one.
  return scsi::reset_if_possible(lun, disk.capabilities, reserve_timeout).transform([](bool) {});
}

}  // namespace

int disk_reserve(Context& context, const ReserveOptions& given) {
  ReserveOptions o = given;
  if (const int no = expand_disk_suffix(context, DiskAccess::write, &o.device)) return no;
  const std::string shown = shown_device(o.device);
  const auto refuse = [&](Error error) {
    error.message = fmt::format("Cannot reserve {}: {}", shown, error.message);
    return report(context, with_disk_hint(error, o.device));
  };
  const auto config = load_node_config(context.config_path);
  if (!config) return refuse(config.error());
  std::string initiator = o.initiator.empty() ? config->quorum.initiator_name : o.initiator;
  if (initiator.empty()) initiator = probe_initiator_name;
  auto lun = make_unit_lun(o.device, initiator, reserve_isid);
  if (!lun) return refuse(lun.error());
  if (auto opened = (*lun)->open(reserve_timeout); !opened) return refuse(opened.error());
  const scsi::ProbeReport disk = scsi::probe(**lun);
  if (disk.error) return refuse(*disk.error);
  const uint16_t tag = cluster_tag(config->cluster_id);
  for (const ReservationKey key : disk.registered.keys)
    if (key.tag() != tag)
      return refuse({ErrorCode::foreign, 0,
                     fmt::format("the disk is registered with a key of another cluster ({})", to_string(key)),
                     "If no host uses the disk any more, run: holdfast disk release --force DEVICE"});
  const auto unproved = has_unproved_writes(**lun, disk, o.device, config->node);
  if (!unproved) return refuse(unproved.error());
  // A disk can be online without a mount or a write. If holdfastd does not answer, it runs no resource.
  const bool is_online =
      *unproved &&
      resource_of_disk(context.socket.empty() ? config->socket_path() : context.socket, o.device, disk)
          .transform([](const auto& resource) { return resource.state_text() == "Online"; })
          .value_or(false);
  const bool was_reserved = disk.reservation.held() && (!*unproved || is_online);
  if (!was_reserved) {
    if (const int no = confirm(context, fmt::format("This reserves {} for the cluster. A write that is still "
                                                    "pending on the storage could damage its data",
                                                    shown)))
      return no;
    // The target may have ended the session during the question.
    if (auto opened = (*lun)->open(reserve_timeout); !opened) return refuse(opened.error());
    if (auto done = reserve_for_cluster(**lun, disk, ReservationKey::make(tag, 0, config->node), o.quorum);
        !done)
      return refuse(done.error());
  }
  // `quorum replace` cannot run this test for a user who is not root. An unreserved disk is not accepted.
  if (auto fit = o.quorum && !disk.reservation.held() ? check_new_nvme_quorum(o.device, tag) : Status{};
      !fit) {
    const auto now = (*lun)->read_reservation(reserve_timeout);
    if (!now || nvme::writes_in_flight(now->key) == nvme::Writes::unknown ||
        !scsi::clear_all(**lun, reserve_timeout))
      fit.error().message += ". The disk is still reserved";
    return refuse(fit.error());
  }
  if (const auto* own = find_own_host(disk);
      was_reserved && disk.capabilities.is_nvme() && (own == nullptr || !own->holder) &&
      disk.reservation.key.counter() != 0 &&
      nvme::writes_in_flight(disk.reservation.key) == nvme::Writes::of_holder)
    context.err << fmt::format(
        "holdfast: Node {} has the disk. If that node asks for this command, run it there\n",
        disk.reservation.key.node().value);
  if (context.json)
    print_json(context.out, Json{{"device", shown}, {"was_reserved", was_reserved}});
  else
    context.out << shown << (was_reserved ? ": already reserved\n" : ": reserved\n");
  return exit_ok;
}

}  // namespace holdfast::cli
