#include "core/explain/forecast.h"

#include <algorithm>

#include "base/version.h"
#include "core/commands/plan.h"
#include "core/failover/placement/admission.h"
#include "core/failover/placement/failover_time.h"
#include "core/failover/placement/policy.h"
#include "core/failover/placement/relation_state.h"
#include "core/failover/placement/start_hindrance.h"
#include "core/failover/scheduler/decision.h"
#include "core/failover/takeover/takeovers.h"
#include "core/fencing/fencing_status.h"
#include "model/lun/store.h"
#include "model/properties/bounds.h"
#include "model/properties/fields.h"
#include "model/properties/timing.h"
#include "model/quorum/witnesses.h"
#include "model/relations/parallel.h"
#include "model/schema/objects.h"
#include "model/state/facts.h"
#include "model/state/group_state.h"

namespace holdfast::core {
namespace {

using namespace objects;

constexpr Duration horizon = Duration::seconds(600);
constexpr int turns_max = 200;  // A scheduler bug must not cause an endless loop.

bool has_outage(const api::Forecast& forecast, const std::string& group) {
  const std::string service = failover::definition_name(group);
  return std::ranges::any_of(forecast.outages(),
                             [&](const auto& outage) { return outage.group() == service; });
}

// The simulated cluster. It commits updates at once, and its owners always release and start their groups.
class ImaginedCluster {
 public:
  ImaginedCluster(const ClusterContext& around, uint64_t wall_ms)
      : around_(around), tree_(around.tree), now_{tree_,          around.members, wall_ms,
                                                  around.load_of, around.unsound, around.available_for} {}

  Status command(const api::Command& command, const std::string& who, api::Forecast* out) {
    CommandContext context{now_.members.lowest(), now_.members, {}, now_.wall_ms, who, around_.load_of};
    context.live = around_.live;
    for (NodeId id : now_.members) context.version_max[id] = protocol_version_max;
    HOLDFAST_TRY(const CommandPlan plan, plan_command(tree_, command, context));
    RETURN_IF_ERROR(tree_.check(plan.transaction));
    apply(plan.transaction);
    for (const auto& group : plan.stopped) out->add_stopped(group);
    for (const auto& warning : plan.warnings) out->add_warnings(warning);
    if (!plan.pending_checks.empty()) out->set_pending_checks(plan.pending_checks);
    for (const NodeId id : now_.members)
      if (around_.tree.get(node_path(id), node::Draining) && !tree_.get(node_path(id), node::Draining))
        now_.available_for[id] = {};
    return {};
  }
  void set_members(NodeSet members) {
    for (const NodeId id : members - now_.members) {
      const std::string key = node_path(id);
      apply(Edit().unset(key, node::Stopping).set(key, node::Joins, tree_.get(key, node::Joins) + 1).done());
      now_.available_for[id] = {};
    }
    now_.members = members;
    apply(record_returns(tree_, members, members - around_.members).done());
  }
  void play() {
    Duration elapsed;
    for (int turn = 0; turn < turns_max; ++turn) {
      const uint64_t before = sequence_;
      Situation situation(now_);
      Duration pause = horizon * 2;
      for (const Decision& decision : decide(situation, failover::index_groups(tree_), {})) {
        if (!decision.edit.empty() && tree_.check(decision.edit.done())) apply(decision.edit.done());
        pause = std::min(pause, decision.again_after.value_or(pause));
      }
      Edit resets;
      const auto next_reset = suppose_resets(tree_, now_.members, elapsed, &resets);
      obey(std::move(resets));
      if (sequence_ != before) continue;
      pause = Duration::milliseconds(std::min(pause, next_reset.value_or(pause)).ms() + 1);
      elapsed = elapsed + pause;
      if (elapsed > horizon && !next_reset) return;
      now_.wall_ms += static_cast<uint64_t>(pause.ms());
      for (auto& [id, time] : now_.available_for) time = time + pause;
    }
  }
  // Names the running groups that their relations stop, or restart on the same node. Takeovers has named the
  // outages if `only_restarts` is set.
  void warn_of_interruptions(bool only_restarts, api::Forecast* out) const {
    const Situation now(now_);
    for (const auto& [name, first_cause] : interruptions_) {
      if (failover::is_stopped(around_.tree, around_.tree.resources_of(name), around_.members) ||
          !failover::should_run(tree_, name) || has_outage(*out, name))
        continue;
      const auto group = failover::read_group(tree_, name);
      // A resource in maintenance does not keep the rest of its group from starting.
      const auto hindrance =
          failover::is_running(tree_, name, now_.members) ? std::nullopt : start_hindrance(now, name);
      if (hindrance && !only_restarts)
        out->add_warnings(fmt::format("group '{}' would stay offline: {}", name, hindrance->text()));
      else if (!hindrance && group.owner.value == around_.tree.get(group_path(name), group::Owner))
        out->add_warnings(fmt::format("group '{}' would restart: {}", name, first_cause));
    }
  }
  const Tree& database() const { return tree_; }
  uint64_t wall_time_ms() const { return now_.wall_ms; }

