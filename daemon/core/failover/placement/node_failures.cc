#include "core/failover/placement/node_failures.h"

#include <algorithm>
#include <map>

#include "core/failover/placement/history.h"
#include "core/failover/placement/policy.h"
#include "model/codes/codes.h"

namespace holdfast::core {
namespace {

std::vector<NodeFailure> failures_in_history(const Tree& tree, const std::string& group) {
  const Tree::Key& key = tree.key(group_path(group));
  const uint64_t generation = key.get(group::Generation);
  const std::string last_cause =
      key.get(group::OwnerCauseGeneration) == generation ? key.get(group::OwnerCause) : "";
  std::map<NodeId, uint64_t> times;
  for (const auto& move : read_history(tree, group)) {
    const std::string& cause = move.generation == generation && move.cause.empty() ? last_cause : move.cause;
    if (!move.from.is_none() && cause == owner_cause::resource) times[move.from] = move.wall_ms;
    if (!move.to.is_none()) times[move.to] = move.failed_ms;
  }
  std::vector<NodeFailure> failures;
  failures.reserve(times.size());
  for (const auto& [node, time] : times) failures.push_back({node, time});
  return failures;
}

void keep_recent(const Tree& tree, const std::string& group, uint64_t wall_ms,
                 std::vector<NodeFailure>* failures) {
  const uint64_t period_ms = failover::failover_period_ms(tree.key(group_path(group)));
  std::erase_if(*failures, [&](const NodeFailure& failure) {
    // A time in the future counts, because it comes from the clock of another node.
    return failure.wall_ms == 0 || period_ms == 0 || wall_ms >= failure.wall_ms + period_ms;
  });
}

// An item is "NODE/WALL_MS" or "NODE/WALL_MS/PHASE/CAUSE".
std::vector<std::string> items_of(const std::vector<NodeFailure>& failures) {
  std::vector<std::string> items;
  for (const auto& [node, wall_ms, phase, cause] : failures)
    if (phase != OutagePhase::none)
      items.push_back(fmt::format("{}/{}/{}/{}", node.value, wall_ms, static_cast<int>(phase), cause));
    else if (wall_ms != 0)
      items.push_back(fmt::format("{}/{}", node.value, wall_ms));
  std::ranges::sort(items);
  return items;
}

// Removes the first field of `item`, and returns its number, or 0.
uint64_t take_number(std::string_view* item) {
  const std::string_view field = item->substr(0, item->find('/'));
  item->remove_prefix(std::min(item->size(), field.size() + 1));
  return to_number<uint64_t>(field).value_or(0);
}

}  // namespace

NodeSet nodes_with_failures(const Tree& tree, const std::string& group, uint64_t wall_ms) {
  auto failures =
      stores_node_failures(tree) ? read_node_failures(tree, group) : failures_in_history(tree, group);
  keep_recent(tree, group, wall_ms, &failures);
  NodeSet nodes;
  for (const auto& failure : failures) nodes.add(failure.node);
  return nodes;
}

bool stores_node_failures(const Tree& tree) {
  return tree.get("cluster", cluster::FunctionalLevel) >= level_of_node_failures;
}

std::vector<NodeFailure> read_node_failures(const Tree& tree, const std::string& group) {
  std::vector<NodeFailure> failures;
  for (const auto& item : tree.get(group_path(group), group::NodeFailures)) {
    std::string_view rest = item;
    const uint64_t node = take_number(&rest);
    const uint64_t wall_ms = take_number(&rest);
    const uint64_t phase = std::min(take_number(&rest), static_cast<uint64_t>(OutagePhase::down));
    if (node != 0 && node <= nodes_max)
      failures.push_back({NodeId{node}, wall_ms, static_cast<OutagePhase>(phase), std::string(rest)});
  }
  return failures;
}

NodeFailure present_outage(const Tree& tree, const std::string& group) {
  for (auto& failure : read_node_failures(tree, group))
    if (failure.phase != OutagePhase::none) return std::move(failure);
  return {};
}

bool set_node_failure(const Tree& tree, const std::string& group, const NodeFailure& failure, Edit* edit) {
  std::vector<NodeFailure> failures{failure};
  for (const auto& other : read_node_failures(tree, group))
    if (other.node != failure.node) failures.push_back({other.node, other.wall_ms});
  const auto items = items_of(failures);
  const std::string path = group_path(group);
  if (items == tree.get(path, group::NodeFailures)) return false;
  if (items.empty())
    edit->unset(path, group::NodeFailures);
  else
    edit->set(path, group::NodeFailures, items);
  return true;
}

void seed_node_failures(const Tree& tree, uint64_t wall_ms, Edit* edit) {
  for (const auto& name : tree.children("groups")) {
    auto failures = failures_in_history(tree, name);
    keep_recent(tree, name, wall_ms, &failures);
    if (!failures.empty())
      edit->require_key(group_path(name)).set(group_path(name), group::NodeFailures, items_of(failures));
  }
}

}  // namespace holdfast::core
