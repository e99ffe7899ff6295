#include "check/cluster/check_node.h"

#include <future>
#include "check/cluster/validate_keys.h"
#include "ops/nodes/preflight.h"
#include "ops/session/service.h"

namespace holdfast::ops {

CheckedNode ask_node(const Context& c, const std::string& name) {
  CheckedNode out;
  out.name = name;
  const auto give_up = [&](const Error& error) {
    out.trouble = error.message;
    out.refused = error.code == ErrorCode::permission;
    out.remedy = error.hint.empty() ? "Run on that node: systemctl start holdfastd; journalctl -u holdfastd"
                                    : error.hint;
    return out;
  };
  auto client = connect_to(c, name);
  if (!client) return give_up(client.error());
  auto status = client->overview(service_timeout);
  if (!status) return give_up(status.error());
  out.status = std::move(*status);
  auto node_preflight =
      run_node_preflight(*client, name, "", {.disks_and_networks = true, .target_pings = true});
  if (!node_preflight) return give_up(node_preflight.error());
  out.node_preflight = std::move(*node_preflight);
  out.clock_ahead_ms =
      static_cast<int64_t>(out.node_preflight.wall_time_ms()) - c.environment.unix_time() * 1000;
  // Without the quorum disk the node cannot read files, which is already reported.
  const std::string& quorum = out.status.quorum().state();
  if (!out.takes_part() || quorum == "unreachable" || quorum == "degraded") return out;
  const auto with_files = resources_with_files(*client);
  if (!with_files) return give_up(with_files.error());
  // The node itself reports only a missing key, and releases before 0.5.0 not even that.
  auto& problems = *out.node_preflight.mutable_readiness_problems();
  for (auto& found : try_files(*client, *with_files))
    if (std::ranges::none_of(problems, [&](const auto& known) { return text_of(known) == text_of(found); }))
      problems.Add(std::move(found));
  return out;
}

Result<CheckedCluster> check_cluster(const Context& c, client::Client& client) {
  HOLDFAST_TRY(const auto status, client.overview(service_timeout));
  if (status.nodes().empty())
    return fail(ErrorCode::not_member,
                fmt::format("Cannot check the cluster: this node has not joined ({})", status.phase_reason()),
                0, "Show the cause with: holdfast cluster status");
  std::vector<std::future<CheckedNode>> asked;
  for (const auto& node : status.nodes())
    asked.push_back(std::async(std::launch::async, [&c, name = node.name()] { return ask_node(c, name); }));
  std::vector<CheckedNode> nodes;
  nodes.reserve(asked.size());
  for (auto& answer : asked) nodes.push_back(answer.get());
  // A refusal is a finding about the node only if root was refused.
  for (const CheckedNode& node : nodes)
    if (node.refused && !c.environment.is_root())
      return fail(Error{ErrorCode::permission, 0, node.trouble, node.remedy});
  CheckReport found = validate_nodes(nodes);
  for (const auto& warning : status.unsafe_settings()) found.remarks.push_back("Warning: " + warning);
  for (const auto& warning : key_warnings(client, nodes)) found.remarks.push_back("Warning: " + warning);
  return CheckedCluster{status.cluster_name(), std::move(nodes), std::move(found)};
}

}  // namespace holdfast::ops
