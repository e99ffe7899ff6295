// Lists the disks of all nodes.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "holdfast/api_json.h"
#include "holdfast/client.h"
#include "ops/session/context.h"

namespace holdfast::ops {

enum class DiskDetail { names, contents };  // `names` sends no command to a disk.
// If the nodes differ, the last applicable value counts.
enum class DiskUse { unknown, unused, host, resource, quorum };

struct ListedDisk {
  uint64_t size_bytes = 0;
  DiskUse use = DiskUse::unknown;
  std::string model, resource, contents;
  bool empty = true;  // Every node that sees the disk has found no data, reservation or registration.
  std::map<std::string, api::AttachedDisk> nodes;  // The nodes that see the disk.

  std::string use_text() const;
  std::string contents_text() const;
};

struct DiskList {
  std::map<std::string, ListedDisk> disks;  // By identity. Includes configured disks that no node sees.
  std::vector<std::string> nodes;           // The nodes that answered.
  std::map<std::string, std::string> unchecked_nodes;  // The other nodes, with the reason.

  void add(const std::string& node, const Result<api::Exercise>& answer);
  std::set<std::string> attached() const;
};

// Only root can ask other nodes.
Result<DiskList> list_disks(const Context& context, client::Client& client, DiskDetail detail);
// Lists the disks of this host, which needs no cluster.
Result<DiskList> list_local_disks(const Context& context);
// Lists the disks of the cluster with their contents, or the disks of this host if it has no cluster.
Result<DiskList> list_disks(Context& context);
client::Json to_json(const DiskList& list);

}  // namespace holdfast::ops
