#include "ops/session/resource_goals.h"

#include <map>

#include "holdfast/named.h"

namespace holdfast::ops {

std::vector<ResourceGoal> resource_goals(const api::Status& status) {
  std::map<std::string_view, const api::GroupStatus*> groups;
  for (const auto& group : status.groups()) groups[group.name()] = &group;
  std::vector<ResourceGoal> goals;
  for (const auto& resource : status.resources()) {
    const auto group = groups.find(resource.group());
    if (group == groups.end()) continue;
    const api::Property* wanted = client::find_named(resource.properties(), "PersistentState");
    if (wanted == nullptr) wanted = client::find_named(group->second->properties(), "PersistentState");
    goals.push_back({&resource, group->second, wanted == nullptr || wanted->value() != "0"});
  }
  return goals;
}

}  // namespace holdfast::ops
