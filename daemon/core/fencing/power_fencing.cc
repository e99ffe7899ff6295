#include "core/fencing/power_fencing.h"

#include "core/fencing/fence_policy.h"
#include "model/fencing/resets.h"
#include "model/properties/bounds.h"
#include "model/properties/fields.h"
#include "model/properties/timing.h"
#include "model/quorum/witnesses.h"
#include "model/schema/objects.h"
#include "model/state/node_maintenance.h"
#include "model/state/supervised.h"

#include <utility>

namespace holdfast::core {
namespace {

// An evaluation reads all groups, so one evaluation serves a burst of updates.
constexpr Duration fence_evaluation_pause = Duration::milliseconds(200);

Duration cluster_seconds(const Tree& tree, const NumberField& field) {
  return Duration::seconds(static_cast<int64_t>(tree.get("cluster", field)));
}

}  // namespace

void PowerFencing::kill_agent() {
  if (std::exchange(run_->order, 0) != 0) order_({});
}

void PowerFencing::cancel() {
  if (run_) kill_agent();
  run_.reset();
}

// F4. The lease often lapses in the regroup that follows the power-off, so a lapse is not a failed attempt.
void PowerFencing::interrupt_unless_entitled() {
  const Tree& tree = host_.database();
  const NodeId victim = run_->victim;
  const bool has_returned =
      host_.arriving().contains(victim) || tree.get(node_path(victim), node::Joins) != run_->joins;
  if (!host_.is_locker() || tree.get(node_path(victim), node::FenceState) != fence_state::requested ||
      has_returned)
    return cancel();
  if (run_->step != Run::Step::off || host_.has_lease()) return;
  kill_agent();
  run_->step = Run::Step::pause;
  run_->deadline = {};
  look_again();
}

void PowerFencing::on_time(Instant now) {
  if (run_) interrupt_unless_entitled();
  if (!host_.has_lease() || !take_due(now) || !host_.ready()) return;
  const Tree& tree = host_.database();
  if (!host_.is_locker()) {
    needed_since_.clear();
    named_since_ = {};
    retries_failed_ = false;
    return;
  }
  const bool has_agents = !tree.get("cluster", cluster::FenceAgents).empty();
  if (has_agents && !run_) pause_until(now + fence_evaluation_pause);
  const bool may_fence = !is_named_by_request(now);
  // The quorum owner comes last, so that two nodes with failed stops do not pass the quorum back and forth.
  for (const NodeSet nodes : {node_ids(tree) - NodeSet::of(host_.self()), NodeSet::of(host_.self())})
    for (const NodeId node : nodes) {
      if (is_proposing()) return;
      if (has_agents || tree.find_value(node_path(node), node::FenceState) != nullptr)
        evaluate_node(node, may_fence, now);
    }
  if (!is_proposing()) retries_failed_ = false;
}

// F5. The agent of the previous quorum owner may still be running.
bool PowerFencing::is_named_by_request(Instant now) {
  const Tree& tree = host_.database();
  if (tree.get(node_path(host_.self()), node::FenceState) != fence_state::requested) {
    named_since_ = {};
    return false;
  }
  if (named_since_.is_never()) named_since_ = now;
  if (!waits_until(named_since_ + cluster_seconds(tree, cluster::FenceTimeout), now))
    withdraw(host_.self(), now);
  return true;
}

void PowerFencing::evaluate_node(NodeId node, bool may_fence, Instant now) {
  const Tree& tree = host_.database();
  const Tree::Key& key = tree.key(node_path(node));
  const std::string stored = key.get(node::FenceState);
  const bool is_member = host_.members().contains(node);
  if (node == host_.self() && stored == fence_state::requested) return;
  if (host_.arriving().contains(node)) return (void)needed_since_.erase(node);
  if (stored != fence_state_of(tree, node) || (stored == fence_state::failed && retries_failed_))
    return withdraw(node, now);
  if (is_recorded_as_off(tree, node)) return;

  const FenceNeed need = fence_need(tree, host_.members(), node, host_.wall_time_ms());
  const bool is_running = run_ && run_->victim == node;
  // A group with only disks moves as soon as the victim has left. The power-off must still be recorded.
  const bool has_just_left = is_running && !is_member && key.get(node::FencedAsMember) &&
                             !key.get(node::Stopping) && !in_maintenance(tree, node);
  if (!need.is_due() && !has_just_left) {
    needed_since_.erase(node);
    if (is_running) cancel();
    // A failure stays visible while the node blocks a group.
    if (!stored.empty() && (stored != fence_state::failed || need.groups.empty())) withdraw(node, now);
    return;
  }
  if (is_running) return continue_run(now);
  if (!may_fence || stored == fence_state::failed) return;
  const Instant since = needed_since_.try_emplace(node, now).first->second;
  if (stored.empty()) {
    if (waits_until(since + delay_before_request(node), now)) return;
    if (node == host_.self()) return move_quorum_away(now);
    return request(node,
                   fmt::format("the node {}, and blocks {}", is_member ? "has a failed stop" : "has left",
                               objects::quoted_list(need.groups)),
                   now);
  }
  if (is_member && has_group_to_evacuate(tree, host_.members(), node, host_.wall_time_ms()) &&
      waits_until(since + cluster_seconds(tree, cluster::ShutdownTimeoutInMinutes) * 60, now))
    return;
  if (run_) return;
  run_ = Run{.victim = node, .joins = key.get(node::Joins)};
  continue_run(now);
}

Duration PowerFencing::delay_before_request(NodeId node) const {
  if (host_.members().contains(node)) return fence_member_after;
  // After a start of the cluster, the node may still be booting.
  return seen_as_members_.contains(node) ? Duration()
                                         : cluster_seconds(host_.database(), cluster::ClusterGroupWaitDelay);
}

void PowerFencing::request(NodeId node, const std::string& cause, Instant now) {
  const Tree& tree = host_.database();
  const std::string key = node_path(node), name = node_name(tree, node);
  Edit edit;
  require_same_incarnation(tree, node, &edit);
  require_same_majority(tree, node, &edit);
  edit.require_unset(key, node::FenceState)
      .set(key, node::FenceState, std::string(fence_state::requested))
      .set(key, node::FenceJoins, tree.get(key, node::Joins));
  if (host_.members().contains(node)) {
    edit.set(key, node::FencedAsMember, true).set(key, node::Draining, true);
    // Like every drain, this one tries all nodes again.
    tree.visit_children("groups", [&](std::string_view group, const Tree::Key& values) {
      if (values.get(group::Owner) == node.value && values.get(group::MoveTo) == 0)
        failover::forget_failed_move(tree, std::string(group), &edit);
    });
  }
  propose(edit, fmt::format("fence node '{}': {}", name, cause), now,
          [this, name, cause] { host_.event("NODE_FENCE", name, "", fence_state::requested, cause); });
}

void PowerFencing::withdraw(NodeId node, Instant now) {
  const Tree& tree = host_.database();
  const std::string key = node_path(node), name = node_name(tree, node),
                    state = tree.get(key, node::FenceState);
  needed_since_.erase(node);
  Edit edit;
  edit.require_equal(key, node::FenceState, state);
  end_fence_drain(tree, node, &edit);
  for (const auto field : Names{node::FenceState, node::FenceJoins, node::FencedAsMember, node::FenceProblem})
    edit.unset(key, field);
  propose(edit, fmt::format("clear the fence state of node '{}'", name), now, [this, name, state] {
    if (state == fence_state::requested)
      host_.event("NODE_FENCE", name, state, "withdrawn", "the request no longer applies");
  });
}

void PowerFencing::move_quorum_away(Instant now) {
  const Tree& tree = host_.database();
  needed_since_[host_.self()] = now;  // delays the next attempt
  wake(now + fence_member_after);
  for (const NodeId to : host_.members() - NodeSet::of(host_.self()) - host_.arriving()) {
    if (!host_.sound(to) || tree.get(node_path(to), node::Stopping)) continue;
    Edit edit;
    edit.require_key(node_path(to))
        .require_unset("cluster", cluster::QuorumMoveTo)
        .set("cluster", cluster::QuorumMoveTo, to.value);
    return propose(
        edit,
        fmt::format("move the quorum to '{}', because node '{}' has a failed stop and must be fenced",
                    node_name(tree, to), node_name(tree, host_.self())),
        now, [] {});
  }
}

void PowerFencing::continue_run(Instant now) {
  switch (run_->step) {
    case Run::Step::pause:
      // A removed quorum owner may run an agent until its lease has expired.
      if (!waits_until(std::max(run_->deadline, host_.guard_until()), now))
        start_agent(FenceAction::off, now);
      return;
    case Run::Step::off:
    case Run::Step::status:
      if (!waits_until(run_->deadline, now)) fail_attempt("the fence agent does not finish", now);
      return;
    case Run::Step::confirmed:
      if (host_.members().contains(run_->victim)) {
        if (waits_until(run_->deadline, now)) return;
        run_->step = Run::Step::failed;
        run_->is_contradicted = true;
        run_->problem = "the fence agent reports that the power is off, but the node still sends heartbeats";
      }
      return record_result(now);
    case Run::Step::failed:
      return record_result(now);
  }
}

void PowerFencing::start_agent(FenceAction action, Instant now) {
  auto device = trusted_fence_device(host_.database(), run_->victim);
  if (!device) return fail_attempt(device.error().message, now);
  run_->step = action == FenceAction::off ? Run::Step::off : Run::Step::status;
  run_->deadline = now + device->timeout + report_slack;
  run_->order = ++last_order_;
  wake(run_->deadline);
  order_({run_->order, action, std::move(*device)});
}

void PowerFencing::on_agent_finished(const FenceAgentFinished& result, Instant now) {
  if (!run_ || run_->order != result.id) return;
  run_->order = 0;
  look_again();
  const bool was_off = run_->step == Run::Step::off;
  if (result.power == Power::unknown)
    return fail_attempt(
        fmt::format("the fence agent {} for '{}'", result.failure, was_off ? "off" : "status"), now);
  if (result.power == Power::on) return fail_attempt("the power is still on after 'off'", now);
  if (was_off) return start_agent(FenceAction::status, now);
  run_->step = Run::Step::confirmed;
  run_->deadline = now + fence_silence_within(timing_from(host_.database()));
}

void PowerFencing::fail_attempt(std::string problem, Instant now) {
  kill_agent();
  run_->problem = std::move(problem);
  run_->step = ++run_->failures < fence_attempts ? Run::Step::pause : Run::Step::failed;
  run_->deadline = now + fence_retry_after;
  look_again();
}

// The run ends when the commit changes FenceState.
void PowerFencing::record_result(Instant now) {
  const Tree& tree = host_.database();
  const NodeId victim = run_->victim;
  const std::string key = node_path(victim), name = node_name(tree, victim);
  const bool is_off = run_->step == Run::Step::confirmed;
  const char* state = is_off ? fence_state::off : fence_state::failed;
  const std::string cause = is_off ? "the fence agent has confirmed the power-off" : run_->problem;
  Edit edit;
  edit.require_equal(key, node::FenceState, std::string(fence_state::requested));
  if (is_off) {
    record_power_off(tree, victim, state, &edit);
  } else {
    require_same_incarnation(tree, victim, &edit);
    end_fence_drain(tree, victim, &edit);
    edit.set(key, node::FenceState, std::string(state)).set(key, node::FenceProblem, cause);
    if (run_->is_contradicted && needs_fence_trust(tree))  // F8
      edit.unset(key, node::FenceTrustedFor)
          .set(key, node::FenceDisproved, true)
          .set(key, node::FenceTestProblem,
               std::string("has confirmed a power-off while the node kept running, and is not used until you "
                           "set FenceOptions again"));
  }
  propose(
      edit, fmt::format("{} node '{}': {}", is_off ? "fenced" : "cannot fence", name, cause), now,
      [this, name, state, cause] { host_.event("NODE_FENCE", name, fence_state::requested, state, cause); });
}

}  // namespace holdfast::core
