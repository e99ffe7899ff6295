#include "storage/quorum/nvme_quorum.h"

#include "base/text/shell_word.h"
#include "iscsi/block/disk.h"
#include "iscsi/block/disk_name.h"
#include "iscsi/block/nvme_controllers.h"
#include "iscsi/nvme/keys.h"
#include "iscsi/nvme/takeover_check.h"
#include "iscsi/nvme/tcp_paths.h"
#include "iscsi/probe/probe.h"
#include "iscsi/scsi/clear_all.h"
#include "iscsi/scsi/reset.h"
#include "model/lun/layout.h"
#include "model/properties/bounds.h"
#include "storage/quorum/open_lun.h"
#include "witness/client/witness_lun.h"

namespace holdfast {
namespace {

constexpr Duration nvme_check_limit = Duration::seconds(10);

// Returns nothing for other devices.
std::vector<std::string> nvme_disks_of(const std::string& device) {
  const auto found = disk::identify(device).and_then([](const auto& id) { return disk::find_paths(id); });
  return found && found->kernel() && disk::is_nvme(found->paths.front()) ? found->paths
                                                                         : std::vector<std::string>();
}

// The kernel's device is one host, so it can test only the commands. They need a blank device without keys.
Status check_commands(const std::string& device, uint16_t tag) {
  HOLDFAST_TRY(const auto all, open_all_paths(device, "", 0, nvme_check_limit));
  scsi::Lun& lun = *all.paths.front().lun;
  const scsi::ProbeReport seen = scsi::probe(lun);
  if (seen.error) return fail(*seen.error);
  if (!seen.contents.empty()) return {};
  RETURN_IF_ERROR(scsi::clear_all(lun, nvme_check_limit));
  const auto last = scsi::test_commands(all.paths, seen.capabilities, tag, nvme_check_limit).steps.back();
  if (!last.passed)
    return fail(ErrorCode::unsupported,
                fmt::format("the NVMe target failed the test '{}': {}", last.name, last.detail));
  if (!seen.reservation.held()) return {};
  return scsi::reserve_idle(lun, ReservationKey::make(tag, 0, seen.reservation.key.node()),
                            scsi::ReservationType::write_exclusive, nvme_check_limit);
}

Result<core::HeadView> read_superblocks(scsi::Lun& lun) {
  std::string bytes(core::head_bytes, '\0');
  RETURN_IF_ERROR(lun.read(0, bytes.data(), bytes.size(), nvme_check_limit));
  return core::decode_superblocks(bytes);
}

}  // namespace

Status check_nvme_quorum(const std::string& device, uint16_t tag) {
  const auto disks = nvme_disks_of(device);
  if (disks.empty()) return {};
  const auto paths = nvme::tcp_paths(disks);
  HOLDFAST_TRY(const bool admitted, nvme::admits_new_hosts(paths, nvme_check_limit));
  if (!admitted) return check_commands(device, tag);
  // The quorum relies only on rules of NVMe, so a target also passes if the test could not observe its wait.
  return nvme::check_takeover(paths, tag, nvme_check_limit).transform([](bool) {});
}

Status check_nvme_open_time(scsi::Lun& lun, const std::string& device) {
  if (nvme_disks_of(device).empty()) return {};
  Status opened;
  for (int attempt = 0; attempt < 3; ++attempt)
    if ((opened = lun.open(core::lun_open_max))) return {};
  return fail("the NVMe controller is too slow for holdfastd", std::move(opened.error()));
}

Status end_nvme_writes(scsi::Lun& lun, const std::string& device, nvme::HostFence& fence,
                       ReservationKey idle_key, uint64_t level) {
  if (nvme_disks_of(device).empty()) return {};
  HOLDFAST_TRY(const auto can, lun.capabilities(nvme_check_limit));
  HOLDFAST_TRY(const auto hosts, lun.read_full_status(nvme_check_limit));
  const auto holder = std::ranges::find(hosts, true, &scsi::FullStatusEntry::holder);
  HOLDFAST_TRY(const core::HeadView head, read_superblocks(lun));
  if (holder == hosts.end()) {
    if (!head.valid || cluster_tag(head.superblock.cluster_id()) != idle_key.tag()) return {};
    return fail(ErrorCode::unsupported,
                "the disk has lost its reservation, so writes of the last owner may be pending", 0,
                fmt::format("When no write is pending on the array, run: holdfast disk reserve {}",
                            shell_word(device)));
  }
  // Nothing is written under an idle key, or after the mark of an orderly shutdown.
  const uint64_t counter = holder->key.counter();
  const bool is_idle = counter == 0 || (head.valid && head.superblock.orderly_shutdown() &&
                                        head.superblock.epoch() == counter);
  // This host may have had another node id in an earlier cluster.
  const bool is_self = holder->transport_id == can.nvme.host_id;
  const NodeId node = is_self ? nvme::owner_key(holder->key).node() : idle_key.node();
  // Others would trust the idle key of an unfinished takeover.
  const auto own = ReservationKey::make(idle_key.tag(), counter + 1, node);
  Status taken = fence.take(lun, {.host_id = can.nvme.host_id,
                                  .holder = holder->key,
                                  .own = own,
                                  .command_limit = nvme_check_limit,
                                  .is_holder_idle = is_idle && is_self,
                                  .may_mark = level >= nvme::level_of_marked_quorum});
  if (taken) return lun.register_key(own, idle_key, nvme_check_limit);
  if (taken.error().uncertain())
    taken.error().hint = "When no write is pending on the array, repeat the command";
  return taken;
}

Status write_under_own_key(scsi::Lun& lun, ReservationKey idle_key, uint64_t epoch,
                           const std::function<Status()>& write) {
  if (witness::is_witness_lun(lun)) {  // It accepts writes only from the holder.
    RETURN_IF_ERROR(lun.register_ignore(idle_key, nvme_check_limit));
    RETURN_IF_ERROR(lun.reserve(idle_key, scsi::ReservationType::write_exclusive, nvme_check_limit));
    RETURN_IF_ERROR(write());
    return lun.clear(idle_key, nvme_check_limit);
  }
  HOLDFAST_TRY(const auto can, lun.capabilities(nvme_check_limit));
  if (!can.is_nvme()) return write();
  // No orderly shutdown, old or new, may vouch for this key.
  HOLDFAST_TRY(const core::HeadView head, read_superblocks(lun));
  const auto own =
      ReservationKey::make(idle_key.tag(), std::max(epoch, head.superblock.epoch()) + 1, idle_key.node());
  RETURN_IF_ERROR(lun.register_key(idle_key, own, nvme_check_limit));
  RETURN_IF_ERROR(write());
  return lun.register_key(own, idle_key, nvme_check_limit);
}

std::string unconnected_nvme_portal(const std::string& device) {
  const auto disks = nvme_disks_of(device);
  return disks.empty() ? "" : nvme::unconnected_portal(disks.front());
}

Status check_new_nvme_quorum(const std::string& device, uint16_t tag) {
  if (nvme_disks_of(device).empty()) return {};
  HOLDFAST_TRY(const auto all, open_all_paths(device, "", 0, nvme_check_limit));
  const scsi::ProbeReport seen = scsi::probe(all.paths, {});
  if (seen.error) return fail(*seen.error);
  // The key of a data disk has a record of its writes, or a generation.
  const auto is_idle = [&](ReservationKey key) {
    return key.tag() == tag && key.counter() == 0 && key == nvme::owner_key(key);
  };
  // The quorum owner accepts only a reserved namespace, so the paths have a key to compare.
  if (!seen.unshared_paths.empty())
    return fail(
        ErrorCode::unsupported,
        fmt::format(
            "path {} does not share reservations with the other paths, so the storage cannot fence a node",
            seen.unshared_paths.front()),
        0, "Use a single gateway, or storage whose gateways share their reservations");
  if (!seen.contents.empty() || !std::ranges::all_of(seen.registered.keys, is_idle)) return {};
  return check_nvme_quorum(device, tag);
}

}  // namespace holdfast
