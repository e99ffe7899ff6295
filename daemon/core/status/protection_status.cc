#include "core/status/protection_status.h"

#include "base/text/shell_word.h"
#include "core/failover/placement/admission.h"
#include "core/failover/placement/node_failures.h"
#include "core/failover/placement/policy.h"
#include "model/codes/codes.h"
#include "model/health/problem_list.h"
#include "model/health/test_results.h"
#include "model/lun/survival.h"
#include "model/properties/fields.h"
#include "model/state/facts.h"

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

// Returns why the group would not start after a takeover by any node, or an empty string.
std::string takeover_problem(const Situation& now, const std::string& group) {
  if (now.tree.get(group_path(group), group::Priority) == 0)
    return "a group with Priority=0 stays offline after a failover";
  for (const std::string& name : {group, now.relations().placed_with(group)})
    if (failover::read_group(now.tree, name).maintenance)
      return fmt::format("group '{}' is in maintenance, and does not fail over", name);
  for (const auto& resource : now.tree.resources_of(group))
    if (now.tree.get(resource_path(resource), cluster::Maintenance))
      return fmt::format("resource '{}' is in maintenance, and would not start", resource);
  return {};
}

// Maps a node and a group to a readiness problem. The placement ignores some of these problems.
using Unready = std::map<std::pair<std::string, std::string>, std::string>;

Unready unready_nodes(const Tree& tree, const api::Status& status) {
  Unready unready;
  for (const auto& node : status.nodes())
    for (const auto& problem : node.readiness_problems())
      if (const std::string name = resource_of(problem); !name.empty())
        unready[{node.name(), tree.get(resource_path(name), resource::Group)}] = problem.why();
  return unready;
}

// Asks the question of a takeover. The scheduler would also try a node that is not ready, but such a node
// protects nothing. Returns the next step if there is no standby.
std::string find_standby(const Situation& now, const Unready& unready, api::GroupStatus* group) {
  const NodeId owner{now.tree.get(group_path(group->name()), group::Owner)};
  const NodeSet failed_on = nodes_with_failures(now.tree, group->name(), now.wall_ms);
  auto question =
      now.snapshot().joint_question(group->name(), PlacementCause::node_failure, NodeSet::of(owner));
  auto supposed = failover::read_group(now.tree, group->name());
  const std::string& leader = now.relations().placed_with(group->name());
  const NodeId first_choice =
      place(leader == group->name()
                ? question
                : now.snapshot().joint_question(leader, PlacementCause::node_failure, NodeSet::of(owner)))
          .chosen;
  // The group leaves an unsuitable first choice only after a failed start, and only within its threshold.
  const Tree::Key& key = now.tree.key(group_path(group->name()));
  bool can_leave = recent_failovers(key, now.wall_ms) <
                   std::min<uint64_t>(key.get(group::FailoverThreshold), question.nodes.size() - 1);
  std::string next;
  for (auto& node : question.nodes) {
    if (node.fitness.unfit == Unfit::paused || node.fitness.unfit == Unfit::draining)
      next = "Resume the node with: holdfast node resume " + node.name;
    supposed.owner = node.id;
    const auto awaited = failover::awaited_group(now.tree, supposed, now.members, {}, now.wall_ms);
    if (node.id == first_choice && (!node.fitness.ok() || !awaited.empty())) can_leave = false;
    if (!node.fitness.ok()) continue;
    if (!awaited.empty()) {
      node.fitness = {Unfit::unsuitable,
                      fmt::format("would wait for group '{}', which is not online (Dependencies)", awaited)};
    } else if (!node.out_of_reach.empty() || node.connectivity != 0) {
      node.fitness = {Unfit::unsuitable, node.penalty_text()};
    } else if (const auto problem = unready.find({node.name, group->name()}); problem != unready.end()) {
      node.fitness = {Unfit::unsuitable, "is not ready: " + problem->second};
    } else if (failed_on.contains(node.id)) {
      node.fitness = {Unfit::unsuitable, fmt::format("has failed to run '{}'", group->name())};
      next = fmt::format("Correct the cause, then test it with: holdfast group move {} {}",
                         shell_word(leader), node.name);
    }
  }
  const Placement placement = place(question);
  std::vector<std::string> reasons;
  for (const auto& verdict : placement.verdicts)
    if (verdict.node == placement.chosen)
      group->set_standby(verdict.name);
    else if (verdict.node != owner)
      reasons.push_back(fmt::format("node '{}' {}", verdict.name, verdict.why));
  for (const auto& node : question.nodes)
    if (!group->standby().empty() && node.id == first_choice && !node.fitness.ok() && !can_leave) {
      group->clear_standby();
      reasons = {fmt::format("a takeover would choose node '{}', which {}", node.name, node.fitness.text())};
    }
  if (!group->standby().empty()) return {};
  group->set_standby_problem(reasons.empty() ? "the cluster has only one node" : some_names(reasons));
  return reasons.empty() ? "Add a node. See: holdfast setup --help" : next;
}

