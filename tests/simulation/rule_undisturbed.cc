#include "simulation/rule_undisturbed.h"

#include <algorithm>
#include <utility>

#include "base/strings.h"

namespace holdfast::sim {
namespace {

// The longest time for which a repaired connectivity check still counts as failed.
constexpr Duration damping_max = Duration::seconds(340);

bool names(const std::set<std::string>& list, const std::string& name) {
  return list.contains(name) || list.contains(name.substr(0, name.find('@')));
}

}  // namespace

bool UndisturbedRule::is_unrepaired(const std::map<int, Instant>& until, int node) {
  return until.contains(node) && until.at(node) == Instant::infinite();
}

Instant UndisturbedRule::end_of(bool fails) const {
  return fails ? Instant::infinite() : world_.time().now() + damping_max;
}

bool UndisturbedRule::has_connectivity_problems() const {
  const auto lasts = [&](const auto& entry) { return entry.second > world_.time().now(); };
  return std::ranges::any_of(unhealthy_until_, lasts) || std::ranges::any_of(unreachable_until_, lasts);
}

bool UndisturbedRule::fails_connectivity_check(const Group& group, int node) const {
  const auto fails = [&](const std::map<int, Instant>& until) {
    return until.contains(node) && until.at(node) > world_.time().now();
  };
  const auto is_address = [](const Resource& resource) {
    return resource.sign == Resource::Sign::address || resource.sign == Resource::Sign::none;
  };
  return (group.has_health_program && fails(unhealthy_until_)) ||
         (fails(unreachable_until_) && std::ranges::any_of(group.resources, is_address));
}

bool UndisturbedRule::has_poor_connectivity(const Group& group, int node) const {
  return group.failover_threshold != 0U && fails_connectivity_check(group, node);
}

bool UndisturbedRule::was_running(const Resource& resource) const {
  if (resource.sign != Resource::Sign::program) return resource.state == core::ResourceState::online;
  const auto found = seen_.find(resource.name);
  return found != seen_.end() && !found->second.empty();
}

bool UndisturbedRule::was_running(const Group& group, int node) const {
  return std::ranges::any_of(group.resources, [&](const Resource& resource) {
    const auto found = seen_.find(resource.name);
    return found != seen_.end() && found->second.contains(node);
  });
}

bool UndisturbedRule::may_fail_over_from(const Group& group, int node) const {
  return group.has_failed || std::ranges::any_of(group.resources, [&](const Resource& resource) {
           const bool fails =
               names(causes.failed_resources, resource.name) ||
               resource.state == core::ResourceState::failed ||
               (resource.is_wanted && !was_running(resource) && services_.is_broken(resource, node));
           const bool has_dependents = std::ranges::any_of(group.resources, [&](const Resource& other) {
             return other.providers.contains(resource.name);
           });
           return fails && (group.may_return ||
                            (resource.restart_action == 2 && (!resource.fails_alone || has_dependents)));
         });
}

bool UndisturbedRule::may_move_by_itself(const Group& group) const {
  const Group* avoided = services_.find(group.avoids);
  return (services_.is_draining(group.owner) && !group.is_instance()) ||
         (group.fails_back && !group.preferred.empty() &&
          group.preferred.front() != "n" + std::to_string(group.owner)) ||
         (avoided != nullptr && avoided->owner == group.owner) || has_poor_connectivity(group, group.owner);
}

bool UndisturbedRule::may_move_leader(const Group& follower) const {
  const int node = services_.root(follower).owner;
  if (!follower.is_wanted) return false;
  if (!services_.permits(follower, node) || has_poor_connectivity(follower, node)) return true;
  if (services_.is_paused(node) && !was_running(follower, node)) return true;
  // The follower may have failed and left its leader between two observations.
  return (may_fail_over(follower) || may_fail_over_from(follower, node)) &&
         (follower.may_return || (follower.failover_threshold != 0U && has_run_.contains(follower.name)));
}

bool UndisturbedRule::is_concerned(const Group* group) const {
  return group != nullptr && names(causes.groups, group->name);
}

bool UndisturbedRule::is_concerned(const Resource& resource) const {
  return names(causes.resources, resource.name) ||
         std::ranges::any_of(resource.providers,
                             [&](const auto& name) { return names(causes.resources, name); });
}

bool UndisturbedRule::is_concerned_by_others(const Group& group) const {
  for (const auto& name : {group.leader, group.apart_from, group.avoids})
    if (is_concerned(services_.find(name))) return true;
  return std::ranges::any_of(group.required, [&](const std::string& name) {
    const Group* required = services_.find_on(name, group.owner);
    return required == nullptr || is_concerned(required) ||
           std::ranges::any_of(required->resources, [&](const Resource& one) { return is_concerned(one); });
  });
}

// Uses the programs of the last observation, so that a stop cannot be its own cause.
void UndisturbedRule::add_lasting_causes() {
  for (const auto& [name, group] : services_.groups()) {
    for (const Resource& resource : group.resources)
      if (resource.is_wanted && !was_running(resource)) causes.resources.insert(resource.name);
    const bool is_starting = group.is_wanted && !was_running(group, group.owner);
    const bool is_retired = group.is_instance() && !group.is_wanted;
    // A ban that is committed before the start is reported moves the group.
    const bool is_banned_early =
        std::ranges::any_of(group.resources, &Resource::is_wanted) &&
        std::ranges::any_of(
            group.resources,
            [owner = group.owner](const Resource& one) { return !one.permitted.contains(owner); }) &&
        std::ranges::all_of(group.resources,
                            [](const Resource& one) { return one.state == core::ResourceState::offline; });
    if (is_starting || is_banned_early || is_retired || causes.nodes.contains(group.owner) ||
        may_fail_over(group) || may_move_by_itself(group))
      causes.groups.insert(name);
    if (!group.leader.empty() && may_move_leader(group)) causes.groups.insert(services_.root(group).name);
  }
  for (bool has_grown = true; has_grown;) {
    const size_t count = causes.groups.size();
    for (const auto& [name, group] : services_.groups())
      if (!is_concerned(&group) && is_concerned_by_others(group)) causes.groups.insert(name);
    has_grown = causes.groups.size() != count;
  }
}

// A lease can end LeaseMarginMs - HeartbeatIntervalMs after a failure is detected, and I3 forbids its renewal
// during the regroup. An agent that cannot be frozen must then stop. The margin does not cover the
// arbitration delay of a minority, or a failure before the first heartbeats of a view.
void UndisturbedRule::add_expired_agents(const Group& group, const Resource& resource) {
  const bool is_covered =
      services_.has_margin_for_regroup() && causes.nodes.size() < 2 && !causes.has_failure_in_new_view;
  if ((!causes.has_silent_node || is_covered) && services_.tolerates_late_heartbeat()) return;
  for (const Resource& other : group.resources)
    if (other.is_agent && (&other == &resource || resource.providers.contains(other.name))) {
      causes.resources.insert(other.name);
      causes.failed_resources.insert(other.name);
    }
}

std::string UndisturbedRule::kind_of_stop(const Group& group) const {
  for (const Group* other : services_.related(group)) {
    if (other->leader.empty()) continue;
    const int leader_node = services_.root(*other).owner;
    if (!has_run_.contains(other->name) && services_.is_broken(*other, leader_node))
      return "a broken follower that has never run stops its leader";
    if (other->failover_threshold == 0U && fails_connectivity_check(*other, leader_node))
      return "an unhealthy follower with FailoverThreshold=0 stops its leader";
  }
  return "a program stops without a cause";
}

void UndisturbedRule::check_stop(const Group& group, const Resource& resource, int node) {
  if (causes.is_planned) check_stop_order(group, node);
  count_stop(group, resource);
  add_expired_agents(group, resource);
  if (!causes.nodes.contains(node) && !is_concerned(resource)) expect_whole_restart(group, node);
  if (causes.nodes.contains(node) || is_concerned(&group) || is_concerned(resource)) return;
  // The stops that follow from this one would repeat the report.
  causes.is_everywhere = true;
  report_("Undisturbed: " + kind_of_stop(group), fmt::format("{} on node {}", resource.name, node));
}

// A failed group may visit each node, but its timed retries must not stop a working program again and again.
void UndisturbedRule::count_stop(const Group& group, const Resource& resource) {
  // The whole group stops after each failure of its storage.
  if (std::ranges::any_of(group.resources, [&](const Resource& one) {
        return one.is_storage &&
               (one.state == core::ResourceState::failed || services_.is_broken(one, group.owner));
      }))
    return;
  uint64_t generations = 0;
  for (const Group* other : services_.related(group))
    if (const Group* rival = services_.find(other->apart_from)) generations += rival->generation;
  Stops& stops = stops_[resource.name];
  // A retry on the same node stops the groups that have ApartFrom, like any start.
  if (std::exchange(stops.rival_generations, generations) == generations && generations != 0) return;
  // Each failover that a FailoverThreshold allows may reach an unhealthy node, which the group leaves again.
  const uint64_t failovers =
      std::max(group.failover_threshold.value_or(0), services_.root(group).failover_threshold.value_or(0));
  if (++stops.count == 2 * (world_.nodes() + static_cast<int>(failovers)) + 2)
    report_("Undisturbed: a working program stops again and again",
            fmt::format("{} of group {}", resource.name, group.name));
}

void UndisturbedRule::check_stop_order(const Group& group, int node) {
  if (std::ranges::any_of(services_.related(group),
                          [&](const Group* other) { return other->is_exempt || may_fail_over(*other); }))
    return;
  for (const auto& [name, other] : services_.groups()) {
    const std::string details = fmt::format("{} on node {} stops before {}", group.name, node, name);
    if (!services_.has_program_on(other, other.owner)) continue;
    if (is_in(group.definition, other.required) && (!group.is_instance() || other.owner == node))
      report_("Relations: a required group stops before its dependent", details);
    else if (node == causes.stopping_node && group.is_instance() && !other.is_instance() &&
             other.owner == node)
      report_("Relations: a stopping node does not stop its instances last", details);
  }
}

void UndisturbedRule::check_start(const Group& group, int node) {
  if (causes.changes_relations) return;
  const int first_owner = causes.first_owners.at(group.name);
  const bool has_moved = first_owner != 0 && first_owner != node;
  for (const auto& [name, other] : services_.groups()) {
    if (!services_.has_program_on(other, node)) continue;
    const std::string details = fmt::format("{} starts beside {} on node {}", group.name, name, node);
    if (group.apart_from == name || other.apart_from == group.name)
      report_("Relations: groups with ApartFrom share a node", details);
    else if (services_.share_enforced_class(group, other))
      report_(fmt::format("Relations: a {} {} beside a group of its enforced class",
                          has_moved && !group.leader.empty() ? "follower" : "group",
                          has_moved ? "moves" : "starts"),
              details);
  }
}

// Call this when a program stops for a cause outside its own resource.
void UndisturbedRule::expect_whole_restart(const Group& group, int node) {
  const bool has_lost_required = std::ranges::any_of(group.required, [&](const std::string& name) {
    const Group* required = services_.find_on(name, node);
    return required != nullptr && causes.first_owners.contains(required->name) &&
           causes.first_owners.at(required->name) != required->owner;
  });
  if (!has_lost_required || !causes.has_silent_node || group.is_exempt ||
      causes.restarted_groups.contains(group.name))
    return;
  causes.restarted_groups.insert(group.name);
  for (const Resource& one : group.resources)
    if (one.sign == Resource::Sign::program && services_.runs(group, one, node))
      causes.revoked_starts[{one.name, node}] = world_.machine(node).starts[one.name];
}

void UndisturbedRule::check_requirements(const Group& group, int node) const {
  for (const Resource& one : group.resources)
    if (const auto revoked = causes.revoked_starts.find({one.name, node});
        revoked != causes.revoked_starts.end() && !causes.changes_relations && !causes.is_everywhere &&
        services_.runs(group, one, node) && revoked->second == world_.machine(node).starts[one.name])
      report_("Relations: a dependent restarts only partly", fmt::format("{} on node {}", one.name, node));
  for (const std::string& name : group.required) {
    const Group* required = services_.find_on(name, node);
    if (required == nullptr || required->resources.empty()) continue;
    const std::string details = fmt::format("{} on node {} requires {}", group.name, node, required->name);
    if (std::ranges::none_of(required->resources, [&](const Resource& one) {
          return services_.runs(*required, one, required->owner);
        }))
      report_("Relations: a group runs while its required group is down", details);
  }
}

void UndisturbedRule::check_relations() const {
  for (const auto& [name, group] : services_.groups()) {
    const int node = group.owner;
    if (!services_.is_up(node) || !services_.has_program_on(group, node) ||
        std::ranges::any_of(services_.related(group), &Group::is_exempt))
      continue;
    check_requirements(group, node);
    if (const Group& leader = services_.root(group); leader.owner != node && services_.node_of(leader) != 0)
      report_("Relations: a follower runs on another node than its leader",
              fmt::format("{} on node {}", name, node));
    if (const Group* rival = services_.find(group.apart_from);
        rival != nullptr && services_.has_program_on(*rival, node))
      report_("Relations: groups with ApartFrom stay on one node", fmt::format("{} on node {}", name, node));
  }
}

void UndisturbedRule::observe() {
  // A resource can be deleted before its start is published, and its name can be used again.
  std::erase_if(seen_, [&](const auto& entry) { return !services_.has_resource(entry.first); });
  if (!causes.is_everywhere) add_lasting_causes();
  std::erase_if(has_run_, [&](const auto& name) { return services_.find(name) == nullptr; });
  for (const auto& [name, group] : services_.groups()) {
    if (services_.node_of(group) != 0) has_run_.insert(name);
    causes.first_owners.try_emplace(name, group.owner);
    for (int node = 1; node <= world_.nodes(); ++node) {
      if (!causes.is_everywhere && !was_running(group, node) && services_.has_program_on(group, node))
        check_start(group, node);
      for (const Resource& resource : group.resources) {
        if (resource.sign != Resource::Sign::program) continue;
        if (services_.runs(group, resource, node))
          seen_[resource.name].insert(node);
        else if (seen_[resource.name].erase(node) != 0 && !causes.is_everywhere)
          check_stop(group, resource, node);
      }
    }
  }
}

}  // namespace holdfast::sim
