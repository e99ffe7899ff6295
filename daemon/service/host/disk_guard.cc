#include "service/host/disk_guard.h"

#include <algorithm>
#include "base/io/read_file.h"
#include "iscsi/block/client_volumes.h"
#include "iscsi/block/disk.h"
#include "iscsi/scsi/join.h"
#include "journal/journal.h"
#include "model/state/disks.h"
#include "model/state/storage_stack.h"
#include "storage/replica/replica.h"

namespace holdfast {
namespace {

constexpr Duration guard_timeout = Duration::seconds(2);

void join_disk(const NodeConfig& config, const std::string& path, const std::string& resource) {
  auto attachment = scsi::Attachment::parse(path);
  if (!attachment) return;
  auto joined = scsi::join_own(*scsi::make_lun(*attachment), cluster_tag(config.cluster_id), config.node,
                               guard_timeout);
  if (!joined)
    log(Priority::warning, fmt::format("Cannot register the reservation key of resource '{}' on the new disk "
                                       "path {}: {}. Check the paths with: multipath -ll",
                                       resource, path, joined.error().text()));
  else if (*joined)
    log(Priority::notice,
        fmt::format("Registered {} as an additional path to the disk of resource '{}'", path, resource));
}

void guard(const NodeConfig& config, const std::string& only) {
  auto tree = Replica::load_tree(config.replica_path(), "resources");
  if (!tree) return;  // a node that never was a member; a damaged copy is reported where it is replaced
  for (const auto& name : tree->children("resources")) {
    const std::string identity = core::disk_of(*tree, name);
    if (identity.empty()) continue;  // no disk, or nobody knows which one
    auto device = disk::find_paths(identity);
    if (!device || !device->kernel()) continue;
    if (!only.empty()) {
      if (!is_in(only, device->paths)) continue;
      if (disk::in_use(*device)) {
        join_disk(config, only, name);
        continue;
      }
      device->paths = {only};
    } else if (core::failover::is_served_whole(*tree, name)) {
      // The initramfs does not know the disks of the cluster, and may have activated volumes.
      if (const auto done = disk::deactivate_client_volumes(*device, guard_timeout); !done)
        log(Priority::warning,
            fmt::format("Cannot deactivate the volumes on the exported disk of resource '{}': {}", name,
                        done.error().text()));
    }
    if (disk::in_use(*device)) continue;
    if (auto done = disk::set_read_only(*device, true, guard_timeout); !done)
      log(Priority::warning, fmt::format("Cannot write-protect the offline disk of resource '{}': {}. Make "
                                         "sure that no program on this node uses the disk",
                                         name, done.error().text()));
  }
}

}  // namespace

void guard_disks(const NodeConfig& config) {
  guard(config, "");
}

void guard_new_disk(const NodeConfig& config, const std::string& path) {
  guard(config, path);
}

bool is_on_served_disk(const Result<NodeConfig>& config, const std::string& device) {
  const auto tree = config.and_then(
      [](const NodeConfig& node) { return Replica::load_tree(node.replica_path(), "resources"); });
  if (!tree || tree->children("resources").empty())
    return std::ranges::any_of(read_lines(disk::announced_disks_file), [&](const std::string& identity) {
      return disk::is_entirely_on(device, identity);
    });
  return std::ranges::any_of(tree->children("resources"), [&](const std::string& name) {
    return (core::failover::is_served_whole(*tree, name) ||
            !core::failover::mirror_of(*tree, name).empty()) &&
           disk::is_entirely_on(device, core::disk_of(*tree, name));
  });
}

}  // namespace holdfast
