#include <algorithm>
#include <map>

#include "base/disk_identity.h"
#include "base/text/shell_word.h"
#include "check/cluster/check_node.h"
#include "check/report/most_frequent.h"
#include "holdfast/named.h"
#include "iscsi/block/nvme_controllers.h"
#include "model/codes/codes.h"
#include "model/state/facts.h"
#include "proto/published.h"

namespace holdfast::ops {
namespace {

struct Seen {
  std::string node;
  const api::DiskSight* disk;
};

// Each of several witnesses has its device in the place of a resource name.
bool is_witness_label(const std::string& resource) {
  return resource.find('/') != std::string::npos;
}

std::string size_text(uint64_t bytes) {
  return std::to_string(bytes >> 20) + " MiB";
}

// Returns a prefix such as "naa.". Only identities of one kind are comparable, and a URL may yield another
// kind on each node.
std::string kind_of(const std::string& identity) {
  return is_lun_url(identity) ? "" : identity.substr(0, identity.find('.'));
}

// Returns the most common value among the nodes that see the disk.
template <typename Of>
auto usual(const std::vector<Seen>& all, Of of) {
  std::vector<decltype(of(*all.front().disk))> values;
  for (const Seen& seen : all)
    if (seen.disk->error().empty()) values.push_back(of(*seen.disk));
  return most_frequent(values);
}

// `what` is a phrase such as "the disk of 'db'".
void compare(const std::string& what, const std::vector<Seen>& all, CheckReport* report) {
  const auto identity = usual(all, [](const auto& disk) { return to_lower_ascii(disk.identity()); });
  const auto size = usual(all, [](const auto& disk) { return disk.size_bytes(); });
  uint32_t paths = 0;
  for (const Seen& seen : all) paths = std::max(paths, seen.disk->paths());
  for (const auto& [node, disk] : all) {
    const auto add = [&, &node = node](std::string text, std::string remedy) {
      report->add(node, "disks", std::move(text), std::move(remedy));
    };
    // The quorum item reports the paths of the quorum.
    const bool is_quorum = disk->resource().empty() || is_witness_label(disk->resource());
    if (!disk->error().empty()) {
      if (!is_quorum)
        add(fmt::format("Cannot access {}: {}", what, disk->error()),
            "Check the resource's Device with 'holdfast disk list'. Map the LUN to that node on the array, "
            "then run there: iscsiadm -m node --login; iscsiadm -m "
            "session --rescan. For NVMe, run: nvme connect-all");
      continue;
    }
    const std::string own = to_lower_ascii(disk->identity());
    if (own != identity && !kind_of(own).empty() && kind_of(own) == kind_of(identity))
      add(fmt::format("{} is {} on this node, but {} on the others", what, disk->identity(), identity),
          fmt::format(
              "Map the same LUN to all nodes{}",
              (is_quorum ? ""
                         : fmt::format(", or name it by its identity: holdfast resource set {} Device={}",
                                       shell_word(disk->resource()), shell_word(identity)))));
    else if (disk->size_bytes() != size)
      add(fmt::format("{} has {} on this node, but {} on the others", what, size_text(disk->size_bytes()),
                      size_text(size)),
          is_quorum ? "Run on that node: iscsiadm -m session --rescan; lsblk -o NAME,SIZE,WWN"
                    : fmt::format("Check that the node sees the right LUN. If the LUN was enlarged, run: "
                                  "holdfast disk grow {}",
                                  shell_word(disk->resource())));
    if (is_quorum) continue;
    if (disk->nvme_host_id().empty() && !disk->advice().empty()) report->warn(node, "disks", disk->advice());
    if (disk->working_paths() < disk->paths())
      add(fmt::format("Only {} of {} paths to {} work", disk->working_paths(), disk->paths(), what),
          "Check the cables, switches and array ports: multipath -ll; iscsiadm -m session -P 3; nvme "
          "list-subsys");
    else if (disk->paths() < paths)
      add(fmt::format("The node has {} of the {} paths to {} that the others have", disk->paths(), paths,
                      what),
          "Log in to the other portals too: iscsiadm -m discovery -t sendtargets -p PORTAL; iscsiadm -m node "
          "--login. For NVMe, run: nvme connect-all");
  }
}

// Warns if the mirror has no guarantee, or if two of the quorum LUN and its halves are in one array.
void validate_mirror(const api::ResourceStatus& mirror, const std::string& owner,
                     const std::map<std::string, std::vector<Seen>>& by_resource, CheckReport* report) {
  if (const auto guarantee = published_value(mirror.published(), published_name::guarantee);
      guarantee != "on" && mirror.state_text() == "Online")
    report->warn(
        owner, "disks",
        fmt::format(
            "Mirror '{}' needs an administrator if its owner and an array fail together. Its guarantee is {}",
            mirror.name(),
            guarantee.empty() ? "off, because an earlier release has started the mirror" : guarantee));
  auto disks = core::failover::providers_named({mirror.dependencies().begin(), mirror.dependencies().end()});
  disks.emplace_back();                           // the quorum LUN
  std::map<std::string, std::string> first_disk;  // by name of the array
  std::set<std::pair<std::string, std::string>> reported;
  for (const auto& disk : disks) {
    const auto sights = by_resource.find(disk);
    if (sights == by_resource.end()) continue;
    for (const auto& [node, sight] : sights->second)
      for (const auto& array : sight->storage_system()) {
        const std::string& other = first_disk.emplace(array, disk).first->second;
        if (other == disk || !reported.emplace(other, disk).second) continue;
        report->warn(
            node, "disks",
            disk.empty()
                ? fmt::format("The quorum LUN shares an array with '{}', a half of mirror '{}' ({}). The "
                              "loss of that array stops the cluster. Move the quorum to a third array: "
                              "holdfast quorum replace DEVICE",
                              other, mirror.name(), array)
                : fmt::format("Both halves of mirror '{}' are in one array ({}). The loss of that array "
                              "stops the group",
                              mirror.name(), array));
      }
  }
}

void validate_witness_arrays(const std::map<std::string, std::vector<Seen>>& by_resource,
                             CheckReport* report) {
  std::map<std::string, std::string> first_witness;  // by name of the array
  std::set<std::string> reported;
  for (const auto& [witness, all] : by_resource) {
    if (!is_witness_label(witness)) continue;
    for (const auto& [node, sight] : all)
      for (const auto& array : sight->storage_system())
        if (const auto& other = first_witness.emplace(array, witness).first->second;
            other != witness && reported.insert(witness).second)
          report->warn(node, "quorum",
                       fmt::format("Witnesses {} and {} share an array ({}). Move one with: holdfast quorum "
                                   "replace DEVICE --old {}",
                                   other, witness, array, shell_word(witness)));
  }
}

// Reports each finding once for a node, because its disks share their connections.
void validate_nvme_hosts(const std::map<std::string, std::vector<Seen>>& by_resource, CheckReport* report) {
  std::map<std::string, std::string> first_node;  // by host id
  std::set<std::string> shared, advised;
  for (const auto& [resource, all] : by_resource)
    for (const auto& [node, sight] : all) {
      if (sight->nvme_host_id().empty()) continue;
      const std::string& other = first_node.emplace(sight->nvme_host_id(), node).first->second;
      if (other != node && shared.insert(node).second)
        report->add(node, "disks",
                    fmt::format("The node has the same NVMe host id as {}: {}", other, sight->nvme_host_id()),
                    disk::how_to_set_host_id);
      if (!resource.empty() && !is_witness_label(resource) && !sight->advice().empty() &&
          advised.insert(node).second)
        report->warn(node, "disks", "NVMe " + sight->advice());
    }
}

}  // namespace

void validate_disks(const std::vector<CheckedNode>& nodes, CheckReport* report) {
  std::map<std::string, std::vector<Seen>> by_resource;
  for (const CheckedNode& node : nodes) {
    if (!node.takes_part() || !node.looked_closely()) continue;
    report->looked(node.name, "disks");
    for (const auto& warning : node.node_preflight.target_warnings())
      report->warn(node.name, "disks", warning);
    for (const auto& warning : node.status.warning_details())
      if (warning.code() == core::warning::quorum_reset_missing)
        report->warn(node.name, "quorum", warning.text());
    for (const auto& disk : node.node_preflight.disks())
      by_resource[disk.resource()].push_back({node.name, &disk});
  }
  for (const auto& [resource, all] : by_resource)
    compare(resource.empty()             ? "the quorum LUN"
            : is_witness_label(resource) ? "witness " + resource
                                         : fmt::format("the disk of '{}'", resource),
            all, report);
  validate_nvme_hosts(by_resource, report);
  validate_witness_arrays(by_resource, report);
  const auto member = std::ranges::find_if(nodes, &CheckedNode::takes_part);
  if (member == nodes.end()) return;
  for (const auto& resource : member->status.resources())
    if (resource.type() == core::md_mirror::type_name) {
      const auto* group = client::find_named(member->status.groups(), resource.group());
      validate_mirror(resource, group == nullptr ? member->name : group->owner(), by_resource, report);
    }
}

}  // namespace holdfast::ops