 private:
  void apply(const Transaction& transaction) { tree_.apply(transaction, Sequence{++sequence_}); }

  // A planned stop waits for the dependents, and the scheduler may place other groups in the meantime.
  // The stop for an outage is not delayed, because the outage may end in the next turn.
  bool awaits_dependents(failover::RelationState& related, const failover::GroupFacts& group) const {
    const auto stops_first = [&](const failover::GroupFacts& other) {
      return !other.failed && !other.released() && failover::is_running(tree_, other.name, now_.members) &&
             related.stop_cause(other.name);
    };
    return std::ranges::any_of(related.stoppable_dependents(group), stops_first) &&
           related.will_stop(group.name) && !related.stops_unplanned(group) &&
           !related.conditions().is_required_interrupted(group);
  }

  // Acts as the executors would without any failure, and commits their changes together with `edit`.
  void obey(Edit edit) {
    std::set<std::string> started;
    const failover::Relations relations(tree_);
    failover::RelationState related(tree_, relations, now_.members, wall_time_ms());
    // A group that was wanted before the commands may already be starting, so it comes before its classmates.
    auto names = tree_.children("groups");
    std::stable_partition(names.begin(), names.end(), [&](const auto& name) {
      return around_.tree.number(group_path(name), group::PersistentState) != 0;
    });
    for (const auto& name : names) {
      const auto resources = tree_.resources_of(name);
      const auto group = failover::read_group(tree_, name);
      if (!group.exists || !now_.members.contains(group.owner)) continue;
      const bool is_exempt = group.maintenance || !running_in_maintenance(tree_, resources).empty();
      const auto cause = is_exempt ? std::nullopt : related.stop_cause(name);
      if (cause) interruptions_.try_emplace(name, cause->text());
      if (awaits_dependents(related, group)) continue;
      if (group.moving() && !group.released())
        edit.set(group_path(name), group::ReleasedGeneration, group.generation);
      if (group.moving() || group.failed || failover::awaits_cold_start(tree_, group)) continue;
      const auto has_started = [&](const std::string& other) { return started.contains(other); };
      if (!start_ban(now_, group, resources).empty() ||
          (failover::is_stopped(tree_, resources, now_.members) &&
           !failover::enforced_classmate(tree_, group, has_started).empty()))
        continue;
      if (!cause && failover::should_run(tree_, name)) started.insert(name);
      const auto in_order = failover::wanted_resources(tree_, group);
      const std::set<std::string> wanted(in_order.begin(), in_order.end());
      for (const auto& resource : resources) {
        const std::string key = resource_path(resource);
        if (tree_.get(key, resource::Maintenance)) continue;
        const uint64_t state = wanted.contains(resource) && !cause ? 2 : 3;
        if (tree_.get(key, resource::StateGeneration) != group.generation ||
            tree_.get(key, resource::State) != state)
          edit.set(key, resource::State, state).set(key, resource::StateGeneration, group.generation);
        if (tree_.find_value(key, resource::RestartRequest) != nullptr)
          edit.unset(key, resource::RestartRequest);
      }
    }
    if (!edit.empty()) apply(edit.done());
  }

