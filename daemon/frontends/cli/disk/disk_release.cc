// disk release: takes a disk out of the cluster's hands. A disk stays reserved when its resource goes offline
// or is deleted (docs/internals/decisions/0004), so somebody has to say when it may be used for something
// else.
#include <algorithm>
#include <nlohmann/json.hpp>
#include <ostream>

#include "base/disk_identity.h"
#include "base/text/shell_word.h"
#include "check/cluster/disk_argument.h"
#include "frontends/cli/common/actions.h"
#include "frontends/cli/disk/disk_resource.h"
#include "iscsi/block/disk.h"
#include "iscsi/block/disk_name.h"
#include "iscsi/block/multipath.h"
#include "iscsi/nvme/keys.h"
#include "iscsi/probe/probe.h"
#include "iscsi/scsi/clear_all.h"
#include "ops/session/output.h"
#include "storage/quorum/open_lun.h"

namespace holdfast::cli {
namespace {

constexpr Duration release_timeout = Duration::seconds(10);
constexpr uint32_t release_isid = 0x4d01;  // a nexus of its own: never the one of a running service

std::string owner_of(ReservationKey key, uint16_t tag) {
  if (tag == 0 || key.tag() != tag) return fmt::format("a key of another cluster ({})", to_string(key));
  return fmt::format("node {} of this cluster ({})", nvme::owner_key(key).node().value, to_string(key));
}

Status check(Context& context, const ReleaseOptions& o, uint16_t tag, const scsi::ProbeReport& disk) {
  for (const auto& content : disk.contents)
    if (content.is_holdfast() && !o.force)
      return fail(ErrorCode::busy, fmt::format("the disk contains a {}", content.kind), 0,
                  "If the quorum no longer uses the disk, add --force. To erase the quorum of a whole "
                  "cluster, run: holdfast cluster destroy --wipe-quorum");
  std::vector<ReservationKey> keys = disk.registered.keys;
  if (disk.reservation.held()) keys.push_back(disk.reservation.key);
  for (auto key : keys)
    if ((tag == 0 || key.tag() != tag) && !o.force)
      return fail(ErrorCode::foreign, fmt::format("the disk is registered with {}", owner_of(key, tag)), 0,
                  "If no host uses the disk any more, add --force");
  if (tag == 0) return {};
  auto resource = resource_of_disk(context.socket, o.device, disk);
  if (resource && !resource->name().empty())
    return fail(
        ErrorCode::busy, fmt::format("the disk belongs to resource '{}'", resource->name()), 0,
        fmt::format("Delete the resource first: holdfast resource delete {}", shell_word(resource->name())));
  if (!resource && !o.force)
    return fail(ErrorCode::unreachable, "holdfastd does not answer, so a resource may still use the disk", 0,
                "Start holdfastd. If the cluster is stopped on every node, add --force");
  return {};
}

}  // namespace

int disk_release(Context& context, const ReleaseOptions& given) {
  ReleaseOptions o = given;
  if (const int no = expand_disk_suffix(context, DiskAccess::write, &o.device)) return no;
  const std::string shown = shown_device(o.device);
  auto refuse = [&](Error error) {
    error.message = fmt::format("Cannot release {}: {}", shown, error.message);
    return report(context, with_disk_hint(error, o.device));
  };
  auto config = load_node_config(context.config_path);
  if (config && context.socket.empty()) context.socket = config->socket_path();
  std::string initiator = !o.initiator.empty() ? o.initiator
                          : config             ? config->quorum.initiator_name
                                               : std::string();
  if (initiator.empty()) initiator = probe_initiator_name;
  auto lun = make_unit_lun(o.device, initiator, release_isid);
  if (!lun) return refuse(lun.error());
  if (auto opened = (*lun)->open(release_timeout); !opened) return refuse(opened.error());
  const scsi::ProbeReport disk = scsi::probe(**lun);
  if (disk.error) return refuse(*disk.error);
  const bool free = disk.registered.keys.empty() && !disk.reservation.held();
  const uint16_t tag = config ? cluster_tag(config->cluster_id) : uint16_t{0};
  if (!free) {
    if (auto may = check(context, o, tag, disk); !may) return refuse(may.error());
    const ReservationKey holder =
        disk.reservation.held() ? disk.reservation.key : disk.registered.keys.front();
    if (int no = confirm(context, fmt::format("This removes the reservation of {} by {}. A machine that "
                                              "still has the disk mounted can then write to it",
                                              shown, owner_of(holder, tag))))
      return no;
    // The target may have ended the session during the question.
    if (auto opened = (*lun)->open(release_timeout); !opened) return refuse(opened.error());
    if (auto done = scsi::clear_all(**lun, release_timeout); !done) return refuse(done.error());
  } else if (o.device != given.device) {
    if (const int no = confirm(context, fmt::format("This makes {} writable on this node", shown))) return no;
  }
  // A disk of the cluster is read-only where it is offline.
  const auto identity = disk::identify(o.device);
  if (auto found = identity.and_then([](const auto& id) { return disk::find_device(id); }); found)
    if (auto opened = disk::set_read_only(*found, false, release_timeout).and_then([&] {
          return disk::make_map_writable(*found, release_timeout);
        });
        !opened)
      return refuse(opened.error());
  if (context.json)
    print_json(context.out, Json{{"device", shown}, {"was_reserved", !free}});
  else
    context.out << shown << (free ? ": not reserved\n" : ": released\n");
  return exit_ok;
}

}  // namespace holdfast::cli
