#include "core/failover/scheduler/decision.h"

#include <algorithm>

#include "base/assert.h"
#include "core/failover/scheduler/rules.h"

namespace holdfast::core {
namespace rules {
namespace {

bool leave_alone(Subject& s) {
  return !s.group.exists || s.group.maintenance;
}

// The first rule that applies decides.
constexpr bool (*all_rules[])(Subject&) = {
    update_instances,
    leave_alone,
    retire_instance,
    replace_absent_owner,
    continue_move,
    return_failed_move,
    choose_owner_after_cold_start,
    leave_unfit_owner,
    drain,
    answer_failover_request,
    leave_poor_connectivity,
    leave_overdue_update,
    retry,
    find_node_for_start,
    make_room_for_follower,
    separate,
    fail_back,
    forget_failed_move,
};

}  // namespace

Subject::Subject(const Situation& situation, const std::string& name)
    : now(situation),
      tree(now.tree),
      group(failover::read_group(tree, name)),
      resources(tree.resources_of(name)),
      path(group_path(name)),
      key(tree.key(path)),
      owner_key(tree.key(node_path(group.owner))),
      links(now.relations().of(name)),
      is_wanted(failover::wanted_online(tree, group, resources)) {
  decision.group = name;
}

Admission Subject::admit(MoveKind kind, NodeSet excluded, NodeId to, UnsuitableNodes unsuitable) {
  Admission admission = core::admit(now, {kind, group.name, excluded, to, false, std::move(unsuitable)});
  wait();
  if (admission.ask_again_after) check_after(*admission.ask_again_after);
  return admission;
}

void Subject::wait(std::string reason) {
  decision.is_at_rest = false;
  if (!reason.empty()) decision.waits.push_back(std::move(reason));
}

void Subject::check_after(Duration time) {
  wait();
  decision.again_after = std::min(decision.again_after.value_or(time), time);
}

bool Subject::propose(std::string cause) {
  wait();
  edit.require_key(path);
  decision.cause = std::move(cause);
  return true;
}

bool Subject::remark(const std::string& reason) {
  wait(reason);
  if (key.get(group::Reason) == reason) return true;
  rely_on(path, {group::Owner, group::Generation});
  edit.set(path, group::Reason, reason);
  return propose(reason);
}

bool Subject::start_move(const Admission& admission, const std::string& reason) {
  HOLDFAST_ASSERT(now.members.contains(admission.to));
  const auto add_move = [&](const std::string& name, const std::string& why) {
    const std::string moved = group_path(name);
    rely_on(moved, {group::Owner, group::Generation, group::MoveTo});
    edit.set(moved, group::MoveTo, admission.to.value)
        .set(moved, group::MoveReason, why)
        .set(moved, group::Reason, why);
    if (!admission.question.empty()) edit.set(moved, group::MoveQuestion, admission.question);
    if (tree.find_value(moved, group::FailoverRequested) != nullptr)
      edit.unset(moved, group::FailoverRequested);
    decision.destinations[name] = admission.to;
  };
  edit.require_key(node_path(admission.to));
  add_move(group.name, reason);
  if (admission.moves_leader && !links.leader.empty())
    add_move(links.leader,
             fmt::format("group '{}' runs with this group (SameNodeAs), and has failed on '{}'; {}",
                         group.name, owner_name(), admission.text));
  return propose(
      fmt::format("move group '{}' to node '{}': {}", group.name, node_name(tree, admission.to), reason));
}

// Adds the preconditions that the values stay unchanged.
void Subject::rely_on(const std::string& on_path, std::initializer_list<std::string_view> names) {
  for (const auto name : names) {
    if (const Value* value = tree.find_value(on_path, name))
      edit.require_equal(on_path, name, *value);
    else
      edit.require_unset(on_path, name);
  }
}

void Subject::drop(std::initializer_list<std::string_view> names) {
  for (const auto name : names)
    if (key.find(name) != nullptr) edit.unset(path, name);
}

// Records why the group gets its next owner.
void Subject::set_owner_cause(const char* cause) {
  edit.set(path, group::OwnerCause, std::string(cause))
      .set(path, group::OwnerCauseGeneration, group.generation + 1);
}

void Subject::allow_failback(NodeId destination) {
  // The record of a returning node can remove the old owner from these fields before the move is committed.
  rely_on(path, {group::FailbackTo, group::FailbackNodes});
  const NodeSet nodes = failover::failback_nodes(tree, group.name) | NodeSet::of(group.owner);
  failover::set_failback_nodes(tree, group.name, nodes, destination, &edit);
}

}  // namespace rules

Decision decide(const Situation& now, const std::string& group) {
  rules::Subject subject(now, group);
  for (const auto rule : rules::all_rules)
    if (rule(subject)) break;
  if (!subject.decision.is_at_rest)
    if (const auto veto_ends = failover::next_veto_check(now.tree, subject.resources, now.wall_ms))
      subject.check_after(*veto_ends);
  return std::move(subject.decision);
}

std::vector<Decision> decide(Situation& now, const failover::GroupIndex& groups, std::set<std::string> busy) {
  std::vector<std::tuple<size_t, int64_t, std::string>> order;
  for (const auto& [name, resources] : groups)
    if (const Tree::Key* key = name.empty() ? nullptr : now.tree.find(group_path(name)))
      order.emplace_back(now.relations().of(name).depth, -static_cast<int64_t>(key->get(group::Priority)),
                         name);
  std::ranges::sort(order);
  std::vector<Decision> decisions;
  for (const auto& [depth, priority, name] : order) {
    const auto is_busy = [&](const auto& destination) { return busy.contains(destination.first); };
    Decision decision = busy.contains(name) ? Decision() : decide(now, name);
    if (busy.contains(name) || std::ranges::any_of(decision.destinations, is_busy)) {
      decision = Decision();
      decision.group = name;
      decision.is_at_rest = false;
    }
    if (!decision.edit.empty()) busy.insert(name);
    for (const auto& [moved, to] : decision.destinations) {
      busy.insert(moved);
      now.assume(moved, to);
    }
    if (!decision.is_at_rest) decisions.push_back(std::move(decision));
  }
  return decisions;
}

}  // namespace holdfast::core
