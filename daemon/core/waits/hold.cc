#include "core/waits/hold.h"

#include <algorithm>
#include <set>

#include "model/properties/bounds.h"
#include "model/properties/fields.h"
#include "model/schema/objects.h"
#include "model/state/connectivity.h"
#include "model/state/facts.h"
#include "model/state/group_state.h"

namespace holdfast::core {
namespace {

// The owner removes ReturnTo up to a tenth of `proven_after` late. A resource that the wait excuses can keep
// it much longer.
constexpr Duration return_timeout = proven_after + Duration::seconds(2);
constexpr size_t groups_named = 3;

std::string hold_text() {
  return fmt::format("{} s", proven_after.ms() / 1000);
}

std::string place_text(const Tree& tree, NodeSet members, const std::string& name) {
  const auto group = failover::read_group(tree, name);
  if (!group.exists) return fmt::format("group '{}' was deleted", name);
  if (group.moving()) return fmt::format("group '{}' is moving to {}", name, node_name(tree, group.move_to));
  return fmt::format("group '{}' is {}{}", name, objects::to_string(derive_group_state(tree, name, members)),
                     group.owner.is_none() ? "" : " on " + node_name(tree, group.owner));
}

// The wait itself says where such a group is.
bool has_gone_back(const Tree& tree, const std::string& name) {
  const auto group = failover::read_group(tree, name);
  return !group.move_failed_on.empty() && !group.move_failed_on.contains(group.owner);
}

bool may_go_back(const Tree& tree, const std::string& name) {
  return !failover::read_group(tree, name).return_to.is_none();
}

}  // namespace

Hold::Hold(const Tree& tree, const Wait& wait, Instant limit) : limit_(limit) {
  std::set<std::string> groups(wait.others.begin(), wait.others.end());
  if (wait.kind == Wait::Kind::group_owner) {
    if (failover::read_group(tree, wait.object).owner == wait.node && !may_go_back(tree, wait.object)) return;
    groups.insert(wait.object);
  } else if (wait.kind == Wait::Kind::node_empty || wait.kind == Wait::Kind::node_gone) {
    groups.insert(wait.objects.begin(), wait.objects.end());
  } else {
    return;
  }
  groups_.assign(groups.begin(), groups.end());
  for (const NodeId node : node_ids(tree))
    for (const auto& [group, there] : by_group(read_connectivity(tree, node)))
      if (there.current_severity != 0) poorly_connected_.insert(group);
}

Hold::Run Hold::read_run(const Tree& tree, NodeSet members, const Wait& wait, const std::string& group) {
  Run run{tree.get(group_path(group), group::Generation)};
  for (const auto& name : tree.resources_of(group)) {
    const Tree::Key& key = tree.key(resource_path(name));
    if (wait.excused.contains(name) || key.get(resource::StateGeneration) != run.generation) continue;
    run.restarts += key.get(resource::Restarts);
    if (resource_state(tree, name, members) == ResourceState::online) ++run.online;
  }
  return run;
}

void Hold::note_failures(const Tree& tree, NodeSet members, const Wait& wait) {
  for (const auto& name : groups_) {
    const Tree::Key& key = tree.key(group_path(name));
    const NodeSet nodes(key.get(group::MoveFailedOn));
    if ((nodes - failed_on_).empty()) continue;
    failed_on_ = failed_on_ | nodes;
    move_failure_ = fmt::format("group '{}' {}", name, key.get(group::MoveFailure));
  }
  for (auto& [name, before] : watched_) {
    const Run run = read_run(tree, members, wait, name);
    if (run.generation != before.generation || run.restarts > before.restarts || run.online < before.online) {
      interrupted_ = name;
      since_ = {};
    }
    before = run;
  }
}

void Hold::begin(const Tree& tree, NodeSet members, const Wait& wait, Instant now) {
  std::string places;
  size_t count = 0;
  for (const auto& name : groups_) {
    const bool has_stayed =
        wait.kind != Wait::Kind::group_owner && tree.get(group_path(name), group::Owner) == wait.node.value;
    const Run run = read_run(tree, members, wait, name);
    if (has_stayed || run.online == 0) continue;
    watched_[name] = run;
    if (++count <= groups_named) append_item(places, ", ", place_text(tree, members, name));
  }
  if (count == 0) return;
  since_ = now;
  if (count > groups_named) places += fmt::format(" (and {} more)", count - groups_named);
  progress_ = fmt::format("{}{}; waiting until {} run for {}",
                          interrupted_.empty() ? "" : fmt::format("group '{}' has restarted; ", interrupted_),
                          places, count == 1 ? "the group has" : "the groups have", hold_text());
}

WaitResult Hold::refine(const Tree& tree, NodeSet members, const Wait& wait, WaitResult result, Instant now) {
  using Kind = WaitResult::Kind;
  note_failures(tree, members, wait);
  const auto failure = [&](const std::string& why) -> WaitResult {
    return {Kind::failed, fmt::format("{}; {}", why, place_text(tree, members, interrupted_))};
  };
  const std::string unsteady =
      fmt::format("group '{}' did not keep running for {}", interrupted_, hold_text());
  check_at_ = has_begun() && now < limit_ ? limit_ : Instant::infinite();
  if (result.kind != Kind::reached) {
    since_ = {};
    if (interrupted_.empty() || (result.kind == Kind::pending && now < limit_)) return result;
    if (result.kind == Kind::pending) return failure(with_reason(unsteady, result.why));
    return has_gone_back(tree, interrupted_) ? result : failure(result.why);
  }
  // The wait accepts a group that its relations or another command keep offline.
  if (!interrupted_.empty() && watched_.at(interrupted_).online == 0) return failure(unsteady);
  if (since_.is_never()) begin(tree, members, wait, now);
  if (since_.is_never()) return result;

  const bool is_supervised =
      std::ranges::any_of(watched_, [&](const auto& entry) { return may_go_back(tree, entry.first); });
  const Instant held_at = since_ + (is_supervised ? return_timeout : proven_after);
  if (now < held_at && now < limit_) {
    check_at_ = std::min(held_at, limit_);
    return {Kind::pending, fmt::format("the groups have not run for {} yet", hold_text())};
  }
  for (const auto& [name, run] : watched_) {
    const NodeId owner{tree.get(group_path(name), group::Owner)};
    if (tree.find_value(node_path(owner), node::ConnectivityProblems) == nullptr) continue;
    if (const auto there = by_group(read_connectivity(tree, owner))[name];
        there.current_severity != 0 && !poorly_connected_.contains(name))
      return {Kind::failed, fmt::format("{}, but {}", place_text(tree, members, name), there.why)};
  }
  is_cut_short_ = now < since_ + proven_after;
  if (is_cut_short_ && !interrupted_.empty()) return failure(unsteady);
  interrupted_.clear();
  return result;
}

void Hold::add_remarks(std::string* text) const {
  if (!move_failure_.empty()) append_item(*text, ". ", move_failure_);
  if (is_cut_short_)
    append_item(*text, ". ", fmt::format("The wait ended before the groups had run for {}", hold_text()));
}

std::vector<std::string> groups_left_offline(const Tree& tree, NodeSet members, const Wait& wait) {
  if (wait.kind != Wait::Kind::node_gone || tree.get("cluster", cluster::DrainOnShutdown)) return {};
  std::vector<std::string> groups = wait.objects;
  std::erase_if(groups, [&](const std::string& name) {
    return !tree.exists(group_path(name)) || tree.get(group_path(name), group::Priority) != 0 ||
           derive_group_state(tree, name, members) != GroupState::offline;
  });
  return groups;
}

}  // namespace holdfast::core
