#include <algorithm>
#include <deque>
#include <map>
#include <set>
#include <utility>

#include "core/commands/confirmation.h"
#include "core/commands/planner.h"
#include "core/failover/placement/policy.h"
#include "core/failover/placement/relation_state.h"
#include "model/configuration/deleted_objects.h"
#include "model/configuration/expected.h"
#include "model/properties/fields.h"
#include "model/schema/configuration_rules.h"

namespace holdfast::core {
namespace {

using tree::Change;

// A precondition that is false in the current database was made true by an earlier command of the batch.
bool holds(const Tree& tree, const tree::Precondition& precondition) {
  Transaction alone;
  *alone.add_preconditions() = precondition;
  return tree.check(alone).has_value();
}

// Merges the transactions of the commands into one. Changes stay serialized, which takes much less memory.
class MergedUpdate {
 public:
  explicit MergedUpdate(const Tree& before) : before_(before) {}

  void add(const Transaction& step) {
    for (const auto& precondition : step.preconditions())
      if (holds(before_, precondition))
        if (const auto [bytes, is_new] = required_.insert(precondition.SerializeAsString()); is_new) {
          preconditions_.push_back(&*bytes);
          bytes_ += bytes->size() + framing_bytes;
        }
    for (const auto& change : step.changes()) add(change);
  }
  // Lets the caller stop early. Tree::check() decides the cases close to the limit.
  bool too_large() const {
    return bytes_ > TreeLimits::transaction_bytes_max || changes_.size() > TreeLimits::changes_max;
  }
  // The core processes a transaction that was allocated at once twice as fast as a scattered one.
  Result<Transaction> transaction() const {
    Transaction out;
    out.mutable_changes()->Reserve(static_cast<int>(changes_.size()));
    bool is_valid = true;
    for (const std::string* bytes : preconditions_)
      is_valid &= out.add_preconditions()->ParseFromString(*bytes);
    for (const std::string& bytes : changes_) is_valid &= out.add_changes()->ParseFromString(bytes);
    if (!is_valid)
      return fail(ErrorCode::invalid_argument, "Cannot apply the configuration: a text is not valid UTF-8");
    return out;
  }

 private:
  static constexpr size_t framing_bytes = 2;  // at least, for a tag and a length

  void add(const Change& change) {
    const bool sets = change.kind() == Change::SET_VALUE;
    const std::string created =
        std::exchange(just_created_, change.kind() == Change::CREATE_KEY ? change.key() : "");
    // A counter that several commands increment is written only once.
    if (sets && change.key() == "cluster") {
      const auto [earlier, is_new] = cluster_values_.emplace(change.name(), changes_.size());
      (is_new ? changes_.emplace_back() : changes_[earlier->second]) = change.SerializeAsString();
      if (!is_new) just_created_ = created;
      return;
    }
    if (change.key() == "cluster") cluster_values_.erase(change.name());
    // Setting a value also creates its key.
    if (sets && !created.empty() && created == change.key()) {
      bytes_ -= changes_.back().size() + framing_bytes;
      changes_.pop_back();
    }
    bytes_ += changes_.emplace_back(change.SerializeAsString()).size() + framing_bytes;
  }

