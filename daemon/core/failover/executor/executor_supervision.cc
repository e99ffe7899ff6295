// Reports how far an administrator's changes have taken effect. See model/state/supervised.h.
#include "core/failover/executor/executor.h"
#include "model/properties/bounds.h"
#include "model/properties/fields.h"
#include "proto/published.h"

namespace holdfast::core {

void Executor::check_supervised_groups(Instant now) {
  std::erase_if(supervised_, [&](const auto& entry) {
    entry.second <= now ? dirty_groups_.add(entry.first) : wake(entry.second);
    return entry.second <= now;
  });
}

void Executor::end_supervision(Edit& edit, const failover::GroupFacts& group,
                               const std::vector<std::string>& resources, Instant now) {
  const Tree& tree = host_.database();
  const auto is_proven = [&](const Local& local) {
    if (local.phase != Phase::online) return false;
    if (now >= local.online_since + proven_after) return true;
    // Rounding up to a second lets the resources of a large group share their updates.
    constexpr int64_t second = Duration::seconds(1).ns;
    const Instant due{((local.online_since + proven_after).ns / second + 1) * second};
    Instant& check = supervised_.try_emplace(group.name, due).first->second;
    check = std::min(check, due);
    wake(check);
    return false;
  };
  bool arrived = !group.return_to.is_none() && group_may_run(group), started = false;
  for (const auto& name : resources) {
    Local& local = locals_.at(name);
    const std::string path = resource_path(name);
    const Tree::Key& key = tree.key(path);
    const uint64_t request = key.get(resource::RestartRequest);
    const bool restarted = request != 0 && request == local.restart && local.phase == Phase::online;
    if (restarted && key.get(resource::RestartDone) != request)
      edit.require_key(path).set(path, resource::RestartDone, request);
    if (request != 0 && (failover::restart_request(tree, key) == 0 || (restarted && is_proven(local))))
      edit.require_equal(path, resource::RestartRequest, request).unset(path, resource::RestartRequest);
    if (key.get(resource::Unproven) != 0 && !local.replaced && is_proven(local))
      edit.require_unchanged(path, Sequence{key.newest_below})
          .require_key(path)
          .unset(path, resource::Unproven);
    started = started || local.phase == Phase::online;
    if (arrived && (active(local) || local.restarting)) arrived = is_proven(local);
  }
  if (!arrived || (!started && failover::wanted_online(tree, group, resources))) return;
  const std::string path = group_path(group.name);
  edit.require_unchanged(path, Sequence{tree.key(path).changed_at});
  for (const auto name : Names{group::ReturnTo, group::MoveFailedOn, group::FailedBeforeMove})
    if (tree.find_value(path, name) != nullptr) edit.unset(path, name);
}

void Executor::add_pending_changes(Edit& edit, const std::string& resource) {
  const Tree& tree = host_.database();
  const std::string path = resource_path(resource);
  const auto reported = tree.get(path, resource::PendingChanges);
  Local& local = locals_.at(resource);
  std::set<std::string> changed;
  if (active(local)) {
    const auto configured = failover::start_settings(tree, resource);
    if (!local.settings) {  // adopted: only the names of the outdated values are known
      local.settings = configured;
      for (const auto& name : reported) (*local.settings)[name].clear();
    }
    for (const auto& [name, value] : *local.settings)
      if (!configured.contains(name) || configured.at(name) != value) changed.insert(name);
    for (const auto& [name, value] : configured)
      if (!local.settings->contains(name)) changed.insert(name);
  }
  const std::vector<std::string> names(changed.begin(), changed.end());
  if (names == reported) return;
  edit.require_key(path);
  names.empty() ? edit.unset(path, resource::PendingChanges)
                : edit.set(path, resource::PendingChanges, names);
}

}  // namespace holdfast::core
