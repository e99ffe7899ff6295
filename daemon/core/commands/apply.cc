#include <algorithm>
#include <set>

#include "core/commands/confirmation.h"
#include "core/commands/plan.h"
#include "model/schema/conflicts.h"

namespace holdfast::core {
namespace {

using tree::Change;

// A precondition that is false in the current database was made true by an earlier command of the batch.
bool holds(const Tree& tree, const tree::Precondition& precondition) {
  Transaction alone;
  *alone.add_preconditions() = precondition;
  return tree.check(alone).has_value();
}

// A counter that several commands increment is written only once.
void add_change(Transaction& to, const Change& change) {
  if (change.kind() == Change::SET_VALUE && change.key() == "cluster")
    for (auto& earlier : *to.mutable_changes())
      if (earlier.kind() == Change::SET_VALUE && earlier.key() == "cluster" &&
          earlier.name() == change.name()) {
        earlier = change;
        return;
      }
  // Setting a value also creates its key.
  if (change.kind() == Change::SET_VALUE && !to.changes().empty() &&
      to.changes().rbegin()->kind() == Change::CREATE_KEY && to.changes().rbegin()->key() == change.key())
    to.mutable_changes()->RemoveLast();
  *to.add_changes() = change;
}

uint64_t newest_change(const Tree& tree) {
  uint64_t newest = 0;
  tree.visit({}, [&](const std::string&, const Tree::Key& key) {
    newest = std::max(newest, key.changed_at);
    return true;
  });
  return newest;
}

}  // namespace

Result<CommandPlan> plan_apply(const Tree& tree, const api::Apply& apply, const CommandContext& asked) {
  if (apply.commands().empty())
    return fail(ErrorCode::invalid_argument, "Cannot apply the configuration: the request has no commands");
  CommandContext context = asked;
  context.stored |= apply.stored();
  CommandPlan out;
  Tree scratch = tree;
  // A newer sequence would hide concurrent updates from KEY_UNCHANGED preconditions.
  const Sequence now{newest_change(tree)};
  int number = 0;
  std::set<std::string> required;  // Most commands share their preconditions.
  for (const auto& command : apply.commands()) {
    ++number;
    // A template creates its resources without `force`, and gets the checks of `resource create`.
    context.whole_configuration =
        command.verb() != api::Command::RESOURCE_CREATE || command.force() || context.stored;
    auto plan = plan_command(scratch, command, context);
    if (plan)
      if (auto legal = scratch.check(plan->transaction); !legal) plan = fail(legal.error());
    if (!plan) {
      Error error = plan.error();
      error.message = fmt::format("Step {} of {} was refused, so nothing was changed. {}", number,
                                  apply.commands_size(), error.message);
      return fail(error);
    }
    for (const auto& p : plan->transaction.preconditions())
      if (holds(tree, p) && required.insert(p.SerializeAsString()).second)
        *out.transaction.add_preconditions() = p;
    for (const auto& change : plan->transaction.changes()) add_change(out.transaction, change);
    scratch.apply(plan->transaction, now, Tree::NoticeDetail::nothing);
    if (!plan->remark.empty()) append_item(out.remark, "; ", command.object() + ": " + plan->remark);
  }
  if (const auto unsafe = new_unsafe_settings(tree, scratch); !unsafe.empty())
    append_item(out.remark, "; ", unsafe);
  out.cause =
      fmt::format("{}, asked by {}", number == 1 ? "a change" : fmt::format("{} changes at once", number),
                  context.who.empty() ? "an unknown client" : context.who);
  if (apply.confirm_s() != 0) RETURN_IF_ERROR(keep_way_back(tree, apply, context, &out.transaction));
  RETURN_IF_ERROR(tree.check(out.transaction));
  if (apply.only_judge()) out.transaction.Clear();
  // The transaction is scattered across the heap. The core processes a compact copy twice as fast.
  out.transaction = Transaction(out.transaction);
  return out;
}

}  // namespace holdfast::core
