// Finds the disks of this node, and asks every node whether a new resource could use them.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "check/cluster/fencing.h"
#include "holdfast/api_json.h"

namespace holdfast::ops {

struct SharedDisk {
  std::string identity;
  uint64_t size_bytes = 0;
  // Why the disk cannot be chosen, for example because a node does not see it. Empty if it can be chosen.
  std::string problem;
  // Describes data or reservations on a disk that can be chosen.
  std::string contents;
};
struct SharedDisks {
  std::vector<SharedDisk> disks;
  std::vector<std::string> unchecked_nodes;  // These nodes are down.
};

// Needs root. Sends only read commands, and none to a disk that the cluster or the asked node uses.
Result<SharedDisks> find_shared_disks(const Context& context, client::Client& client);
// Combines the answers of the nodes about one disk.
SharedDisk combine_disk_views(const std::string& identity, const std::vector<DiskPart>& views);
client::Json to_json(const SharedDisks& found);

}  // namespace holdfast::ops