// Finds the groups that cannot outlive their node, because they need a group that would stop.
class DependentGroups {
 public:
  DependentGroups(const Situation& now, const api::Status& status) : now_(now) {
    for (const auto& group : status.groups()) {
      groups_[group.name()] = &group;
      for (const auto& needed : now.tree.get(group_path(group.name()), group::Dependencies))
        waiting_.emplace(needed, group.name());
    }
  }

  // Maps each group that would be down without the node to the first group that it lacks.
  std::map<std::string, std::string> lost_with(const std::string& node) const {
    std::map<std::string, std::string> lost;
    auto open = homeless_without(node);
    for (const auto& name : open) lost[name] = "";
    for (size_t i = 0; i < open.size(); ++i) {
      const std::string needed = open[i];
      auto names = now_.relations().of(needed).dependents;
      // Dependencies delays only a start.
      for (auto [entry, end] = waiting_.equal_range(needed); entry != end; ++entry)
        if (groups_.at(entry->second)->owner() == node) names.push_back(entry->second);
      for (const auto& name : names)
        if (lost.try_emplace(name, needed).second) open.push_back(name);
    }
    return lost;
  }

 private:
  // An instance is not included, because its dependents use the instance of their next node.
  std::vector<std::string> homeless_without(const std::string& node) const {
    std::vector<std::string> names;
    for (const auto& [name, group] : groups_) {
      if (group->owner() != node || !group->instance_of().empty()) continue;
      if (group->standby().empty()) names.push_back(name);
      for (const auto& displaced : now_.relations().of(name).displaces)
        if (const auto other = groups_.find(displaced);
            other != groups_.end() && other->second->owner() == group->standby() &&
            (other->second->standby().empty() || other->second->standby() == node))
          names.push_back(displaced);
    }
    return names;
  }

  const Situation& now_;
  std::map<std::string, const api::GroupStatus*> groups_;
  std::multimap<std::string, std::string> waiting_;  // The reverse of Dependencies.
};

void spread_to_dependents(const Situation& now, api::Status* status) {
  const DependentGroups dependents(now, *status);
  std::map<std::string, std::map<std::string, std::string>> lost;  // by node
  for (const auto& node : status->nodes()) lost[node.name()] = dependents.lost_with(node.name());
  for (auto& group : *status->mutable_groups()) {
    const auto& with_owner = lost[group.owner()];
    const auto found = with_owner.find(group.name());
    if (group.standby().empty() || found == with_owner.end()) continue;
    group.clear_standby();
    group.set_standby_problem(
        fmt::format("the needed group '{}' would be down without node '{}'", found->second, group.owner()));
  }
}

void find_standbys(const Situation& now, api::Status* status) {
  const Unready unready = unready_nodes(now.tree, *status);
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
    else if (const std::string next = find_standby(now, unready, &group); !next.empty())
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
  spread_to_dependents(now, status);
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
}

void describe_fencing_test(const Tree& tree, api::Status* status) {
  const auto tested = split(tree.text(test_result::fencing_key, test_result::nodes), ',');
  std::vector<std::string> untested;
  for (const auto& node : status->nodes())
    if (!is_in(std::to_string(node.id()), tested)) untested.push_back(node.name());
  const auto is_disk = [](const auto& resource) { return resource.type() == physical_disk::type_name; };
  if (const std::string result = tree.text(test_result::fencing_key, test_result::name);
      result == test_result::failed)
    add_finding(status, finding::fencing_test_failed, "the last fencing test failed",
                "Correct the array, then repeat: holdfast cluster check --disk SPARE");
  else if (!untested.empty() && status->nodes_size() > 1 && std::ranges::any_of(status->resources(), is_disk))
    add_finding(status, finding::fencing_untested,
                result.empty() ? "no fencing test is recorded"
                               : "the last fencing test did not include " + some_names(untested),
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
  describe_fencing_test(context.tree, status);
  describe_alert_tests(context.tree, status);
}

}  // namespace holdfast::core