  const ClusterContext& around_;
  Tree tree_;
  ClusterContext now_;
  std::map<std::string, std::string> interruptions_;  // The first stop cause of each group.
  uint64_t sequence_ = uint64_t{1} << 60;             // Newer than every sequence in the copy.
};

Result<NodeSet> named(const Tree& tree, const google::protobuf::RepeatedPtrField<std::string>& names) {
  NodeSet out;
  for (const auto& name : names) {
    auto node = find_node(tree, name);
    if (!node)
      return fail(ErrorCode::not_found, fmt::format("Cannot show a preview: there is no node '{}'", name), 0,
                  "List the nodes with: holdfast node list");
    out.add(node->id);
  }
  return out;
}

// Returns a warning for each outage, by group. A change voids the evidence of the nodes, but they would have
// checked it by the time of a failure.
std::map<std::string, std::string> add_outages(const ClusterContext& before, NodeSet lost, bool is_changed,
                                               api::Forecast* out) {
  std::map<std::string, std::string> warnings;
  for (const auto& [group, takeover] : Takeovers(before).after(lost, Departure::failure)) {
    const auto& risk = takeover.risk;
    const bool is_unchecked = risk && risk->certainty == Risk::Certainty::unchecked;
    if (!risk || (is_unchecked && is_changed) || !failover::is_running(before.tree, group, before.members))
      continue;
    api::ForecastOutage& outage = *out->add_outages();
    outage.set_group(group);
    outage.set_cause(risk->text);
    outage.set_is_being_checked(is_unchecked);
    warnings[group] = fmt::format("group '{}' would {}: {}", group,
                                  risk->certainty != Risk::Certainty::known ? "be at risk"
                                  : risk->is_delay ? "start only after GroupDependencyTimeout"
                                                   : "stay offline",
                                  risk->text);
  }
  return warnings;
}

void add_loss_of_quorum(const Tree& tree, api::Forecast* out) {
  out->add_warnings("the quorum would lose its majority, so all groups would stop");
  for (const auto& group : tree.children("groups")) {
    if (failover::is_instance(tree, group)) continue;
    const NodeId from{tree.get(group_path(group), group::Owner)};
    auto* move = out->add_moves();
    move->set_group(group);
    move->set_from(from.is_none() ? "" : node_name(tree, from));
    move->set_reason("too few witnesses are left");
  }
}

}  // namespace

Result<api::Forecast> forecast(const ClusterContext& around, const api::WhatIf& supposed,
                               const std::string& who) {
  HOLDFAST_TRY(const NodeSet gone, named(around.tree, supposed.fail()));
  HOLDFAST_TRY(const NodeSet back, named(around.tree, supposed.start()));
  ImaginedCluster cluster(around, supposed.wall_time_ms() != 0 ? supposed.wall_time_ms() : around.wall_ms);
  api::Forecast out;
  for (const auto& command : supposed.commands()) RETURN_IF_ERROR(cluster.command(command, who, &out));

  const NodeSet after = (around.members - gone) | back;
  if (after.empty())
    return fail(ErrorCode::busy,
                "Cannot show a preview: no node would be left, so every group would be down");
  const NodeSet lost = (gone & around.members) - back;
  ClusterContext before{cluster.database(), around.members | back, cluster.wall_time_ms(), around.load_of};
  before.live = around.live;
  // A node that starts brings its witness back.
  const bool starts_node = !(back - around.members).empty();
  if (starts_node) before.live = {};
  const bool keeps_quorum = keeps_majority(around.tree, gone - back, back - around.members) &&
                            (starts_node || lost.empty() || !quorum_risk(before, lost, Departure::failure));
  std::map<std::string, std::string> warnings;
  if (!lost.empty() && !(starts_node && keeps_quorum && quorum_risk(before, lost, Departure::failure)))
    warnings = add_outages(before, lost, starts_node || !supposed.commands().empty(), &out);
  if (!keeps_quorum) {
    out.set_wall_time_ms(cluster.wall_time_ms());
    add_loss_of_quorum(around.tree, &out);
    return out;
  }
  cluster.set_members(after);
  warn_of_reset_waits(cluster.database(), after, &out);
  cluster.play();

  out.set_wall_time_ms(cluster.wall_time_ms());
  const Timing timing = timing_from(around.tree);
  const failover::Relations relations(cluster.database());
  for (const auto& group : cluster.database().children("groups")) {
    const std::string key = group_path(group);
    const Tree& now = cluster.database();
    if (failover::is_instance(now, group)) continue;
    const NodeId from{around.tree.get(key, group::Owner)}, to{now.get(key, group::Owner)};
    const bool homeless = !to.is_none() && !after.contains(to);
    if (from == to && !homeless) {
      if (!has_outage(out, group)) out.add_unchanged(group);
      continue;
    }
    for (const auto& resource :
         has_outage(out, group) ? std::vector<std::string>() : around.tree.resources_of(group))
      if (auto unsaved = unsaved_warning(around.tree, resource, around.tree.get(key, group::Generation));
          !unsaved.empty())
        out.add_warnings(std::move(unsaved));
    auto* move = out.add_moves();
    move->set_group(group);
    move->set_from(from.is_none() ? "" : node_name(now, from));
    if (homeless) warnings.erase(group);  // Its row says so.
    move->set_to(homeless ? "" : node_name(now, to));
    move->set_reason(now.get(key, group::Reason));
    // The scheduler stores no new reason for a group that it must leave alone.
    const auto outage = std::ranges::find(out.outages(), group, &api::ForecastOutage::group);
    if (homeless && outage != out.outages().end() && move->reason() == around.tree.get(key, group::Reason))
      move->set_reason(outage->cause());
    // The outage stays in the result, because the time for this return soon ends.
    if (!homeless && outage != out.outages().end() && lost.contains(from) &&
        to == failover::read_group(around.tree, group).return_to &&
        failover::read_group(now, relations.placed_with(group)).move_failed_on.contains(from))
      warnings[group] =
          fmt::format("group '{}' would return to '{}' only in the first {} s after its move: {}", group,
                      node_name(now, to), proven_after.ms() / 1000, outage->cause());
    if (const auto time = lost.contains(from) && !homeless
                              ? expected_failover(around.tree, timing, around.tree.resources_of(group))
                              : std::nullopt)
      move->set_failover_ms(static_cast<uint32_t>(std::min<int64_t>(time->ms(), UINT32_MAX)));
  }
  for (const auto& [group, warning] : warnings) out.add_warnings(warning);
  cluster.warn_of_interruptions(!lost.empty() && !starts_node && supposed.commands().empty(), &out);
  return out;
}

}  // namespace holdfast::core
