#include <algorithm>

#include "base/system/distribution.h"
#include "base/text/utf8.h"
#include "check/cluster/check_node.h"
#include "model/fencing/fence_device.h"

namespace holdfast::ops {

// Each node has asked the devices of the other nodes, because any node may become the quorum owner.
void validate_fence_devices(const std::vector<CheckedNode>& nodes, CheckReport* report) {
  constexpr const char* item = "power";
  std::set<std::string> tested;
  for (const CheckedNode& node : nodes)
    for (const auto& test : node.node_preflight.fence_devices()) {
      if (tested.insert(test.node()).second && core::takes_suspended_for_off(test.agent()))
        report->warn(
            test.node(), item,
            fmt::format(
                "{} reports a suspended machine as off, and does not switch it off. After it resumes, "
                "a service can run twice. Do not suspend {}",
                in_one_line(test.agent()), test.node()));
      report->looked(node.name, item);
      const bool is_up = std::ranges::any_of(nodes, [&](const CheckedNode& other) {
        return other.name == test.node() && other.trouble.empty();
      });
      if (!test.error().empty())
        report->add(
            node.name, item, fmt::format("Cannot use the fence device of {}: {}", test.node(), test.error()),
            fmt::format(
                "Run '{}' on that node, and check FenceOptions and FenceSecrets. See " HOLDFAST_DOC_DIR
                "/guides/node-fencing.md",
                install_command("fence-agents")));
      else if (test.is_off() && is_up)
        report->add(node.name, item,
                    fmt::format("The fence device of {0} reports that the power is off, but {0} is running",
                                test.node()),
                    "Correct FenceOptions at once: the device belongs to another machine");
    }
  if (tested.empty()) return;
  report->items.emplace_back(item);
  const auto members = std::ranges::count_if(nodes, &CheckedNode::takes_part);
  for (const CheckedNode& node : nodes)
    if (!tested.contains(node.name) && members > 1)
      report->warn(node.name, item, "FenceAgents has no agent for the node, so it cannot be fenced");
}

}  // namespace holdfast::ops
