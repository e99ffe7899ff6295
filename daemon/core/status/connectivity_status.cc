#include "core/status/connectivity_status.h"
#include <map>
#include <set>
#include "base/text/shell_word.h"
#include "model/codes/codes.h"
#include "model/schema/objects.h"
#include "model/state/connectivity.h"

namespace holdfast::core {

void fill_connectivity(const Tree& tree, NodeSet members, api::Status* status) {
  struct Affected {
    std::vector<std::string> nodes;
    std::set<std::string> groups;
  };
  std::map<std::string, Affected> faults;
  for (auto& node : *status->mutable_nodes()) {
    if (!members.contains(NodeId{node.id()})) continue;
    for (const auto& problem : read_connectivity(tree, NodeId{node.id()}).problems) {
      api::ConnectivityProblem* out = node.add_connectivity_problems();
      out->set_why(problem.why);
      out->set_severity(problem.severity);
      out->set_recovering(problem.recovering);
      for (const auto& group : problem.groups) out->add_groups(group);
      // A missing link is also a readiness problem, which has its own warning.
      if (problem.severity == severity::no_link || problem.groups.empty()) continue;
      Affected& affected = faults[problem.why];
      if (!is_in(node.name(), affected.nodes)) affected.nodes.push_back(node.name());
      affected.groups.insert(problem.groups.begin(), problem.groups.end());
    }
  }
  for (const auto& [why, affected] : faults) {
    const auto& [nodes, groups] = affected;
    const std::string& group = *groups.begin();
    warn(status, warning::connectivity_lost,
         {.node = nodes.size() == 1 ? nodes.front() : "", .group = groups.size() == 1 ? group : ""},
         fmt::format("clients may not reach group '{}'{} on {} {}: {}", group,
                     groups.size() == 1 ? "" : fmt::format(" and {} more", groups.size() - 1),
                     nodes.size() == 1 ? "node" : "nodes", objects::quoted_list(nodes), why),
         fmt::format("Show the details with: holdfast why group {}", shell_word(group)));
    if (groups.size() > 1)
      status->mutable_warning_details()->rbegin()->mutable_groups()->Add(groups.begin(), groups.end());
  }
}

}  // namespace holdfast::core
