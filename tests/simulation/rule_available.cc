#include "simulation/rule_available.h"

#include <algorithm>
#include <utility>

#include "base/strings.h"
#include "model/properties/bounds.h"

namespace holdfast::sim {
namespace {

using Resource = Services::Resource;

bool has_failed(const Resource& resource) {
  return resource.is_wanted && resource.state == core::ResourceState::failed;
}

bool has_failure(const Services::Group& group) {
  return group.has_failed || std::ranges::any_of(group.resources, has_failed);
}

bool has_retry_period(const Services::Group& group) {
  return std::ranges::all_of(group.resources, [](const Resource& one) { return one.retry_ms.has_value(); });
}

// True if a group that lists this group in its Dependencies may have to wait.
bool may_be_awaited(const Services& services, const Services::Group& group) {
  return services.node_of(group) == 0 || group.is_undecided() || has_failure(group);
}

}  // namespace

bool AvailableRule::is_exempt(const Group& group) const {
  if (std::ranges::any_of(services_.related(group), &Group::is_undecided)) return true;
  // A failed stop of any group can keep a node in its shutdown, during which it starts nothing.
  // So can a veto that has expired by the clock of that node, but not by the clock of the quorum owner.
  if (services_.is_stopping(group.owner) && services_.is_up(group.owner) &&
      std::ranges::any_of(services_.groups(), [](const auto& entry) { return entry.second.is_undecided(); }))
    return true;
  return std::ranges::any_of(group.resources, [&](const Resource& resource) {
    // A running group stays on its node, even if a resource may no longer start there.
    return (has_failed(resource) && resource.restart_action == 0) ||
           (!resource.permitted.contains(group.owner) && services_.is_up(group.owner) &&
            std::ranges::any_of(group.resources, [&](const Resource& other) {
              return services_.runs(group, other, group.owner);
            }));
  });
}

bool AvailableRule::may_leave_owner(const Group& group) const {
  if (!services_.is_up(group.owner) || !has_failure(group)) return true;
  // A first start needs another node, even if a dependent has a failure on record.
  const auto runs = [&](const Resource& one) { return services_.runs(group, one, group.owner); };
  const auto is_due = [](const Resource& one) {
    return one.is_wanted && one.providers.empty() && one.state == core::ResourceState::offline;
  };
  if (!group.has_failed && !services_.permits(group, group.owner) &&
      std::ranges::none_of(group.resources, runs) && std::ranges::any_of(group.resources, is_due))
    return true;
  if (group.failover_threshold && group.failovers >= *group.failover_threshold) return false;
  return std::ranges::none_of(group.resources, [](const Resource& resource) {
    return has_failed(resource) && (resource.restart_action != 2 || resource.fails_alone);
  });
}

bool AvailableRule::could_take_unit(const Group& group, int node) const {
  if (services_.is_paused(node) || !may_leave_owner(group) || !has_run_.contains(group.name)) return false;
  const Group& leader = services_.root(group);
  if (leader.failed_on.contains(node) || faults_.fails_connectivity_check(leader, node)) return false;
  return services_.node_of(leader) != 0 && std::ranges::all_of(services_.groups(), [&](const auto& entry) {
           const Group& other = entry.second;
           if (&services_.root(other) == &leader)
             return !other.is_wanted ||
                    (services_.permits(other, node) && !services_.is_broken(other, node) &&
                     !faults_.has_poor_connectivity(other, node));
           // A follower has no right to displace a group.
           return other.owner != node ||
                  (other.apart_from.empty() && other.avoids.empty() && other.name != leader.avoids);
         });
}

// A failed group tries a node that fails a connectivity check of its unit only after a timed retry.
bool AvailableRule::is_last_resort(const Group& group, int node) const {
  return group.has_failed && std::ranges::any_of(services_.groups(), [&](const auto& entry) {
           return &services_.root(entry.second) == &services_.root(group) &&
                  faults_.fails_connectivity_check(entry.second, node);
         });
}

// The wait has not begun while a required group has failed.
bool AvailableRule::may_wait_for_dependencies(const Group& group) const {
  const auto has_failed = [&](const std::string& name) {
    const Group* required = services_.find(name);
    return required != nullptr && required->has_failed;
  };
  const auto is_awaited = [&](const std::string& name) {
    const Group* first = services_.find_on(name, group.owner);
    return first == nullptr || may_be_awaited(services_, *first);
  };
  return group.is_wanted && std::ranges::none_of(group.required, has_failed) &&
         std::ranges::any_of(group.dependencies, is_awaited);
}

void AvailableRule::note_proven_nodes(const Group& group) {
  const Instant now = world_.time().now();
  Run& run = runs_[group.name];
  // The group can fail on a node, and leave it, between two observations.
  const uint64_t moves = group.generation - std::exchange(run.generation, group.generation);
  if (moves > 1) run.proven_on.clear();
  if (moves != 0) {
    run.proven_on.erase(group.driven_from);
    run.proven_on.erase(services_.root(group).driven_from);  // The failure of a leader counts for its unit.
  }
  const int node = services_.node_of(group);
  if (std::exchange(run.node, node) != node || !services_.is_up(node) || group.is_exempt) run.since = now;
  // A later attempt counts as a failure until the group has run well again.
  if (moves != 0 || has_failure(group))
    run.proven_on.erase(group.owner);
  else if (now - run.since > core::proven_after * 2)
    run.proven_on.insert(node);
}

// The list of the product counts only if the machines agree with it.
bool AvailableRule::has_failed_on(const Group& group, int node) const {
  const auto run = runs_.find(group.name);
  return group.tried_on.contains(node) && (run == runs_.end() || !run->second.proven_on.contains(node));
}

bool AvailableRule::could_run(const Group& group, int node) const {
  if (!services_.permits(group, node) || services_.is_broken(group, node)) return false;
  // A retry moves a unit only to a node without a readiness problem.
  if (group.has_failed && node != group.owner && world_.machine(node).has_preflight &&
      std::ranges::any_of(services_.groups(), [&](const auto& entry) {
        return &services_.root(entry.second) == &services_.root(group) &&
               services_.is_broken(entry.second, node);
      }))
    return false;
  // A program that works is not stopped for a second attempt on the same node, or for a last resort.
  const auto is_interrupted = [&](const auto& entry) {
    const Group& other = entry.second;
    if (&other == &group)
      return std::ranges::any_of(group.resources, [&](const Resource& one) {
        return one.is_service && services_.runs(group, one, group.owner);
      });
    const bool is_in_unit = &services_.root(other) == &services_.root(group);
    const Group* rival = services_.find(other.apart_from);
    const bool is_displaced = rival != nullptr && rival->is_wanted &&
                              &services_.root(*rival) == &services_.root(group) && other.owner == node;
    if ((is_in_unit || is_displaced) && may_wait_for_dependencies(other)) return true;
    return (is_in_unit || is_displaced) && std::ranges::any_of(other.resources, [&](const Resource& one) {
             return services_.runs(other, one, other.owner);
           });
  };
  if (node != group.owner && (has_failed_on(group, node) || is_last_resort(group, node)) &&
      std::ranges::any_of(services_.groups(), is_interrupted))
    return false;
  if (const Group& leader = services_.root(group); &leader != &group) {
    if (leader.owner != node) return could_take_unit(group, node);
    return node == group.owner || !services_.is_paused(node) || services_.node_of(leader) == node;
  }
  return node == group.owner || (!services_.is_paused(node) && may_leave_owner(group));
}

std::optional<AvailableRule::Remedy> AvailableRule::find_remedy(const Group& group,
                                                                const std::set<int>& tried) const {
  if (is_exempt(group)) return std::nullopt;
  std::optional<Remedy> remedy;
  for (int node = 1; node <= world_.nodes(); ++node)
    if (could_run(group, node) && (!remedy || tried.contains(remedy->node))) remedy = Remedy{node, ""};
  if (remedy) return remedy;

  // A group with nowhere to go keeps the resources that work, unless its storage has failed.
  const int node = group.owner;
  const auto is_lost = [&](const Resource& resource) {
    return resource.is_wanted && (has_failed(resource) || services_.is_broken(resource, node));
  };
  if (!services_.permits(group, node) || services_.root(group).owner != node ||
      std::ranges::any_of(group.resources,
                          [&](const Resource& one) { return one.is_storage && is_lost(one); }))
    return std::nullopt;
  for (const Resource& resource : group.resources) {
    const auto blocks = [&](const Resource& other) {
      return is_lost(other) && (&other == &resource || resource.providers.contains(other.name));
    };
    if (resource.is_wanted && !services_.runs(group, resource, node) &&
        std::ranges::none_of(group.resources, blocks))
      return Remedy{node, resource.name};
  }
  return std::nullopt;
}

Duration AvailableRule::time_allowed(const Group& group, const Outage& outage, int node) const {
  Duration time = reaction_max;
  if (!group.dependencies.empty()) time = time + services_.dependency_timeout();
  if (!services_.root(group).preferred.empty()) time = time + services_.cold_start_wait();
  if (!outage.tried.contains(node) && !is_last_resort(group, node)) return time;
  // Without RetryPeriodOnFailure the pauses double, so the next pause is as long as the outage so far.
  // A failure soon after a recovery continues the earlier pauses.
  Duration retry = Duration::seconds(int64_t{60} << std::min<uint64_t>(group.retries, 6));
  if (has_retry_period(group)) retry = {};
  const auto earlier = earlier_outages_.find(group.name);
  for (const Resource& resource : group.resources) {
    retry =
        std::max(retry, resource.retry_ms ? Duration::milliseconds(static_cast<int64_t>(*resource.retry_ms))
                                          : world_.time().now() - outage.since);
    // The owner counts the retries of such a resource, and does not store their number.
    if (resource.restart_action == 1 && !resource.retry_ms && earlier != earlier_outages_.end())
      retry = std::max(retry, earlier->second.longest * 2);
  }
  return time + retry;
}

void AvailableRule::end_outage(const std::string& group) {
  const Instant now = world_.time().now();
  if (const auto outage = outages_.extract(group); !outage.empty()) {
    EarlierOutages& earlier = earlier_outages_[group];
    earlier = {std::max(earlier.longest, now - outage.mapped().since), now};
  } else if (const auto earlier = earlier_outages_.find(group);
             earlier != earlier_outages_.end() && now - earlier->second.last_end > core::proven_after) {
    earlier_outages_.erase(earlier);
  }
}

// After its own failure, a group waits for its Dependencies again, because their absence may be the cause.
void AvailableRule::allow_repeated_wait(const Group& group, Outage& outage) const {
  const auto is_down = [&](const std::string& name) {
    const Group* first = services_.find_on(name, group.owner);
    return first != nullptr && services_.node_of(*first) == 0;
  };
  const uint64_t attempts = group.failovers + group.retries;
  if (std::exchange(outage.attempts, attempts) < attempts && outage.deadline &&
      std::ranges::any_of(group.dependencies, is_down))
    outage.deadline = *outage.deadline + services_.dependency_timeout();
}

// The pause before a retry counts from a wall time of the quorum owner. A new quorum owner with an earlier
// clock retries later.
Duration AvailableRule::retry_delay_by_clocks(const Outage& outage) const {
  if (!outage.has_failure) return {};
  return std::min(services_.wall_clock_spread(), clock_tolerance);
}

std::string AvailableRule::kind_of_failure(const Group& group, const Outage& outage, int node) const {
  if (has_retry_period(group)) return "a failed group stays down in spite of its RetryPeriodOnFailure";
  if (outage.tried.contains(node)) return "a failed group is not retried on a node that works again";
  return outage.unsuitable.contains(node) ? "a failed group is not started on a node that has become suitable"
                                          : "a failed group does not fail over";
}

std::string AvailableRule::kind_of(const Group& group, const Outage& outage, const Remedy& remedy) const {
  if (!remedy.resource.empty())
    return outage.has_failure ? "a working resource is down in a failed group that has no node"
                              : "a working resource is down in a group without a failure";
  if (outage.has_failure && services_.is_up(group.owner) && services_.root(group).owner == group.owner)
    return kind_of_failure(group, outage, remedy.node);
  if (group.leader.empty()) return group.is_instance() ? "an instance stays down" : "a group stays down";
  if (services_.root(group).owner != remedy.node)
    return "a follower stays down although its leader could move";
  return services_.is_paused(remedy.node) ? "a follower stays down while its leader runs on a paused node"
                                          : "a follower stays down although the node of its leader suits it";
}

void AvailableRule::observe(bool applies) {
  const Instant now = world_.time().now();
  std::erase_if(outages_, [&](const auto& entry) { return services_.find(entry.first) == nullptr; });
  std::erase_if(has_run_, [&](const auto& name) { return services_.find(name) == nullptr; });
  std::erase_if(runs_, [&](const auto& entry) { return services_.find(entry.first) == nullptr; });
  for (const auto& [name, group] : services_.groups()) {
    const bool has_moved = runs_[name].generation != group.generation;
    note_proven_nodes(group);
    if (!group.is_wanted || services_.node_of(group) != 0) {
      // A start counts only if it lasts.
      if (!group.is_wanted || group.leader.empty())
        running_since_.erase(name);
      else if (now - running_since_.try_emplace(name, now).first->second > core::start_confirmed_after * 2)
        has_run_.insert(name);
      end_outage(name);
      continue;
    }
    running_since_.erase(name);
    Outage& outage =
        outages_.try_emplace(name, Outage{now, {}, {}, false, std::nullopt, false}).first->second;
    outage.has_failure = outage.has_failure || has_failure(group);
    for (int node = 1; node <= world_.nodes(); ++node)
      if (!applies || !could_run(group, node)) outage.unsuitable.insert(node);
    // The failure may be published only after the outage has begun.
    const auto note_failure = [&](int node) {
      if (outage.tried.insert(node).second && outage.tried.size() == 1) outage.deadline.reset();
    };
    if (has_moved && group.tried_on.contains(group.driven_from)) note_failure(group.driven_from);
    if (has_failure(group) || services_.is_broken(group, group.owner)) note_failure(group.owner);
    outage.tried.insert(group.retried_on.begin(), group.retried_on.end());
    allow_repeated_wait(group, outage);
    const auto remedy = applies ? find_remedy(group, outage.tried) : std::nullopt;
    if (!remedy) {
      outage.deadline.reset();
    } else if (!outage.deadline) {
      outage.deadline = now + time_allowed(group, outage, remedy->resource.empty() ? remedy->node : 0);
    } else if (now > *outage.deadline + retry_delay_by_clocks(outage) &&
               !std::exchange(outage.is_reported, true)) {
      report_("Available: " + kind_of(group, outage, *remedy),
              fmt::format("{} could run on node {}", remedy->resource.empty() ? name : remedy->resource,
                          remedy->node));
    }
  }
}

bool AvailableRule::must_start(const Group& group) const {
  return group.is_wanted && services_.node_of(group) == 0 && find_remedy(group, {}).has_value();
}

bool AvailableRule::is_waiting() const {
  return std::ranges::any_of(
      outages_, [](const auto& entry) { return entry.second.deadline && !entry.second.is_reported; });
}

// Returns 0 if the group never fails back. A follower moves only with its leader.
int FailbackRule::preferred_node(const Group& group) const {
  for (int node = 1; node <= world_.nodes(); ++node)
    if (group.fails_back && group.leader.empty() && !group.preferred.empty() &&
        group.preferred.front() == fmt::format("n{}", node))
      return node;
  return 0;
}

bool FailbackRule::could_fail_back(const Group& group, int node) const {
  constexpr uint64_t failbacks_max = 3;
  if (services_.node_of(group) == 0 || group.failbacks >= failbacks_max || services_.is_paused(node) ||
      group.is_outside_failback_window || services_.was_quarantined(node) ||
      std::ranges::any_of(services_.related(group), &Group::is_undecided))
    return false;
  // A group with PreferApartFrom stays until its neighbour is online. Maintenance and a late disk postpone that.
  const auto is_late_disk = [](const Resource& resource) {
    return resource.is_disk && resource.state == core::ResourceState::online_pending;
  };
  if (const Group* avoided = services_.find(group.avoids);
      avoided != nullptr && (avoided->is_exempt || std::ranges::any_of(avoided->resources, is_late_disk)) &&
      avoided->is_wanted && avoided->owner == group.owner && services_.node_of(*avoided) == 0)
    return false;
  return std::ranges::all_of(services_.groups(), [&](const auto& entry) {
    const Group& other = entry.second;
    const auto is_awaited = [&](const std::string& name) {
      const Group* first = services_.find_on(name, &services_.root(other) == &group ? node : other.owner);
      return first != nullptr && may_be_awaited(services_, *first);
    };
    if (&services_.root(other) == &group)
      return services_.permits(other, node) && !services_.is_broken(other, node) && !has_failure(other) &&
             std::ranges::none_of(other.dependencies, is_awaited);
    // A dependent that restarts would wait for its Dependencies too.
    if (!other.required.empty() && is_in(&other, services_.related(group)) &&
        std::ranges::any_of(other.dependencies, is_awaited))
      return false;
    const auto is_shared = [&](const std::string& name) { return is_in(name, group.classes); };
    return other.owner != node || (other.avoids != group.name && other.name != group.avoids &&
                                   std::ranges::none_of(other.classes, is_shared));
  });
}

void FailbackRule::observe(bool applies) {
  const Instant now = world_.time().now();
  for (int node = 1; node <= world_.nodes(); ++node)
    if (services_.is_up(node)) has_joined_.insert(node);
  std::erase_if(deadlines_, [&](const auto& entry) { return services_.find(entry.first) == nullptr; });
  for (const auto& [name, group] : services_.groups()) {
    const int node = preferred_node(group);
    // Between two observations, the preferred node can return, own the group and lose it again.
    const bool has_just_left = std::exchange(generations_[name], group.generation) != group.generation &&
                               (group.driven_from == node || group.passed_over == node);
    if (node == 0 || !has_joined_.contains(node)) {  // The first join of a node is not a return.
      cancel(name);
    } else if (world_.service(node).core() == nullptr ||
               (services_.is_draining(node) && group.owner == node)) {
      deadlines_[name].reset();
    } else if (const auto entry = deadlines_.find(name); entry != deadlines_.end()) {
      std::optional<Instant>& deadline = entry->second;
      if (services_.is_up(node) && (group.owner == node || group.is_moving || has_just_left)) {
        cancel(name);
      } else if (!applies || !could_fail_back(group, node)) {
        deadline.reset();
      } else if (!deadline) {
        deadline = now + settling_time + AvailableRule::reaction_max;
      } else if (now > *deadline) {
        report_("Available: a group does not fail back",
                fmt::format("{} could return to node {}", name, node));
        cancel(name);
      }
    }
  }
}

bool FailbackRule::is_waiting() const {
  return std::ranges::any_of(deadlines_, [](const auto& entry) { return entry.second.has_value(); });
}

}  // namespace holdfast::sim
