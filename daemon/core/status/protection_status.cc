#include "core/status/protection_status.h"

#include "base/text/shell_word.h"
#include "core/failover/placement/admission.h"
#include "core/failover/placement/history.h"
#include "core/failover/placement/policy.h"
#include "model/codes/codes.h"
#include "model/health/problem_list.h"
#include "model/health/test_results.h"
#include "model/lun/survival.h"
#include "model/properties/fields.h"
#include "model/state/facts.h"
#include "model/time/wall_time.h"

namespace holdfast::core {
namespace {

// Returns why the quorum would fail together with the node, or a warning without text.
api::Warning quorum_dependence(const api::Status& status, const Survival& survival,
                               const std::string& owner) {
  const auto can_continue = [&](const auto& node) { return node.name() != owner && node.reaches_lun(); };
  if (!is_in(owner, survival.needed_nodes) && std::ranges::any_of(status.nodes(), can_continue)) return {};
  for (const char* code : {warning::quorum_degraded, warning::quorum_unreachable, warning::witness_lost,
                           warning::witness_failed, warning::witnesses_shared})
    for (const auto& cause : status.warning_details())
      if (cause.code() == code) return cause;
  return make_warning(finding::no_standby, {},
                      fmt::format("the quorum would have no majority without node '{}'", owner),
                      "Show the witnesses with: holdfast quorum status");
}

// Returns the nodes that the group has left within FailoverPeriod, if its last move followed a failure.
NodeSet nodes_of_last_failures(const Situation& now, const api::GroupStatus& group) {
  if (group.owner_cause() != owner_cause::resource) return {};
  const Tree::Key& key = now.tree.key(group_path(group.name()));
  auto moves = read_history(now.tree, group.name());
  NodeSet nodes;
  // The return from a failed move does not count as a failover.
  for (uint64_t count = std::max<uint64_t>(recent_failovers(key, now.wall_ms), 1);
       count > 0 && !moves.empty(); --count, moves.pop_back())
    if (!moves.back().from.is_none() &&
        within_span(moves.back().wall_ms, failover::failover_period_ms(key), now.wall_ms))
      nodes.add(moves.back().from);
  return nodes;
}

// Returns why the group would not start after a takeover by any node, or an empty string.
std::string takeover_problem(const Situation& now, const std::string& group) {
  if (now.tree.get(group_path(group), group::Priority) == 0)
    return "a group with Priority=0 stays offline after a failover";
  for (const std::string& name : {group, now.relations().placed_with(group)})
    if (failover::read_group(now.tree, name).maintenance)
      return fmt::format("group '{}' is in maintenance, and does not fail over", name);
  const std::string awaited =
      failover::awaited_group(now.tree, failover::read_group(now.tree, group), now.members, {}, now.wall_ms);
  return awaited.empty()
             ? ""
             : fmt::format("a start would wait for group '{}', which is not online (Dependencies)", awaited);
}

// Asks the question of a takeover. The scheduler would also try a node that is not ready, but such a node
// protects nothing. Returns the next step if there is no standby.
std::string find_standby(const Situation& now, api::GroupStatus* group) {
  const NodeId owner{now.tree.get(group_path(group->name()), group::Owner)};
  const NodeSet failed_on = nodes_of_last_failures(now, *group);
  auto question =
      now.snapshot().joint_question(group->name(), PlacementCause::node_failure, NodeSet::of(owner));
  std::string next;
  for (auto& node : question.nodes) {
    if (node.fitness.unfit == Unfit::paused || node.fitness.unfit == Unfit::draining)
      next = "Resume the node with: holdfast node resume " + node.name;
    if (!node.fitness.ok()) continue;
    if (!node.out_of_reach.empty() || node.connectivity != 0) {
      node.fitness = {Unfit::unsuitable, node.penalty_text()};
    } else if (failed_on.contains(node.id)) {
      node.fitness = {Unfit::unsuitable, fmt::format("has failed to run '{}'", group->name())};
      next = fmt::format("Correct the cause, then test it with: holdfast group move {} {}",
                         shell_word(now.relations().placed_with(group->name())), node.name);
    }
  }
  const Placement placement = place(question);
  std::vector<std::string> reasons;
  for (const auto& verdict : placement.verdicts)
    if (verdict.node == placement.chosen)
      group->set_standby(verdict.name);
    else if (verdict.node != owner)
      reasons.push_back(fmt::format("node '{}' {}", verdict.name, verdict.why));
  if (!group->standby().empty()) return {};
  group->set_standby_problem(reasons.empty() ? "the cluster has only one node" : some_names(reasons));
  return reasons.empty() ? "Add a node. See: holdfast setup --help" : next;
}

// A group cannot outlive its node if it needs a group that cannot.
void spread_to_dependents(const Tree& tree, api::Status* status) {
  std::multimap<std::string, api::GroupStatus*> dependents;
  std::vector<const api::GroupStatus*> open;
  for (auto& group : *status->mutable_groups()) {
    if (group.standby().empty()) open.push_back(&group);
    for (const auto field : {group::Requires, group::Dependencies})
      for (const auto& needed : tree.get(group_path(group.name()), field)) dependents.emplace(needed, &group);
  }
  for (size_t i = 0; i < open.size(); ++i)
    for (auto [entry, end] = dependents.equal_range(open[i]->name()); entry != end; ++entry) {
      api::GroupStatus* group = entry->second;
      if (group->standby().empty() || group->owner() != open[i]->owner()) continue;
      group->clear_standby();
      group->set_standby_problem(fmt::format("the needed group '{}' has no standby", entry->first));
      open.push_back(group);
    }
}

void find_standbys(const Situation& now, api::Status* status) {
  const Survival survival = survival_of(*status, witnesses_in(*status));
  std::map<std::string, api::Warning>
      dependences;  // by owner; a parallel group has none, and depends on each node
  for (const auto& node : status->nodes())
    if (const auto cause = quorum_dependence(*status, survival, node.name());
        !cause.text().empty() && now.members.size() > 1)
      dependences[""] = dependences[node.name()] = cause;
  for (auto& group : *status->mutable_groups()) {
    if (group.parallel() || !group.instance_of().empty() || !group.state_text().ends_with("Online"))
      group.set_standby_problem("the group is parallel, or does not run");
    else if (std::string problem = takeover_problem(now, group.name()); !problem.empty())
      group.set_standby_problem(std::move(problem));
    else if (const std::string next = find_standby(now, &group); !next.empty())
      *status->add_findings() =
          make_warning(finding::no_standby, {.group = group.name()}, group.standby_problem(), next);
    const auto cause = dependences.find(group.owner());
    if (cause == dependences.end() || (group.standby().empty() && !group.parallel())) continue;
    group.clear_standby();
    group.set_standby_problem(cause->second.text());
    api::Warning& found = *status->add_findings() = cause->second;  // The same text makes them one problem.
    found.set_code(finding::no_standby);
    found.set_group(group.name());
  }
  spread_to_dependents(now.tree, status);
}

void add_finding(api::Status* status, const char* code, std::string text, std::string next) {
  *status->add_findings() = make_warning(code, {}, std::move(text), std::move(next));
}

void describe_failover_tests(const Tree& tree, api::Status* status) {
  std::vector<std::string> unmoved;
  for (const auto& group : status->groups())
    if (!group.standby().empty() && (tree.get(group_path(group.name()), group::PreviousOwner) == 0 ||
                                     group.owner_cause() == owner_cause::resource))
      unmoved.push_back(group.name());
  if (!unmoved.empty())
    add_finding(status, finding::failover_untested,
                fmt::format("the next move of {} is not tested", some_names(unmoved)),
                "Test it, with a short outage: holdfast group move " + shell_word(unmoved.front()));
  const auto is_disk = [](const auto& resource) { return resource.type() == physical_disk::type_name; };
  if (const std::string result = tree.text(test_result::fencing_key, test_result::name);
      result == test_result::failed)
    add_finding(status, finding::fencing_test_failed, "the last fencing test failed",
                "Correct the array, then repeat: holdfast cluster check --disk SPARE");
  else if (result.empty() && status->nodes_size() > 1 && std::ranges::any_of(status->resources(), is_disk))
    add_finding(status, finding::fencing_untested, "no fencing test is recorded",
                "Test it on an empty LUN: holdfast cluster check --disk SPARE");
}

void describe_alert_tests(const Tree& tree, api::Status* status) {
  const auto recipients = tree.children("alerts/recipients");
  if (recipients.empty() && !status->groups().empty())
    add_finding(status, finding::no_alert_recipient, "no recipient gets alerts",
                "Add one with: holdfast alert add NAME --mail ADDRESS");
  for (const auto& name : recipients) {
    const std::string result = tree.text("alerts/recipients/" + name, test_result::name);
    if (result == test_result::passed || tree.exists("alerts/failures/" + name)) continue;
    add_finding(status, result.empty() ? finding::alert_untested : finding::alert_test_failed,
                fmt::format("alert recipient '{}' {}", name,
                            result.empty() ? "was never tested" : "did not get the last test alert"),
                "Test it with: holdfast alert test " + shell_word(name));
  }
}

}  // namespace

void describe_protection(const ClusterContext& context, api::Status* status) {
  if (!is_seen_from_member(*status)) return;
  find_standbys(Situation(context), status);
  describe_failover_tests(context.tree, status);
  describe_alert_tests(context.tree, status);
}

}  // namespace holdfast::core
