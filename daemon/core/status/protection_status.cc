#include "core/status/protection_status.h"

#include "base/text/shell_word.h"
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
  for (const char* code : {warning::quorum_unreachable, warning::witness_lost, warning::witness_failed,
                           warning::witnesses_shared})
    for (const auto& cause : status.warning_details())
      if (cause.code() == code) return cause;
  return make_warning(finding::no_standby, {},
                      fmt::format("the quorum would have no majority without node '{}'", owner),
                      "Show the witnesses with: holdfast quorum status");
}

// Returns the node that the group has left within FailoverPeriod because it failed there.
NodeId node_of_last_failure(const Situation& now, const api::GroupStatus& group) {
  if (group.owner_cause() != owner_cause::resource) return {};
  const Tree::Key& key = now.tree.key(group_path(group.name()));
  const uint64_t left_ms =
      now.tree.get(fmt::format("{}/History/{}", group_path(group.name()), group.generation()), history::Time);
  return within_span(left_ms, failover::failover_period_ms(key), now.wall_ms)
             ? NodeId{key.get(group::PreviousOwner)}
             : NodeId();
}

// Asks the question of a takeover. The scheduler would also try a node that is not ready, but such a node
// protects nothing. Returns the next step if there is no standby.
std::string find_standby(const Situation& now, api::GroupStatus* group) {
  const NodeId owner{now.tree.get(group_path(group->name()), group::Owner)};
  const NodeId failed_on = node_of_last_failure(now, *group);
  auto question =
      now.snapshot().joint_question(group->name(), PlacementCause::node_failure, NodeSet::of(owner));
  std::string next;
  for (auto& node : question.nodes) {
    if (node.fitness.unfit == Unfit::paused || node.fitness.unfit == Unfit::draining)
      next = "Resume the node with: holdfast node resume " + node.name;
    if (!node.fitness.ok()) continue;
    if (!node.out_of_reach.empty() || node.connectivity != 0) {
      node.fitness = {Unfit::unsuitable, node.penalty_text()};
    } else if (node.id == failed_on) {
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

void find_standbys(const Situation& now, api::Status* status) {
  const Survival survival = survival_of(*status, witnesses_in(*status));
  std::map<std::string, api::Warning> dependences;  // by node
  for (const auto& node : status->nodes())
    dependences[node.name()] = quorum_dependence(*status, survival, node.name());
  for (auto& group : *status->mutable_groups()) {
    if (group.parallel() || !group.instance_of().empty() || !group.state_text().ends_with("Online")) {
      group.set_standby_problem("the group is parallel, or does not run");
    } else if (const std::string next = find_standby(now, &group); !next.empty()) {
      *status->add_findings() =
          make_warning(finding::no_standby, {.group = group.name()}, group.standby_problem(), next);
    } else if (const auto& cause = dependences[group.owner()];
               !cause.text().empty() && !group.standby().empty()) {
      group.clear_standby();
      group.set_standby_problem(cause.text());
      api::Warning& found = *status->add_findings() = cause;  // The same text makes them one problem.
      found.set_code(finding::no_standby);
      found.set_group(group.name());
    }
  }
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
