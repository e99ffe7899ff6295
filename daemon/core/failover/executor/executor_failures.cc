// Stores the failures of the groups of this node. See core/failover/placement/node_failures.h.
#include <algorithm>

#include "base/text/utf8.h"
#include "core/failover/executor/executor.h"
#include "model/properties/bounds.h"
#include "model/state/storage_stack.h"
#include "proto/published.h"

namespace holdfast::core {
namespace {

constexpr size_t cause_bytes_max = 600;

}  // namespace

NodeFailure Executor::own_failure(const std::string& group) const {
  if (const auto last = last_failures_.find(group); last != last_failures_.end())
    if (const auto& unstored = last->second.unstored) return *unstored;
  for (auto& failure : read_node_failures(host_.database(), group))
    if (failure.node == host_.self()) return std::move(failure);
  return {host_.self()};
}

OutagePhase Executor::outage_phase(const std::string& group) const {
  return std::max(own_failure(group).phase, present_outage(host_.database(), group).phase);
}

// An excused failure has a cause that all nodes share.
void Executor::note_failure(const failover::ResourceFacts& resource, const Local& local, bool is_excused,
                            Instant now) {
  const Tree& tree = host_.database();
  const auto group = failover::read_group(tree, resource.group);
  if (!stores_node_failures(tree) || group.owner != host_.self() ||
      !resource.persistent.value_or(group.persistent))
    return;
  const bool asks_for_failover =
      local.machine.is<Machine::Exhausted>() && failover::failure_moves_group(tree, group, resource);
  // The group runs without a new resource, but will need that resource once it has run on another node.
  if (failover::is_unproven(tree, resource.name) && !asks_for_failover) {
    if (!is_excused && own_failure(group.name).wall_ms == 0 && outage_phase(group.name) == OutagePhase::none)
      last_failures_[group.name] = {now, NodeFailure{host_.self(), host_.wall_time_ms()}};
    return;
  }
  if (const std::string mirror = failover::mirror_of(tree, resource.name); !mirror.empty()) {
    const auto is_exhausted = [&](const std::string& half) {
      const auto found = locals_.find(half);
      return found != locals_.end() && found->second.machine.is<Machine::Exhausted>();
    };
    if (!std::ranges::all_of(failover::read_resource(tree, mirror).dependencies, is_exhausted)) return;
  }
  // Resources that fail together are one failure.
  const auto last = last_failures_.find(group.name);
  const bool follows_restart = outage_phase(group.name) != OutagePhase::none &&
                               (last == last_failures_.end() || local.start.ordered_at >= last->second.at);
  const bool stays_failed = local.machine.is<Machine::Exhausted>() && !asks_for_failover;
  const bool is_down = is_excused || follows_restart || stays_failed;
  const std::string cause = fmt::format("resource '{}' failed on '{}': {}", resource.name,
                                        node_name(tree, host_.self()), local.machine.message());
  NodeFailure failure{
      host_.self(), is_excused ? own_failure(group.name).wall_ms : host_.wall_time_ms(),
      std::max(is_down ? OutagePhase::down : OutagePhase::first_failure, outage_phase(group.name)),
      to_utf8(cause, cause_bytes_max)};
  last_failures_[group.name] = {now, std::move(failure)};
}

// Returns true if the edit has got a new failure. A release carries that failure too, so no move can lose it.
bool Executor::add_failure(Edit& edit, const GroupRun& run, Instant now) {
  const Tree& tree = host_.database();
  const failover::GroupFacts& group = run.group;
  if (const auto last = last_failures_.find(group.name); last != last_failures_.end()) {
    auto& unstored = last->second.unstored;
    if (unstored && set_node_failure(tree, group.name, *unstored, &edit)) return true;
    unstored.reset();
  }
  if (tree.find_value(group_path(group.name), group::NodeFailures) == nullptr) return false;
  NodeFailure own = own_failure(group.name);
  if (own.phase == OutagePhase::first_failure && group.failed) {
    own.phase = OutagePhase::down;
    return set_node_failure(tree, group.name, own, &edit);
  }
  if (own.wall_ms == 0 && outage_phase(group.name) == OutagePhase::none) return false;
  bool is_wanted = false, is_complete = true, has_run = run.may_run && !group.failed;
  for (size_t i = 0; i < run.resources.size(); ++i) {
    const Local& local = *run.locals[i];
    if (run.switched_off[i] || !run.resources[i].other_half.empty()) continue;
    if (failover::is_unproven(tree, run.resources[i].name)) {
      is_complete = is_complete && local.machine.is<Machine::Online>();
      continue;
    }
    is_wanted = true;
    has_run = has_run && has_lasted(local, proven_after, now) &&
              published_value(local.machine.published(), published_name::failed_check).empty();
  }
  // A group that is set to stay offline has no outage, but has not run either.
  if (has_run || !is_wanted)
    set_node_failure(tree, group.name, {own.node, is_wanted && is_complete ? 0 : own.wall_ms}, &edit);
  return false;
}

}  // namespace holdfast::core
