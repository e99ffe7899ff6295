#include <algorithm>
#include <map>

#include "base/disk_identity.h"
#include "base/text/shell_word.h"
#include "check/cluster/check_node.h"
#include "check/report/most_frequent.h"

namespace holdfast::ops {
namespace {

struct Seen {
  std::string node;
  const api::DiskSight* disk;
};

std::string size_text(uint64_t bytes) {
  return std::to_string(bytes >> 20) + " MiB";
}

// "naa.", "eui.": names of one kind can be compared. Of a URL there may be another one on each node.
std::string kind_of(const std::string& identity) {
  return is_lun_url(identity) ? "" : identity.substr(0, identity.find('.'));
}

// What the others see, of those who see it at all.
template <typename Of>
auto usual(const std::vector<Seen>& all, Of of) {
  std::vector<decltype(of(*all.front().disk))> values;
  for (const Seen& seen : all)
    if (seen.disk->error().empty()) values.push_back(of(*seen.disk));
  return most_frequent(values);
}

// `what`: "the disk of 'db'", "the quorum LUN".
void compare(const std::string& what, const std::vector<Seen>& all, CheckReport* report) {
  const auto identity = usual(all, [](const auto& disk) { return to_lower_ascii(disk.identity()); });
  const auto size = usual(all, [](const auto& disk) { return disk.size_bytes(); });
  uint32_t paths = 0;
  for (const Seen& seen : all) paths = std::max(paths, seen.disk->paths());
  for (const auto& [node, disk] : all) {
    const auto add = [&, &node = node](std::string text, std::string remedy) {
      report->add(node, "disks", std::move(text), std::move(remedy));
    };
    const bool is_quorum = disk->resource().empty();  // the quorum has an item that tells of its paths
    if (!disk->error().empty()) {
      if (!is_quorum)
        add(fmt::format("it does not get at {}: {}", what, disk->error()),
            "let the storage show the LUN to that node, then there: iscsiadm -m node --login; iscsiadm -m "
            "session --rescan");
      continue;
    }
    const std::string own = to_lower_ascii(disk->identity());
    if (own != identity && !kind_of(own).empty() && kind_of(own) == kind_of(identity))
      add(fmt::format("{} is {} there, and {} on the others", what, disk->identity(), identity),
          "let the storage show all nodes the same LUN" +
              (is_quorum ? ""
                         : fmt::format(", or name it by its identity: holdfast resource set {} Device={}",
                                       shell_word(disk->resource()), shell_word(identity))));
    else if (disk->size_bytes() != size)
      add(fmt::format("{} has {} there, and {} on the others", what, size_text(disk->size_bytes()),
                      size_text(size)),
          is_quorum ? "on that node: iscsiadm -m session --rescan; lsblk -o NAME,SIZE,WWN"
                    : "if it was enlarged: holdfast disk grow " + shell_word(disk->resource()) +
                          "; else the storage shows that node another LUN");
    if (is_quorum) continue;
    if (disk->working_paths() < disk->paths())
      add(fmt::format("{} of {} paths to {} work", disk->working_paths(), disk->paths(), what),
          "cable, switch or port of the storage: multipath -ll; iscsiadm -m session -P 3");
    else if (disk->paths() < paths)
      add(fmt::format("it has {} of the {} paths to {} that others have", disk->paths(), paths, what),
          "log in to the other portals too: iscsiadm -m discovery -t sendtargets -p PORTAL; iscsiadm -m "
          "node --login");
  }
}

}  // namespace

void judge_disks(const std::vector<CheckedNode>& nodes, CheckReport* report) {
  std::map<std::string, std::vector<Seen>> by_resource;
  for (const CheckedNode& node : nodes) {
    if (!node.takes_part() || !node.looked_closely()) continue;
    report->looked(node.name, "disks");
    for (const auto& disk : node.foresight.disks())
      by_resource[disk.resource()].push_back({node.name, &disk});
  }
  for (const auto& [resource, all] : by_resource)
    compare(resource.empty() ? "the quorum LUN" : "the disk of '" + resource + "'", all, report);
}

}  // namespace holdfast::ops
