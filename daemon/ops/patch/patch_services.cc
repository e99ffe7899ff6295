#include "ops/patch/patch_services.h"

#include <fmt/format.h>

#include <map>
#include <set>

#include "base/strings.h"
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

std::string find_restarted(const api::Status& before, const api::Status& after,
                           const std::vector<std::string>& running) {
  std::map<std::string_view, int64_t> restarts;
  for (const auto& goal : resource_goals(after)) restarts[goal.resource->name()] += goal.resource->restarts();
  for (const auto& goal : resource_goals(before))
    restarts[goal.resource->name()] -= goal.resource->restarts();
  for (const auto& name : running)
    if (restarts[name] > 0) return name;
  return "";
}

std::vector<std::string> groups_not_apart(const api::Status& status) {
  std::vector<std::string> groups;
  for (const auto& warning : core::warnings_of(status))
    if (warning.code() == core::warning::groups_not_apart) groups.push_back(warning.group());
  return groups;
}

}  // namespace holdfast::ops
