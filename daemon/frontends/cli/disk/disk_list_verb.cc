#include "frontends/cli/disk/disk_list_verb.h"

#include <nlohmann/json.hpp>
#include <ostream>

#include "base/text/size.h"
#include "base/text/wwn.h"
#include "check/cluster/disk_list.h"
#include "ops/session/output.h"
#include "ops/session/service.h"

namespace holdfast::cli {
namespace {

void print_disk_list(std::ostream& out, const DiskList& list) {
  Table table({"SUFFIX", "WWN", "SIZE", "USE", "NODES (PATHS)", "CONTENTS"});
  const auto attached = list.attached();
  for (const auto& [identity, listed] : list.disks) {
    std::vector<std::string> nodes;
    for (const auto& [node, seen] : listed.nodes)
      nodes.push_back(fmt::format("{} ({}/{})", node, seen.working_paths(), seen.paths()));
    const std::string suffix = disk::shortest_suffix(identity, attached);
    table.row({suffix.empty() ? "-" : suffix, identity, nodes.empty() ? "-" : format_size(listed.size_bytes),
               listed.use_text(), nodes.empty() ? "none" : join(nodes), listed.contents_text()});
  }
  set_line_limit(out, 0);  // A shortened WWN cannot be copied.
  if (!table.empty()) return table.print(out);
  out << "No SCSI or NVMe disks are attached.\n  next: Map a LUN on the array, then run: iscsiadm -m session "
         "--rescan\n";
}

}  // namespace

int disk_list(Context& context, const DiskListOptions& options) {
  const auto list = options.local ? list_local_disks(context) : list_disks(context);
  if (!list) return report_service(context, list.error());
  if (context.json) {
    print_json(context.out, ops::to_json(*list));
    return exit_ok;
  }
  print_disk_list(context.out, *list);
  for (const auto& [node, reason] : list->unchecked_nodes)
    print_warning(context, fmt::format("Cannot list the disks of node {}: {}", node, reason));
  return exit_ok;
}

}  // namespace holdfast::cli
