// Reports how far an administrator's changes have taken effect. See model/state/supervised.h.
#include <functional>

#include "core/failover/executor/executor.h"
#include "model/properties/bounds.h"
#include "model/properties/fields.h"
#include "model/relations/relations.h"
#include "model/state/retries.h"

namespace holdfast::core {
namespace {

// Ends the outage of a group, or only the attempt on its owner. `has_recovered` returns true if the group has
// worked for the given time.
void end_outage_or_attempt(Edit& edit, const Tree& tree, const failover::GroupFacts& group,
                           const std::function<bool(Duration)>& has_recovered) {
  const std::string path = group_path(group.name);
  const Tree::Key& key = tree.key(path);
  const bool ends_outage =
      (key.find(group::FailedResources) != nullptr || key.find(group::RetryAwaits) != nullptr) &&
      has_recovered(outage_ends_after);
  const failover::Outage outage(tree, group.name);
  const NodeSet tried = outage.tried();
  const auto leader_stays = [&] {
    const auto leader = failover::read_group(tree, failover::leader_of(tree, group.name));
    return leader.owner == group.owner && !leader.moving();
  };
  const bool ends_attempt =
      tried.contains(group.owner) && !group.failed && leader_stays() && has_recovered(proven_after);
  if (ends_outage || ends_attempt) edit.require_unchanged(path, Sequence{key.newest_below});
  if (ends_outage)
    outage.end(&edit);
  else if (ends_attempt)
    outage.set_tried(tried - NodeSet::of(group.owner), &edit);
}

}  // namespace

void Executor::check_supervised_groups(Instant now) {
  std::erase_if(supervised_, [&](const auto& entry) {
    if (entry.second <= now)
      dirty_groups_.add(entry.first);
    else
      wake(entry.second);
    return entry.second <= now;
  });
}

// Returns true if the resource has been online for this time. Otherwise, its group is evaluated again then.
bool Executor::has_lasted(const Local& local, Duration time, Instant now) {
  if (!online(local) || local.machine.awaits_update()) return false;
  const Instant end = local.machine.online_since() + time;
  if (now >= end) return true;
  // Rounding up lets the resources of a large group share their updates.
  const int64_t step = time.ns / 10;
  const Instant due{(end.ns / step + 1) * step};
  Instant& check = supervised_.try_emplace(local.group, due).first->second;
  check = std::min(check, due);
  wake(check);
  return false;
}

void Executor::end_supervision(Edit& edit, const failover::GroupFacts& group,
                               const std::vector<std::string>& resources, Instant now) {
  const Tree& tree = host_.database();
  const auto is_proven = [&](const Local& local) { return has_lasted(local, proven_after, now); };
  for (const auto& name : resources) {
    Local& local = locals_.at(name);
    const std::string path = resource_path(name);
    const Tree::Key& key = tree.key(path);
    const uint64_t request = key.get(resource::RestartRequest);
    const bool restarted = request != 0 && request == local.start.restart && online(local);
    if (restarted && key.get(resource::RestartDone) != request)
      edit.require_key(path).set(path, resource::RestartDone, request);
    if (request != 0 && (failover::restart_request(tree, key) == 0 || (restarted && is_proven(local))))
      edit.require_equal(path, resource::RestartRequest, request).unset(path, resource::RestartRequest);
    if (key.get(resource::Unproven) != 0 && !local.replaced && is_proven(local))
      edit.require_unchanged(path, Sequence{key.newest_below})
          .require_key(path)
          .unset(path, resource::Unproven);
  }
  if (!group_may_run(group) || group.failover_wanted() || failover_asked_.contains(group.name)) return;
  const auto all_have_lasted = [&](Duration time) {
    return std::ranges::all_of(resources, [&](const std::string& name) {
      const Local& local = locals_.at(name);
      return !(active(local) || local.machine.is<Machine::Restarting, Machine::Crashed>()) ||
             has_lasted(local, time, now);
    });
  };
  const auto runs = [&] {
    return failover::runs_as_wanted(tree, group, host_.members(), host_.wall_time_ms());
  };
  const std::string path = group_path(group.name);
  const Tree::Key& key = tree.key(path);
  if (key.find(group::SameNodeAs) != nullptr && !key.get(group::HasRun) && runs() &&
      all_have_lasted(start_confirmed_after))
    edit.set(path, group::HasRun, true);
  const bool ends_move =
      !group.return_to.is_none() &&
      (runs_here(group.name) || group.failed || !failover::wanted_online(tree, group, resources)) &&
      all_have_lasted(proven_after);
  // An optional resource can stay failed, although the cause of the outage has gone.
  const auto has_recovered = [&](Duration time) {
    const auto failed = key.get(group::FailedResources);
    const auto is_online = [&](const std::string& name) {
      return is_in(name, resources) && online(locals_.at(name));
    };
    return (runs() || (!group.failed && !failed.empty() && std::ranges::all_of(failed, is_online))) &&
           all_have_lasted(time);
  };
  end_outage_or_attempt(edit, tree, group, has_recovered);
  if (!ends_move) return;
  edit.require_unchanged(path, Sequence{key.newest_below}).unset(path, group::ReturnTo);
  if (key.find(group::FailedBeforeMove) != nullptr) edit.unset(path, group::FailedBeforeMove);
  failover::forget_failed_move(tree, group.name, &edit);
}

void Executor::add_pending_changes(Edit& edit, const std::string& resource) {
  const Tree& tree = host_.database();
  const std::string path = resource_path(resource);
  const auto reported = tree.get(path, resource::PendingChanges);
  Local& local = locals_.at(resource);
  std::set<std::string> changed;
  if (active(local)) {
    const auto configured = failover::start_settings(tree, resource);
    if (!local.start.settings) {  // adopted: only the names of the outdated values are known
      local.start.settings = configured;
      for (const auto& name : reported) (*local.start.settings)[name].clear();
    }
    for (const auto& [name, value] : *local.start.settings)
      if (!configured.contains(name) || configured.at(name) != value) changed.insert(name);
    for (const auto& [name, value] : configured)
      if (!local.start.settings->contains(name)) changed.insert(name);
  }
  const std::vector<std::string> names(changed.begin(), changed.end());
  if (names == reported) return;
  edit.require_key(path);
  if (names.empty())
    edit.unset(path, resource::PendingChanges);
  else
    edit.set(path, resource::PendingChanges, names);
}

}  // namespace holdfast::core
