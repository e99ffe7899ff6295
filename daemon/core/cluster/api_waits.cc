// Waits for the effect of a committed command, and answers its client.
#include <algorithm>
#include <utility>

#include "base/text/shell_word.h"
#include "core/cluster/api_handler.h"
#include "core/cluster/core.h"
#include "model/properties/bounds.h"
#include "model/properties/fields.h"

namespace holdfast::core {
namespace {

// The time that a node gets to leave after a hold, even if the wait of its `node stop` has ended.
constexpr Duration leave_allowance = Duration::seconds(5);
constexpr Duration background_drain_max = Duration::seconds(3600);

bool all_nodes_stop(const Tree& tree, NodeSet members) {
  for (const NodeId node : members)
    if (!tree.get(node_path(node), node::Stopping)) return false;
  return true;
}

}  // namespace

void ApiHandler::send_progress(const Call& call, std::string text) {
  api::Response r;
  r.set_id(call.id);
  r.set_is_progress(true);
  r.set_message(std::move(text));
  answer(call.client, std::move(r));
}

void ApiHandler::committed(Waiting waiting) {
  // A warning must reach the user before the wait, which may fail.
  for (const auto& warning : waiting.plan.warnings)
    if (waiting.call.command.wants_progress())
      send_progress(waiting.call, "Warning: " + warning);
    else
      append_item(waiting.plan.remark, "; ", "Warning: " + warning);
  if (const Call& call = waiting.call; call.command.wait_ms() != 0 && !call.command.no_hold())
    waiting.hold = Hold(around_.core.tree(), waiting.plan.wait, call.deadline);
  if (!judge_waiting(waiting)) waiting_.push_back(std::move(waiting));
  judged_on_ = {};  // An update may be only partly processed.
}

void ApiHandler::plan_stage(Call& call, Result<CommandPlan>& plan) {
  if (call.stage == Call::Stage::drained) {
    if (!plan) {
      if (call.resume.changes_size() != 0)
        around_.updates.submit(call.resume, "resume the node, because its stop was refused", now_,
                               [](const Status&, Sequence) {});
      return;
    }
    plan->transaction.MergeFrom(call.resume);
    plan->wait = call.drain_wait;
    plan->wait.kind = Wait::Kind::node_gone;
    if (plan->remark.empty()) plan->remark = call.drain_remark;
    return;
  }
  const Tree& tree = around_.core.tree();
  const api::Command& command = call.command;
  call.stage = Call::Stage::single;
  if (!plan || command.verb() != api::Command::NODE_STOP || command.wait_ms() == 0 || command.no_hold() ||
      command.force() || plan->wait.objects.empty() || !tree.get("cluster", cluster::DrainOnShutdown))
    return;
  const std::string key = node_path(plan->wait.node);
  if (tree.get(key, node::Stopping)) return;
  api::Command pause;
  pause.set_verb(api::Command::NODE_PAUSE);
  pause.set_object(command.object());
  api::Property* property = pause.add_properties();
  property->set_name("Drain");
  property->set_value("1");
  auto drain = plan_command(tree, pause, context(call.who));
  if (!drain) return;
  Edit resume;
  for (const FlagField& flag : {node::Paused, node::Draining})
    if (!tree.get(key, flag)) resume.require_key(key).unset(key, flag);
  call.resume = resume.done();
  call.stage = Call::Stage::draining;
  drain->cause = std::move(plan->cause);
  drain->remark = std::move(plan->remark);
  drain->warnings = std::move(plan->warnings);
  plan = std::move(drain);
}

// A stopped node takes no group back, so the drain continues without its client. Returns false if it cannot.
bool ApiHandler::continue_drain(Waiting& w, const WaitResult& result) {
  if (w.call.client == no_client || has_ended_holds_) return false;
  answer_timeout(w, result);
  w.call.client = no_client;
  w.call.deadline = w.check_at = now_ + background_drain_max;
  w.hold = Hold(around_.core.tree(), w.plan.wait, w.call.deadline);
  return true;
}

void ApiHandler::finish_drain(Waiting& w, const WaitResult& result) {
  Call& call = w.call;
  // An earlier `node stop` of the same node ends the drain too.
  const Tree::Key& key = around_.core.tree().key(node_path(w.plan.wait.node));
  if (!key.get(node::Draining) && !key.get(node::Stopping))
    return answer_error(call.client, call.id,
                        {ErrorCode::io, 0, fmt::format("Cannot {}: the node was resumed", w.plan.cause),
                         "Check the state with: holdfast cluster status"});
  if (result.kind == WaitResult::Kind::pending && !has_ended_holds_) return;  // The node stays drained.
  if (result.kind == WaitResult::Kind::failed) {
    const Error error{ErrorCode::io, 0, fmt::format("Cannot {}: {}", w.plan.cause, result.why),
                      "The node keeps running. Repair the cause, or stop the node with --force"};
    if (call.resume.changes_size() == 0) return answer_error(call.client, call.id, error);
    return around_.updates.submit(std::move(call.resume),
                                  "resume the node, because its groups did not run elsewhere", now_,
                                  [this, client = call.client, id = call.id, error](const Status&, Sequence) {
                                    answer_error(client, id, error);
                                  });
  }
  call.stage = Call::Stage::drained;
  call.drain_wait = w.plan.wait;
  call.drain_remark = w.plan.remark;
  w.hold.add_remarks(&call.drain_remark);
  call.command.set_no_hold(true);
  call.received = now_;
  if (result.kind == WaitResult::Kind::reached)
    call.deadline = std::max(call.deadline, now_ + leave_allowance);
  conflicted_.push_back({std::move(call), now_ - conflict_pause});  // start() could change `waiting_`.
}

bool ApiHandler::stops_this_node(const Wait& wait) const {
  return wait.kind == Wait::Kind::node_gone && wait.node == around_.core.config().self;
}

WaitResult ApiHandler::judge_with_hold(Waiting& w, NodeSet members) {
  const Tree& tree = around_.core.tree();
  WaitResult result = w.hold.refine(tree, members, w.plan.wait, judge(tree, members, w.plan.wait), now_);
  if (std::string progress = w.hold.take_progress();
      !progress.empty() && result.kind == WaitResult::Kind::pending && w.call.command.wants_progress())
    send_progress(w.call, std::move(progress));
  return result;
}

void ApiHandler::answer_success(const Waiting& w) {
  api::Response r;
  r.set_id(w.call.id);
  r.set_sequence(w.sequence);
  r.set_message(w.plan.remark);
  w.hold.add_remarks(r.mutable_message());
  std::string text = w.plan.text;
  for (const NodeId node : w.hold.failed_on()) append_item(text, ",", node_name(around_.core.tree(), node));
  if (!text.empty()) r.set_text(std::move(text));
  answer(w.call.client, std::move(r));
}

void ApiHandler::answer_stopped(Waiting& w, const WaitResult& groups) {
  const Tree& tree = around_.core.tree();
  const Wait& wait = w.plan.wait;
  const auto report = [&](ErrorCode code, const std::string& why, std::string hint) {
    answer_error(w.call.client, w.call.id, {code, 0, "the node has stopped, but " + why, std::move(hint)});
  };
  if (groups.kind == WaitResult::Kind::pending)
    return report(ErrorCode::timeout, groups.why, "Check the groups on another node with: holdfast status");
  if (groups.kind == WaitResult::Kind::failed)
    return report(
        ErrorCode::io, groups.why,
        fmt::format("Repair the group, or start the node again. Run on {}: systemctl start holdfastd",
                    node_name(tree, wait.node)));
  const auto offline =
      groups_left_offline(tree, around_.core.membership().view().set() - NodeSet::of(wait.node), wait);
  std::string why;
  for (const auto& group : offline)
    append_item(why, "; ", fmt::format("group '{}' stays offline, because its Priority is 0", group));
  if (!why.empty() && !w.call.command.force())
    return report(ErrorCode::io, why,
                  "Run on another node: holdfast group online " + shell_word(offline.front()));
  if (!why.empty()) append_item(w.plan.remark, ". ", why);
  answer_success(w);
}

bool ApiHandler::judge_waiting(Waiting& w) {
  const Call& call = w.call;
  const Membership& membership = around_.core.membership();
  WaitResult verdict;
  // During a shutdown of the cluster, no group will run elsewhere.
  const bool is_overtaken =
      call.stage == Call::Stage::draining && all_nodes_stop(around_.core.tree(), membership.view().set());
  if (call.command.wait_ms() == 0 || w.plan.wait.kind == Wait::Kind::nothing || is_overtaken)
    verdict.kind = WaitResult::Kind::reached;
  else if (stops_this_node(w.plan.wait))  // close() answers when the node has left.
    verdict = judge(around_.core.tree(), membership.view().set(), w.plan.wait);
  else
    verdict = judge_with_hold(w, membership.view().set());
  // The database shows only that the move has begun. The view shows its outcome.
  if (call.command.wait_ms() != 0 && w.plan.wait.kind == Wait::Kind::quorum_moved &&
      verdict.kind == WaitResult::Kind::reached &&
      (membership.view().owner != w.plan.wait.node || !around_.updates.ready()))
    verdict = {
        WaitResult::Kind::pending,
        fmt::format("node '{}' owns the quorum", node_name(around_.core.tree(), membership.view().owner))};
  Instant deadline = call.deadline;
  if (verdict.kind == WaitResult::Kind::pending && stops_this_node(w.plan.wait)) {
    const WaitResult groups = judge_with_hold(w, membership.view().set() - NodeSet::of(w.plan.wait.node));
    w.may_leave_at = groups.kind == WaitResult::Kind::pending
                         ? Instant::infinite()
                         : std::min(w.may_leave_at, now_ + start_confirmed_after);
    if (w.hold.has_begun()) deadline = deadline + leave_allowance;
  }
  if (verdict.kind == WaitResult::Kind::pending && now_ < deadline) {
    w.was_pending = true;
    w.check_at =
        std::min(w.hold.next_check(), now_ < w.may_leave_at ? std::min(w.may_leave_at, deadline) : deadline);
    return false;
  }
  // A program with a wrong option is online for a moment too.
  if (std::exchange(w.was_pending, false))
    w.check_at =
        w.plan.wait.starts_resources() ? std::min(call.deadline, now_ + start_confirmed_after) : now_;
  if (verdict.kind == WaitResult::Kind::reached && now_ < w.check_at) return false;
  if (call.stage == Call::Stage::draining) {
    if (verdict.kind == WaitResult::Kind::pending && continue_drain(w, verdict)) return false;
    finish_drain(w, verdict);
  } else if (call.command.verb() == api::Command::NODE_STOP &&
             !membership.view().set().contains(w.plan.wait.node)) {
    answer_stopped(w, verdict);
  } else if (verdict.kind == WaitResult::Kind::reached) {
    answer_success(w);
  } else if (verdict.kind == WaitResult::Kind::failed) {
    answer_error(call.client, call.id,
                 {ErrorCode::io, 0, fmt::format("Cannot {}: {}", w.plan.cause, verdict.why),
                  "Check the state with: holdfast cluster status"});
  } else {
    answer_timeout(w, verdict);
  }
  return true;
}

void ApiHandler::answer_timeout(const Waiting& w, const WaitResult& result) {
  answer_error(w.call.client, w.call.id,
               {ErrorCode::timeout, 0,
                fmt::format("{}: the result was not reached within {} s{}", w.plan.cause,
                            w.call.command.wait_ms() / 1000, result.why.empty() ? "" : ", " + result.why),
                "The operation continues in the background. Check it with: holdfast cluster status"});
}

void ApiHandler::end_holds() {
  has_ended_holds_ = true;
  for (auto& w : waiting_) {
    w.hold.end(now_);
    if (w.call.stage == Call::Stage::draining) w.call.deadline = now_;
  }
  judged_on_ = {};
}

bool ApiHandler::awaits_moved_groups() const {
  const auto waits = [&](const Waiting& w) {
    return now_ < w.may_leave_at || w.call.stage == Call::Stage::draining;
  };
  // The node would stay paused if the last stage of its stop were lost.
  const auto is_last_stage = [](const Conflicted& c) { return c.call.stage == Call::Stage::drained; };
  return std::ranges::any_of(waiting_, waits) || std::ranges::any_of(conflicted_, is_last_stage) ||
         (retrying_ && retried_stage_ == Call::Stage::drained);
}

}  // namespace holdfast::core
