#include "core/fencing/fence_trust.h"

#include "model/fencing/resets.h"
#include "model/properties/bounds.h"
#include "model/properties/fields.h"
#include "model/properties/timing.h"
#include "model/state/nodes.h"

#include <utility>

namespace holdfast::core {

// Many management controllers cannot be reached from their own machine.
std::optional<FenceTrust::Subject> FenceTrust::find_subject() const {
  const Tree& tree = host_.database();
  const NodeSet others = host_.members() - host_.arriving() - NodeSet::of(host_.self());
  if (others.empty() || !needs_fence_trust(tree) || tree.get("cluster", cluster::FenceAgents).empty())
    return std::nullopt;
  NodeId next = *others.begin();
  for (const NodeId node : others)
    if (node > host_.self() && next < host_.self()) next = node;
  const auto can_test = [&](NodeId node) {
    return fence_device_of(tree, node) && fence_state_of(tree, node) != fence_state::requested &&
           !tree.get(node_path(node), node::FenceDisproved);
  };
  for (const NodeId node : suspects_& others)
    if (can_test(node)) next = node;
  if (!can_test(next)) return std::nullopt;
  auto device = fence_device_of(tree, next);
  return Subject{next, tree.get(node_path(next), node::Joins), std::move(*device)};
}

void FenceTrust::on_time(Instant now) {
  if (!take_due(now) || !host_.ready()) return;
  auto subject = find_subject();
  if (test_ && test_->subject != subject) {
    if (test_->step == Test::Step::asking) order_({.is_test = true});
    test_.reset();
  }
  if (!subject) return;
  if (!test_) test_ = Test{.subject = std::move(*subject)};
  if (waits_until(test_->deadline, now)) return;
  if (test_->step == Test::Step::pause) return ask(now);
  if (std::exchange(test_->step, Test::Step::answered) == Test::Step::asking) order_({.is_test = true});
  record(now);
}

void FenceTrust::suspect(NodeId node) {
  if (node.is_none()) return;
  suspects_.add(node);
  if (test_ && test_->step == Test::Step::pause) test_->deadline = {};
  look_again();
}

void FenceTrust::ask(Instant now) {
  test_->step = Test::Step::asking;
  test_->deadline = now + test_->subject.device.timeout + report_slack;
  test_->result = {.id = ++last_order_, .failure = "does not finish"};
  wake(test_->deadline);
  order_({last_order_, FenceAction::status, test_->subject.device, true});
}

void FenceTrust::on_agent_finished(const FenceAgentFinished& result, Instant now) {
  if (!test_ || test_->step != Test::Step::asking || test_->result.id != result.id) return;
  test_->step = Test::Step::answered;
  test_->result = result;
  // F8. The node may really have lost its power. It then leaves the view, which ends this test.
  test_->deadline =
      result.power == Power::off ? now + fence_silence_within(timing_from(host_.database())) : now;
  look_again();
}

// A device that does not answer keeps its trust, because its wiring has not changed.
void FenceTrust::record(Instant now) {
  const Tree& tree = host_.database();
  const Subject& subject = test_->subject;
  const Power power = test_->result.power;
  const std::string key = node_path(subject.node);
  const auto before = tree.get(key, node::FenceTrustedFor);
  const auto trusted = power == Power::on    ? fence_wiring(subject.device)
                       : power == Power::off ? std::vector<std::string>()
                                             : before;
  const std::string problem = power == Power::on ? ""
                              : power == Power::off
                                  ? "reports that the power is off while the node is running"
                                  : fmt::format("cannot be tested from '{}': the fence agent {}",
                                                node_name(tree, host_.self()), test_->result.failure);
  if (trusted == before && problem == tree.get(key, node::FenceTestProblem)) {
    if (suspects_.contains(subject.node)) look_again();
    suspects_ = suspects_ - NodeSet::of(subject.node);
    test_->step = Test::Step::pause;
    // The cause of a failure may be a wrong password, and repeated logins would lock the account.
    test_->failure_pause = power == Power::unknown ? std::clamp(test_->failure_pause * 4, fence_test_interval,
                                                                fence_test_pause_max)
                                                   : Duration();
    test_->deadline = now + std::max(test_->failure_pause,
                                     power == Power::off ? fence_test_retry_after : fence_test_interval);
    return wake(test_->deadline);
  }
  Edit edit;
  require_same_incarnation(tree, subject.node, &edit);
  edit.require_unchanged("cluster", Sequence{tree.key("cluster").newest_below});  // the tested settings
  edit.set(key, node::FenceTrustedFor, trusted).set(key, node::FenceTestProblem, problem);
  // The next evaluation repeats this call, and finds the result recorded unless the commit has failed.
  propose(edit,
          fmt::format("the fence device of node '{}' {}", subject.device.node,
                      problem.empty() ? "reports that the power is on" : problem),
          now, [] {});
}

}  // namespace holdfast::core
