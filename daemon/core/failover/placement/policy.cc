#include "core/failover/placement/policy.h"

#include <algorithm>

#include "core/failover/placement/admission.h"
#include "model/codes/codes.h"
#include "model/condition/group_condition.h"
#include "model/condition/holds.h"
#include "model/fencing/resets.h"
#include "model/relations/parallel.h"
#include "model/state/group_state.h"
#include "model/state/left.h"
#include "model/state/node_maintenance.h"
#include "model/state/nodes.h"
#include "model/state/storage_stack.h"
#include "model/state/supervised.h"
#include "model/time/local_time.h"
#include "model/time/wall_time.h"

namespace holdfast::core::failover {
namespace {

constexpr uint64_t level_of_unit_rules = 5;
constexpr uint64_t hour_ms = 3'600'000;

bool is_drained_away(const Tree& tree, const GroupFacts& group, NodeSet members, uint64_t wall_ms) {
  return !group.maintenance && members.contains(group.owner) && group.move_failed_on.empty() &&
         tree.get(node_path(group.owner), node::Draining) &&
         admit(Situation({tree, members, wall_ms}), {MoveKind::drain, group.name, NodeSet::of(group.owner)});
}

std::string cause_of_move(const Tree& tree, const GroupFacts& group) {
  const Tree::Key& key = tree.key(group_path(group.name));
  const bool is_current = key.get(group::OwnerCauseGeneration) == group.generation + (group.moving() ? 1 : 0);
  return is_current ? key.get(group::OwnerCause) : owner_cause::planned;
}

}  // namespace

Fitness permission_to_start(const Tree& tree, const std::string& resource, NodeId node, uint64_t wall_ms) {
  const std::string path = resource_path(resource);
  if (const auto names = tree.get(path, resource::PossibleOwners);
      !names.empty() && !is_in(node_name(tree, node), names))
    return {Unfit::not_possible, resource};
  if (const NodeId owner = node_with_files(tree, resource); !owner.is_none() && owner != node)
    // A resource that stays offline must not tie the rest of its group to that node.
    if (const GroupFacts group = read_group(tree, tree.get(path, resource::Group));
        !group.persistent || is_in(resource, wanted_resources(tree, group)))
      return {Unfit::lacks_files, resource};
  if (lacks_watchdog_for(tree, tree.get(path, resource::Group), node)) return {Unfit::no_watchdog, {}};
  const Tree::Key& said = tree.key(path + "/Feedback/" + std::to_string(node.value));
  if (!said.get(feedback::Veto) || said.number(feedback::Until, UINT64_MAX) <= wall_ms) return {};
  const std::string text = said.get(feedback::Text);
  return {Unfit::vetoed, "resource '" + resource + "'" + (text.empty() ? "" : ": " + text)};
}

Fitness permission_to_start(const Tree& tree, const std::vector<std::string>& resources, NodeId node,
                            uint64_t wall_ms) {
  for (const auto& resource : resources)
    if (Fitness permission = permission_to_start(tree, resource, node, wall_ms); !permission.ok())
      return permission;
  return {};
}

std::optional<Duration> next_veto_check(const Tree& tree, const std::vector<std::string>& resources,
                                        uint64_t wall_ms) {
  uint64_t first_end = UINT64_MAX;
  for (const auto& resource : resources)
    tree.visit_children(resource_path(resource) + "/Feedback", [&](std::string_view, const Tree::Key& said) {
      if (said.get(feedback::Veto) && said.get(feedback::Until) > wall_ms)
        first_end = std::min(first_end, said.get(feedback::Until));
    });
  return first_end == UINT64_MAX ? std::nullopt : std::optional(until_wall_time(first_end, wall_ms));
}

// An owner of an earlier release would retry a Failed group beside a group of its class.
bool excludes_classmates(const Tree& tree, const std::string& group, NodeSet members) {
  const GroupFacts facts = read_group(tree, group);
  if (facts.failed && !facts.stuck() && tree.get("cluster", cluster::FunctionalLevel) >= level_of_unit_rules)
    return is_running(tree, group, members);
  if (!wanted_resources(tree, facts).empty()) return true;
  // A resource stays Failed after its provider is taken offline.
  return facts.stuck() || facts.maintenance ? !is_stopped(tree, tree.resources_of(group), members)
                                            : is_running(tree, group, members);
}

// The owners of earlier releases do not write HasRun.
bool has_run(const Tree& tree, const std::string& follower) {
  return tree.get(group_path(follower), group::HasRun) ||
         (tree.get("cluster", cluster::FunctionalLevel) < level_of_unit_rules &&
          std::ranges::any_of(tree.resources_of(follower), [&](const std::string& name) {
            return tree.find_value(resource_path(name), resource::OnlineMs) != nullptr;
          }));
}

std::string enforced_classmate(const Tree& tree, const GroupFacts& group,
                               const std::function<bool(const std::string&)>& runs) {
  const Tree::Key &settings = tree.key("cluster"), &own = tree.key(group_path(group.name));
  if (settings.get(cluster::ClusterEnforcedAntiAffinity) == 0 ||
      settings.get(cluster::FunctionalLevel) < level_of_unit_rules ||
      own.get(group::ForcedGeneration) == group.generation)
    return {};
  const auto classes = own.get(group::AntiAffinityClassNames);
  if (classes.empty()) return {};
  std::string found;
  tree.visit_children("groups", [&](std::string_view name, const Tree::Key& key) {
    if (!found.empty() || name == group.name || key.get(group::Owner) != group.owner.value ||
        key.get(group::ForcedGeneration) == key.get(group::Generation))
      return;
    const auto others = key.get(group::AntiAffinityClassNames);
    if (std::ranges::find_first_of(classes, others) != classes.end() && runs(std::string(name))) found = name;
  });
  return found;
}

bool moves_after_failure(const Tree& tree, const GroupFacts& group) {
  return cause_of_move(tree, group) != owner_cause::planned;
}

bool is_move_planned(const Tree& tree, const GroupFacts& group) {
  return !moves_after_failure(tree, group) || cause_of_move(tree, group) == owner_cause::connectivity;
}

bool is_quarantined(const Tree& tree, NodeId node, uint64_t wall_ms) {
  const uint64_t until = tree.get(node_path(node), node::QuarantinedUntil);
  return wall_ms < until &&
         until - wall_ms <= tree.get("cluster", cluster::QuarantineDuration) * 1000 + clocks_apart_max_ms;
}

bool is_stopped(const Tree& tree, const std::vector<std::string>& resources, NodeSet members) {
  return std::all_of(resources.begin(), resources.end(), [&](const std::string& name) {
    return resource_state(tree, name, members) == ResourceState::offline;
  });
}

bool runs_as_wanted(const Tree& tree, const GroupFacts& group, NodeSet members, uint64_t wall_ms) {
  if (group.failed) return false;
  std::set<std::string> running;
  for (const auto& name : wanted_resources(tree, group)) {
    if (!are_needs_met(tree, name, running)) continue;
    const ResourceState state = resource_state(tree, name, members);
    if (state == ResourceState::online)
      running.insert(name);
    else if ((state == ResourceState::failed && is_unproven(tree, name)) || is_missing_half(tree, name))
      continue;
    else if (state != ResourceState::offline || permission_to_start(tree, name, group.owner, wall_ms).ok())
      return false;
  }
  return !running.empty();
}

std::string awaited_group(const Tree& tree, const GroupFacts& group, NodeSet members, NodeSet arriving,
                          uint64_t wall_ms) {
  for (const auto& dependency : group.dependencies) {
    const std::string name = group_on(tree, dependency, group.owner);
    const GroupFacts other = read_group(tree, name);
    if (!other.exists) continue;
    if (!runs_as_wanted(tree, other, members, wall_ms)) return name;
    if ((arriving.contains(other.owner) && !in_maintenance(tree, other.owner)) ||
        leaves_owner(tree, other, members) || is_drained_away(tree, other, members, wall_ms))
      return name;
  }
  return {};
}

// A scheduler of an earlier release does not remove the values, but it changes the generation.
bool awaits_cold_start(const Tree& tree, const GroupFacts& group) {
  const Tree::Key& key = tree.key(group_path(group.name));
  return key.get(group::ColdStartSince) != 0 && key.get(group::ColdStartGeneration) == group.generation;
}

Duration cold_start_wait(const Tree& tree, const GroupFacts& group, uint64_t wall_ms) {
  if (!awaits_cold_start(tree, group)) return {};
  const uint64_t since = tree.get(group_path(group.name), group::ColdStartSince);
  const uint64_t length = tree.get("cluster", cluster::ClusterGroupWaitDelay) * 1000;
  return length != 0 && within_span(since, length, wall_ms) ? until_wall_time(since + length, wall_ms)
                                                            : Duration();
}

// Earlier releases know only FailbackTo, the best of these nodes, and cancel a failback by removing it.
NodeSet failback_nodes(const Tree& tree, const std::string& group) {
  const Tree::Key& key = tree.key(group_path(group));
  const NodeId best{key.get(group::FailbackTo)};
  return best.is_none() ? NodeSet() : NodeSet(key.get(group::FailbackNodes)) | NodeSet::of(best);
}

void set_failback_nodes(const Tree& tree, const std::string& group, NodeSet nodes, NodeId owner, Edit* edit) {
  const std::string path = group_path(group);
  const Tree::Key& key = tree.key(path);
  NodeSet kept;
  NodeId best;
  for (const auto& name : key.get(group::PreferredOwners)) {
    if (nodes.empty() || key.get(group::AutoFailbackType) == 0) break;
    const NodeId node = node_named(tree, name);
    if (node == owner) break;
    if (!nodes.contains(node)) continue;
    kept.add(node);
    if (best.is_none()) best = node;
  }
  if (kept == failback_nodes(tree, group)) return;
  edit->require_unchanged(path, Sequence{key.newest_below}).require_key(path);
  if (kept.empty())
    edit->unset(path, group::FailbackTo).unset(path, group::FailbackNodes);
  else
    edit->set(path, group::FailbackTo, best.value).set(path, group::FailbackNodes, kept.bits());
}

std::string failback_window_warning(const std::string& group, const Tree::Key& key) {
  const bool has_start = key.find(group::FailbackWindowStart) != nullptr;
  if (has_start == (key.find(group::FailbackWindowEnd) != nullptr)) return {};
  return fmt::format("the failback window of group '{}' has no effect until you set {}", group,
                     has_start ? "FailbackWindowEnd" : "FailbackWindowStart");
}

NodeId left_elsewhere(const FailoverHost& host, const std::string& resource) {
  for (NodeId node : node_ids(host.database()))
    if (node != host.self() && (is_current_note(host.database(), left_path(resource, node), node) ||
                                host.reports_left(node, resource)))
      return node;
  return {};
}

// Uses the cluster's TimeZone. Without both hours, the window is the whole day. A window past midnight
// belongs to the day on which it starts.
bool in_failback_window(const Tree& tree, const std::string& path, uint64_t wall_ms) {
  const auto days = tree.get(path, group::FailbackDays);
  const bool any_hour =
      !tree.find_value(path, group::FailbackWindowStart) || !tree.find_value(path, group::FailbackWindowEnd);
  if (any_hour && days.empty()) return true;
  const auto zone = TimeZone::parse(tree.get("cluster", cluster::TimeZone));
  const LocalTime local = (zone ? *zone : TimeZone()).at(wall_ms);
  const uint64_t start = tree.get(path, group::FailbackWindowStart),
                 end = tree.get(path, group::FailbackWindowEnd);
  unsigned day = local.weekday;
  bool inside = any_hour || start == end;
  if (!inside && start < end) inside = local.hour >= start && local.hour < end;
  if (!inside && start > end) {
    inside = local.hour >= start || local.hour < end;
    if (local.hour < end) day = (day + 6) % 7;
  }
  if (!days.empty()) inside = inside && is_in(day_names[day], days);
  return inside;
}

NodeSet recent_failures(const Tree& tree, const std::string& group, uint64_t wall_ms) {
  const Tree::Key& key = tree.key(group_path(group));
  // Even with a FailoverPeriod of 0, a group must not return at once.
  const uint64_t period_ms = std::max(hour_ms, failover_period_ms(key));
  return within_span(key.get(group::FailedOnSince), period_ms, wall_ms) ? NodeSet(key.get(group::FailedOn))
                                                                        : NodeSet();
}

uint64_t failover_period_ms(const Tree::Key& group) {
  return group.get(group::FailoverPeriod) * hour_ms;
}

}  // namespace holdfast::core::failover
