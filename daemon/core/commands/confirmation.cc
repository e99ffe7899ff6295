#include "core/commands/confirmation.h"

#include <algorithm>

#include "model/condition/holds.h"
#include "model/configuration/undo.h"
#include "model/properties/fields.h"
#include "model/relations/parallel.h"
#include "model/schema/objects.h"

namespace holdfast::core {
namespace {

using C = api::Command;

constexpr const char* key = "unconfirmed";
constexpr size_t part_bytes = TreeLimits::value_bytes_max;
constexpr Duration try_again = Duration::seconds(1);
constexpr uint64_t longest_ms = uint64_t{UINT32_MAX} * 1000;

std::string part_name(size_t number) {
  return "Undo" + std::to_string(number);
}

api::Apply read_way_back(const Tree::Key& kept) {
  std::string bytes;
  for (size_t i = 0; const Value* part = kept.find(part_name(i)); ++i) bytes += part->binary();
  api::Apply apply;
  if (!apply.ParseFromString(bytes)) apply.Clear();
  return apply;
}

// Returns the command that stops the object which `command` deletes or moves, if it still runs.
std::optional<api::Command> offline_before(const Tree& tree, NodeSet members, const api::Command& command) {
  api::Command offline;
  offline.set_object(command.object());
  if (command.verb() == C::RESOURCE_DELETE || command.verb() == C::RESOURCE_MOVE) {
    offline.set_verb(C::RESOURCE_OFFLINE);
    const auto state = objects::effective_resource_state(tree, members, command.object());
    if (state != ResourceState::offline && state != ResourceState::failed) return offline;
    if (objects::wanted_online(tree, command.object())) return offline;
  }
  // The resources of a deleted group have their own commands.
  if (command.verb() == C::GROUP_DELETE && !supports_holds(tree)) {
    offline.set_verb(C::GROUP_OFFLINE);
    if (tree.number(group_path(command.object()), group::PersistentState) != 0) return offline;
  }
  return std::nullopt;
}

// Returns the changes of `offline`, but only if `undo` will be accepted once those resources have stopped.
Result<Transaction> plan_stop_for_undo(const Tree& tree, const api::Apply& offline, const api::Apply& undo,
                                       const CommandContext& context) {
  Transaction stop;
  if (!offline.commands().empty()) {
    HOLDFAST_TRY(auto plan, plan_apply(tree, offline, context));
    stop = std::move(plan.transaction);
  }
  Edit stopped;
  for (const auto& command : offline.commands()) {
    if (command.verb() != C::RESOURCE_OFFLINE) continue;
    stopped.unset(resource_path(command.object()), resource::State)
        .unset(resource_path(command.object()), resource::Published);
    for (const NodeId node : node_ids(tree))
      if (const auto copy = failover::instance_name(tree, command.object(), node);
          failover::belongs_to_instance(tree, copy))
        stopped.unset(resource_path(copy), resource::State);
  }
  Tree after = tree;
  for (const Transaction& step : {stop, stopped.done()})
    after.apply(step, Sequence{1}, Tree::NoticeDetail::nothing);
  RETURN_IF_ERROR(plan_apply(after, undo, context));
  return stop;
}

// Returns `undo` with the end of the confirmation. The holds go first, because `undo` deletes their resources.
Transaction forget(const Tree& tree, const Transaction& undo) {
  Edit edit;
  end_unconfirmed(tree, &edit);
  Transaction out = edit.done();
  out.MergeFrom(undo);
  out.MergeFrom(Edit().remove(key).done());  // `undo` notes its deletions there
  return out;
}

}  // namespace

Status keep_way_back(const Tree& tree, const api::Apply& apply, const CommandContext& context,
                     Transaction* transaction) {
  if (tree.exists(key))
    return fail(ErrorCode::busy,
                fmt::format("Cannot apply another change: the change by {} still waits for its confirmation",
                            tree.get(key, unconfirmed::By)),
                0, "Wait until that change is undone, or keep it with: holdfast confirm");
  if (apply.undo().empty())
    return fail(ErrorCode::invalid_argument,
                "Cannot apply a change with confirmation: the request has no undo commands", 0,
                "Send the change with: holdfast apply FILE --confirm 5m");
  api::Apply back;
  *back.mutable_commands() = apply.undo();
  const std::string bytes = back.SerializeAsString();
  Edit edit;
  edit.require_absent(key)
      .set(key, unconfirmed::Until, context.wall_time_ms + uint64_t{apply.confirm_s()} * 1000)
      .set(key, unconfirmed::By, context.who);
  for (size_t i = 0; i * part_bytes < bytes.size(); ++i) {
    Value part;
    part.set_binary(bytes.substr(i * part_bytes, part_bytes));
    edit.set(key, part_name(i), std::move(part));
  }
  transaction->MergeFrom(edit.done());
  return {};
}

void Confirmation::on_time(Instant now) {
  if (!may_wait_) return;
  const Tree::Key* kept = host_.database().find(key);
  may_wait_ = kept != nullptr;
  // Each node converts the deadline when it first sees it, because the wall clock may be adjusted later.
  if (const uint64_t until = kept ? kept->get(unconfirmed::Until) : 0; until != until_ms_) {
    until_ms_ = until;
    const uint64_t left_ms = until - std::min(until, host_.wall_time_ms());
    due_ = now + Duration::milliseconds(static_cast<int64_t>(std::min(left_ms, longest_ms)));
  }
  if (!kept || !host_.is_locker() || !host_.ready()) {
    look_at_ = Instant::infinite();

    return;
  }
  if (busy_) return;
  if (now < due_) {
    look_at_ = due_;
    return;
  }
  if (look_at_ != Instant::infinite() && now < look_at_) return;
  look_at_ = now + try_again;
  take_back(*kept);
}

void Confirmation::take_back(const Tree::Key& kept) {
  const Tree& tree = host_.database();
  const std::string by = kept.get(unconfirmed::By);
  const api::Apply stored = read_way_back(kept);
  if (stored.commands().empty()) return give_up("the stored undo commands are unreadable");
  const api::Apply back = changes_between(configuration_of(tree), configuration_after_undo(tree, stored));
  const std::string undone = fmt::format("undo the change by {}, which was not confirmed", by);
  if (back.commands().empty()) return propose(forget(tree, {}), undone);
  CommandContext context{host_.self(),
                         host_.members(),
                         {},
                         host_.wall_time_ms(),
                         "the confirmation timeout",
                         [this](NodeId id) { return host_.load_of(id); },
                         true};
  context.is_undo = true;
  api::Apply offline;
  for (const auto& command : back.commands())
    if (auto first = offline_before(tree, host_.members(), command))
      *offline.add_commands() = std::move(*first);
  auto stop = plan_stop_for_undo(tree, offline, back, context);
  if (!stop) return report_problem(kept, stop.error().text());
  if (stop->changes_size() > 0) {
    // A concurrent `confirm` must see the new holds, or prevent them.
    if (supports_holds(tree))
      stop->MergeFrom(Edit()
                          .require_equal(key, unconfirmed::Until, until_ms_)
                          .set(key, unconfirmed::Stopping, true)
                          .done());
    return propose(
        *stop, fmt::format("the change of {} was not confirmed: stopping the resources that it added", by));
  }
  auto plan = plan_apply(tree, back, context);
  if (!plan) return;  // the resources are still stopping
  propose(forget(tree, plan->transaction), undone);
}

void Confirmation::report_problem(const Tree::Key& kept, const std::string& problem) {
  if (problem == kept.get(unconfirmed::Problem)) return;
  host_.event("CONFIRMATION", "change of " + kept.get(unconfirmed::By), "", "not undone yet", problem);
  propose(Edit().require_key(key).set(key, unconfirmed::Problem, problem).done(),
          "the unconfirmed change cannot be undone");
}

void Confirmation::give_up(const std::string& why) {
  host_.event("CONFIRMATION", "change", "", "kept", why);
  propose(forget(host_.database(), {}), why);
}

void Confirmation::propose(const Transaction& transaction, std::string cause) {
  busy_ = true;
  host_.propose(transaction, std::move(cause), [this](const Status&) { busy_ = false; });
}

}  // namespace holdfast::core