  const Tree& before_;
  std::set<std::string> required_;                 // Most commands share their preconditions.
  std::vector<const std::string*> preconditions_;  // the elements of required_, in the order of the commands
  std::deque<std::string> changes_;
  std::string just_created_;                      // the key that the last change creates, if any
  size_t bytes_ = 0;                              // a lower bound
  std::map<std::string, size_t> cluster_values_;  // the position of each change
};

Transaction raise_counter(const Tree& tree, const NumberField& counter, uint64_t next) {
  const Value* present = tree.find_value("cluster", counter);
  return Edit()
      .require_equal("cluster", counter, present != nullptr ? *present : Value())
      .set("cluster", counter, next)
      .done();
}

// Two resources may exchange their disks. The keys of each disk must then continue above those of its
// previous resource, whichever command comes first.
Transaction raise_floor_above_released_disks(const Tree& tree, const api::Apply& apply) {
  const uint64_t before = tree.get("cluster", cluster::GenerationFloor);
  uint64_t floor = before;
  for (const auto& command : apply.commands()) {
    const Tree::Key& key = tree.key(resource_path(command.object()));
    const bool may_release = command.verb() == api::Command::RESOURCE_DELETE ||
                             (command.verb() == api::Command::RESOURCE_SET &&
                              std::ranges::any_of(command.properties(), [](const auto& p) {
                                return p.name() == physical_disk::Device;
                              }));
    if (may_release && key.get(resource::Type) == physical_disk::type_name)
      floor = std::max(floor, tree.get(group_path(key.get(resource::Group)), group::Generation) +
                                  key.get(resource::KeyOffset));
  }
  return floor == before ? Transaction() : raise_counter(tree, cluster::GenerationFloor, floor);
}

// The expected values must not make an update too large. A coarser condition only causes another plan.
void add_expected(const Tree& tree, Sequence now, const api::Apply& apply, Transaction* transaction) {
  Transaction expected;
  for (const auto& command : apply.commands())
    expected.mutable_preconditions()->MergeFrom(command.expected());
  const auto count = static_cast<size_t>(transaction->preconditions_size()) +
                     static_cast<size_t>(expected.preconditions_size());
  if (count <= TreeLimits::preconditions_max &&
      transaction->ByteSizeLong() + expected.ByteSizeLong() <= TreeLimits::transaction_bytes_max)
    return transaction->MergeFrom(expected);
  Edit coarse;
  for (const char* root : {"cluster", "types", "groups", "resources"})
    if (tree.exists(root)) coarse.require_unchanged(root, now);
  transaction->MergeFrom(coarse.done());
}

uint64_t newest_change(const Tree& tree) {
  uint64_t newest = 0;
  tree.visit({}, [&](const std::string&, const Tree::Key& key) {
    newest = std::max(newest, key.changed_at);
    return true;
  });
  return newest;
}

ComparedDatabase with_stop_causes(const Tree& tree, const CommandContext& context) {
  ComparedDatabase out{tree};
  const failover::Relations relations(tree);
  if (relations.empty()) return out;
  failover::RelationState state(tree, relations, context.members, context.wall_time_ms);
  for (const auto& group : tree.children("groups")) {
    if (!relations.contains(group)) continue;
    if (const auto& cause = state.stop_cause(group))
      out.stop_causes[group] = cause->text();
    else if (const std::string other = state.unwanted_neighbour(group); !other.empty())
      out.stop_causes[group] = fmt::format("the group moves away from group '{}' (PreferApartFrom)", other);
  }
  return out;
}

bool replaces_node(const api::Apply& apply) {
  return apply.commands_size() == 2 && apply.commands(0).verb() == api::Command::NODE_EVICT &&
         apply.commands(1).verb() == api::Command::NODE_ADD &&
         apply.commands(0).object() == apply.commands(1).object();
}

}  // namespace

Result<CommandPlan> plan_apply(const Tree& tree, const api::Apply& apply, const CommandContext& asked) {
  if (apply.commands().empty())
    return fail(ErrorCode::invalid_argument, "Cannot apply the configuration: the request has no commands");
  for (const auto& command : apply.commands()) RETURN_IF_ERROR(check_expected(tree, command));
  CommandContext context = asked;
  context.stored |= apply.stored();
  context.complete = apply.complete();
  context.replaces_node = replaces_node(apply);
  CommandPlan out;
  Tree scratch = tree;
  // A newer sequence would hide concurrent updates from KEY_UNCHANGED preconditions.
  const Sequence now{newest_change(tree)};
  int number = 0;
  ObjectLookup lookup(scratch);
  lookup.begin_batch();
  MergedUpdate update(tree);
  Transaction counters = raise_floor_above_released_disks(tree, apply);
  // Two whole configurations must not be mixed, even if they change different values.
  if (apply.complete())
    counters.MergeFrom(raise_counter(tree, cluster::Structure, tree.get("cluster", cluster::Structure) + 1));
  update.add(counters);
  scratch.apply(counters, now, Tree::NoticeDetail::nothing);
  for (const auto& command : apply.commands()) {
    ++number;
    // A template creates its resources without `force`, and gets the checks of `resource create`.
    context.whole_configuration =
        command.verb() != api::Command::RESOURCE_CREATE || command.force() || context.stored;
    auto plan = Planner(scratch, command, context, lookup).plan();
    if (plan)
      if (auto legal = scratch.check(plan->transaction); !legal) plan = fail(legal.error());
    if (!plan) {
      Error error = plan.error();
      error.message = fmt::format("Step {} of {} was refused, so nothing was changed. {}", number,
                                  apply.commands_size(), error.message);
      return fail(error);
    }
    update.add(plan->transaction);
    if (update.too_large())
      return fail(
          ErrorCode::full,
          fmt::format("Cannot apply the configuration: step {} of {} exceeds the limit of one update, which "
                      "is {} values and 2.75 MiB",
                      number, apply.commands_size(), TreeLimits::changes_max),
          0,
          "Apply a part of the changes first. To restore a backup of any size, use: holdfast quorum "
          "rebuild --from FILE");
    scratch.apply(plan->transaction, now, Tree::NoticeDetail::nothing);
    lookup.update(plan->transaction);
    if (!plan->remark.empty()) append_item(out.remark, "; ", command.object() + ": " + plan->remark);
  }
  const auto warnings = check_configuration(tree, scratch, context.stored);
  if (!warnings)
    return fail(warnings.error().code, "Cannot apply the configuration: " + warnings.error().message, 0,
                warnings.error().hint);
  if (!warnings->empty()) append_item(out.remark, "; ", *warnings);
  if (apply.only_judge())
    out.effects =
        effects_of(with_stop_causes(tree, context), with_stop_causes(scratch, context), context.members);
  for (const auto& name : apply.awaiting_files())
    if (valid_component(name) && scratch.exists(resource_path(name)))
      update.add(Edit().set(resource_path(name), resource::AwaitsFiles, true).done());
  scratch = {};  // The transaction reuses this memory.
  HOLDFAST_TRY(out.transaction, update.transaction());
  forget_deleted_objects(tree, &out.transaction);
  out.cause = fmt::format("{}, asked by {}",
                          context.replaces_node ? "replace node '" + apply.commands(0).object() + "'"
                          : number == 1         ? "a change"
                                                : fmt::format("{} changes at once", number),
                          context.who.empty() ? "an unknown client" : context.who);
  if (apply.confirm_s() != 0) RETURN_IF_ERROR(keep_way_back(tree, apply, context, &out.transaction));
  add_expected(tree, now, apply, &out.transaction);
  RETURN_IF_ERROR(tree.check(out.transaction));
  if (apply.only_judge()) out.transaction.Clear();
  return out;
}

}  // namespace holdfast::core
