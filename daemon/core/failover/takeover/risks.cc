#include "core/failover/takeover/risks.h"

#include <algorithm>

#include "base/text/shell_word.h"
#include "core/failover/placement/node_failures.h"
#include "core/failover/placement/start_hindrance.h"
#include "model/codes/released_text.h"
#include "model/condition/start_problem.h"
#include "model/health/problem_list.h"
#include "model/health/test_results.h"
#include "model/lun/store.h"
#include "model/quorum/witnesses.h"
#include "model/state/group_state.h"
#include "model/state/left.h"
#include "model/state/node_maintenance.h"
#include "model/state/readiness.h"
#include "model/state/supervised.h"

namespace holdfast::core {
namespace {

using failover::Hindrance;
using enum Risk::Certainty;

std::optional<Risk> resource_risk(const Situation& now, const failover::GroupFacts& group,
                                  const std::string& name, Departure how) {
  const Tree& tree = now.tree;
  const Tree::Key& key = tree.key(resource_path(name));
  const ResourceState state = resource_state(tree, name, now.members);
  if (how == Departure::failure && key.get(resource::Maintenance))
    return Risk{known, Hindrance{Hindrance::Kind::resource_maintenance, group.name, name}.text()};
  if (const auto notes = failover::read_left(tree, name); !notes.empty())
    return Risk{suspected, failover::left_text(tree, now.members, name, notes.front())};
  if (auto problem = start_problem_of(tree, name); !problem.empty() && state == ResourceState::online)
    return Risk{known, std::move(problem)};
  if (auto unsaved = unsaved_warning(tree, name, group.generation); !unsaved.empty())
    return Risk{suspected, std::move(unsaved)};
  if (how != Departure::failure) return std::nullopt;
  if (state == ResourceState::failed && failover::is_unproven(tree, name))
    return Risk{suspected, fmt::format("the new resource '{}' has failed", name)};
  if (key.get(resource::Type) == physical_disk::type_name &&
      tree.text(test_result::fencing_key, test_result::name) == test_result::failed)
    return Risk{suspected, "the last fencing test failed"};
  return std::nullopt;
}

}  // namespace

void keep_worst(std::optional<Risk>* worst, std::optional<Risk> other) {
  const auto rank = [](const Risk& risk) { return std::pair(risk.certainty, !risk.is_delay); };
  if (other && (!*worst || rank(*other) > rank(**worst))) *worst = std::move(other);
}

std::optional<Risk> quorum_risk(const ClusterContext& now, NodeSet lost, Departure how) {
  const NodeSet rest = now.members - lost;
  if (rest.empty()) return std::nullopt;
  const std::string name = node_name(now.tree, lost.lowest());
  const auto risk = [](std::string text) {
    return Risk{known, std::move(text), "Show the witnesses with: holdfast quorum status", true};
  };
  if (how != Departure::failure && majority_needs(now.tree, now.members, lost.lowest()))
    return risk(fmt::format("the quorum needs the witness on node '{}'", name));
  auto broken = now.live.broken_paths;
  for (const NodeId node : node_ids(now.tree) - (rest - now.live.cut_from_quorum))
    for (const auto& device : witnesses_of(now.tree)) broken.push_back(witness_path(node, device));
  if ((rest - now.live.cut_from_quorum).empty())
    return risk(fmt::format("no node besides '{}' reaches the quorum", name));
  if (keeps_majority(now.tree, lost, {}, broken)) return std::nullopt;
  return risk(fmt::format("the quorum would have no majority without node '{}'", name));
}

std::optional<Risk> own_risk(const Situation& now, const failover::GroupFacts& group, Departure how) {
  using Kind = Hindrance::Kind;
  const Tree& tree = now.tree;
  const bool is_taken_over =
      how == Departure::failure || (how == Departure::stop && !tree.get("cluster", cluster::DrainOnShutdown));
  if (is_taken_over && tree.get(group_path(group.name), group::Priority) == 0 &&
      now.relations().of(group.name).definition.empty())
    return Risk{known, Hindrance{Kind::no_auto_start, group.name}.text()};
  if (how == Departure::failure && !group.repair.empty())
    return Risk{known, fmt::format("group '{}' is under repair", group.name)};
  std::optional<Risk> worst;
  for (const auto& name : tree.resources_of(group.name))
    keep_worst(&worst, resource_risk(now, group, name, how));
  return worst;
}

std::optional<Risk> regroup_risk(const Situation& now, const std::string& group) {
  const Tree& tree = now.tree;
  for (const auto& name : tree.resources_of(group)) {
    const Tree::Key& key = tree.key(resource_path(name));
    if (!traits_of(key.get(resource::Type)).needs_stop_command ||
        resource_state(tree, name, now.members) != ResourceState::online)
      continue;
    const failover::ResourceFacts agent = failover::read_resource(tree, name);
    if (agent.maintenance || failover::read_group(tree, group).maintenance ||
        agent.restart_action == failover::RestartAction::none ||
        key.get(resource::Restarts) >= agent.restart_threshold)
      return Risk{
          suspected,
          fmt::format("LeaseMarginMs leaves no time for a regroup, and resource '{}' would not restart",
                      name),
          "Raise LeaseMarginMs to HeartbeatIntervalMs + 200"};
  }
  return std::nullopt;
}

Standbys::Standbys(const Situation& now) : now_(now) {
  for (const NodeId node : now.members) {
    Standby& standby = members_.emplace(node, Standby{Evidence(now.tree, node), {}}).first->second;
    for (const auto& name : now.tree.get(node_path(node), node::Unreachable))
      standby.unready[name].affects_placement = true;
    for (const auto& stored : read_readiness_problems(now.tree, node_path(node))) {
      api::ReadinessProblem problem;
      problem.set_resource(stored.resource);
      problem.set_why(stored.why);
      if (const std::string name = resource_of(problem); !name.empty() && standby.unready[name].why.empty())
        standby.unready[name].why = stored.why;
    }
  }
}

// The service does not need a resource that is down already, or one half of a mirror.
std::optional<Risk> Standbys::readiness_risk(const Standby& standby,
                                             const std::vector<std::string>& wanted) const {
  std::optional<Risk> worst;
  for (const auto& name : wanted) {
    const auto found = standby.unready.find(name);
    if (found == standby.unready.end()) continue;
    const auto is_alternative = [&](const std::string& other) {
      return std::ranges::any_of(failover::read_resource(now_.tree, other).needs, [&](const auto& either) {
        const auto is_ready = [&](const std::string& one) { return !standby.unready.contains(one); };
        return is_in(name, either) && std::ranges::any_of(either, is_ready);
      });
    };
    const bool is_needed = resource_state(now_.tree, name, now_.members) == ResourceState::online &&
                           std::ranges::none_of(wanted, is_alternative);
    const std::string why = split_hint(found->second.why).first;  // The status shows the hint.
    keep_worst(&worst, Risk{found->second.affects_placement && is_needed ? known : suspected,
                            with_reason(fmt::format("is not ready for resource '{}'", name), why)});
  }
  return worst;
}

std::map<NodeId, Risk> Standbys::risks_of(const failover::GroupFacts& group) const {
  const Tree& tree = now_.tree;
  const auto wanted = failover::wanted_resources(tree, group);
  const NodeSet failed_on = nodes_with_failures(tree, group.name, now_.wall_ms);
  const GroupVersion version = version_of_group(tree, group.name);
  const bool needs_evidence =
      version.needs_evidence && tree.get("cluster", cluster::FunctionalLevel) >= level_of_evidence;
  const bool has_unknown_needs =
      std::ranges::any_of(wanted, [&](const std::string& name) { return awaits_needs(tree, name); });
  const bool is_service =
      failover::is_running(tree, group.name, now_.members) || failover::should_run(tree, group.name);
  const uint32_t severity_at_owner =
      now_.snapshot().own_connectivity(group.name, group.owner).current_severity;
  std::map<NodeId, Risk> risks;
  for (const auto& [node, standby] : members_) {
    if (node == group.owner) continue;
    std::optional<Risk> worst;
    if (const auto wait = is_service ? awaited_on(now_, group, node) : std::nullopt)
      worst = Risk{.certainty = wait->needs_command ? known : suspected,
                   .text = wait->wait_text(),
                   .is_delay = wait->kind == failover::Hindrance::Kind::dependency};
    keep_worst(&worst, readiness_risk(standby, wanted));
    if (const auto there = now_.snapshot().own_connectivity(group.name, node); there.severity != 0)
      keep_worst(&worst, Risk{there.current_severity > severity_at_owner ? known : suspected,
                              fmt::format("has poor connectivity ({})", there.why)});
    if (failed_on.contains(node))
      keep_worst(&worst, Risk{suspected, fmt::format("has failed to run '{}'", group.name),
                              fmt::format("Correct the cause, then test it with: holdfast group move {} {}",
                                          shell_word(now_.relations().placed_with(group.name)),
                                          node_name(tree, node))});
    if (needs_evidence &&
        (has_unknown_needs || standby.evidence.lacks(version) || now_.live.arriving.contains(node)))
      keep_worst(&worst, now_.live.overdue.contains(node)
                             ? Risk{suspected, "has not finished its checks within two minutes",
                                    "Run the checks with: holdfast group drill " + shell_word(group.name)}
                             : Risk{unchecked, "is being checked"});
    if (worst) risks.emplace(node, std::move(*worst));
  }
  return risks;
}

}  // namespace holdfast::core
