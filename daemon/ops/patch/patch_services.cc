#include "ops/patch/patch_services.h"

#include <fmt/format.h>

#include <map>
#include <set>

#include "base/strings.h"
#include "holdfast/named.h"
#include "model/codes/released_text.h"
#include "ops/session/resource_goals.h"

namespace holdfast::ops {

std::vector<std::string> running_resources(const api::Status& status) {
  std::vector<std::string> running;
  for (const auto& goal : resource_goals(status))
    if (goal.is_online() && !goal.group->parallel()) running.push_back(goal.resource->name());
  return running;
}

Outage find_outage(const api::Status& status, const std::vector<std::string>& running) {
  const std::set<std::string_view> before(running.begin(), running.end());
  Outage outage;
  for (const auto& goal : resource_goals(status)) {
    const api::ResourceStatus& resource = *goal.resource;
    const api::GroupStatus& group = *goal.group;
    if (!before.contains(resource.name()) || !goal.is_wanted) continue;
    if (goal.is_online() && group.moving_to().empty()) continue;
    const bool has_failed = resource.state_text() == "Failed";
    if (!outage.text.empty() && !has_failed) continue;
    outage.has_failed = has_failed;
    outage.text = goal.is_online()
                      ? fmt::format("group '{}' is moving to {}", group.name(), group.moving_to())
                      : with_reason(fmt::format("resource '{}' of group '{}' is {}", resource.name(),
                                                group.name(), resource.state_text()),
                                    has_failed ? resource.message() : group.reason());
    if (has_failed) break;
  }
  return outage;
}

// A move or a retry resets the restart count, so every difference counts.
std::vector<std::string> find_restarted(const api::Status& before, const api::Status& after,
                                        const std::vector<std::string>& running) {
  const auto starts_in = [](const api::Status& status) {
    std::map<std::string, std::pair<uint64_t, uint32_t>> starts;
    for (const auto& goal : resource_goals(status))
      starts[goal.resource->name()] = {goal.group->generation(), goal.resource->restarts()};
    return starts;
  };
  auto earlier = starts_in(before), later = starts_in(after);
  std::vector<std::string> restarted = running;
  std::erase_if(restarted, [&](const std::string& name) { return earlier[name] == later[name]; });
  return restarted;
}

std::vector<std::string> running_elsewhere(const api::Status& status, std::vector<std::string> running,
                                           const std::string& node) {
  for (const auto& goal : resource_goals(status))
    if (!goal.group->instance_of().empty() && goal.group->owner() == node)
      std::erase(running, goal.resource->name());
  return running;
}

std::string find_running_on(const api::Status& status, const std::string& node) {
  for (const auto& goal : resource_goals(status)) {
    const std::string& state = goal.resource->state_text();
    if (goal.group->owner() == node && goal.group->instance_of().empty() &&
        (goal.is_online() || state == "OnlinePending" || state == "OfflinePending"))
      return goal.group->name();
  }
  return "";
}

std::string find_stranded(const api::Status& status, const api::Forecast& forecast) {
  for (const auto& move : forecast.moves()) {
    const auto* group = move.to().empty() ? client::find_named(status.groups(), move.group()) : nullptr;
    if (group != nullptr && group->state_text() == "Online") return group->name();
  }
  return "";
}

std::vector<std::string> groups_not_apart(const api::Status& status) {
  std::vector<std::string> groups;
  for (const auto& warning : core::warnings_of(status))
    if (warning.code() == core::warning::groups_not_apart) groups.push_back(warning.group());
  return groups;
}

}  // namespace holdfast::ops
