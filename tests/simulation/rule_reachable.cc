#include "simulation/rule_reachable.h"

#include <algorithm>
#include <utility>

#include "model/properties/bounds.h"
#include "simulation/rule_available.h"

namespace holdfast::sim {

bool ReachableRule::must_leave(const Group& group) const {
  using Resource = Services::Resource;
  const auto runs = [&](const Resource& one) {
    return one.is_wanted && services_.runs(group, one, group.owner);
  };
  const auto is_checked_address = [&](const Resource& one) {
    return one.sign == Resource::Sign::address && one.restart_action == 2 && runs(one);
  };
  const bool fails_check = (faults_.is_unhealthy(group.owner) && group.has_health_program &&
                            std::ranges::any_of(group.resources, runs)) ||
                           (faults_.is_unreachable(group.owner) && has_gateway_ &&
                            std::ranges::any_of(group.resources, is_checked_address));
  // A follower that has never been online does not move its leader.
  return fails_check && group.failover_threshold != 0U && !group.is_instance() &&
         (group.leader.empty() || services_.node_of(group) != 0);
}

// Without a preflight, Holdfast cannot know that a start will fail, so it must try a broken node too.
bool ReachableRule::could_take_unit(const Group& leader, int node) const {
  if (services_.is_paused(node) || leader.move_failed_on.contains(node)) return false;
  return std::ranges::all_of(services_.groups(), [&](const auto& entry) {
    const Group& member = entry.second;
    const bool is_unready = world_.machine(node).has_preflight &&
                            std::ranges::any_of(member.resources, [&](const auto& resource) {
                              return services_.is_broken(resource, node);
                            });
    return &services_.root(member) != &leader || (services_.permits(member, node) && !is_unready &&
                                                  !faults_.fails_connectivity_check(member, node));
  });
}

// An address is not worth the stop of a rival on a node where the retried program of its group has failed.
bool ReachableRule::spares_rival(const Group& group, int node) const {
  return group.retries != 0 && group.tried_on.contains(node) && services_.node_of(group) == 0 &&
         std::ranges::any_of(services_.related(group), [&](const Group* other) {
           return other->owner == node && !other->apart_from.empty();
         });
}

// Returns 0 if the group may stay.
int ReachableRule::better_node(const Group& group) const {
  if (!must_leave(group) || std::ranges::any_of(services_.related(group), &Group::is_undecided)) return 0;
  const Group& leader = services_.root(group);
  // The move would retry a resource whose settings forbid it.
  const auto forbids_retry = [](const Services::Resource& one) {
    return one.restart_action != 2 || one.retry_ms == core::infinite;
  };
  if (leader.has_failed && std::ranges::any_of(leader.resources, forbids_retry)) return 0;
  for (int node = 1; node <= world_.nodes(); ++node) {
    // A follower does not undo the failover of a leader that works.
    if (&leader != &group && !leader.has_failed && leader.failed_on.contains(node)) continue;
    if (node != group.owner && could_take_unit(leader, node) && !spares_rival(group, node)) return node;
  }
  return 0;
}

void ReachableRule::observe(bool applies) {
  const Instant now = world_.time().now();
  std::erase_if(stays_, [&](const auto& entry) {
    const Group* group = services_.find(entry.first);
    return group == nullptr || group->generation != entry.second.generation;
  });
  for (const auto& [name, group] : services_.groups()) {
    const int node = applies ? better_node(group) : 0;
    if (node == 0) {
      stays_.erase(name);
      continue;
    }
    Stay& stay =
        stays_.try_emplace(name, Stay{now + AvailableRule::reaction_max, group.generation}).first->second;
    if (now > stay.deadline && !std::exchange(stay.is_reported, true))
      report_("Reachable: a group stays on a node with poor connectivity",
              fmt::format("{} could move from node {} to node {}", name, group.owner, node));
  }
}

bool ReachableRule::is_waiting() const {
  return std::ranges::any_of(stays_, [](const auto& entry) { return !entry.second.is_reported; });
}

}  // namespace holdfast::sim
