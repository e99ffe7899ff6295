// Files that follow a resource: which of their versions counts.
#include <algorithm>

#include "core/commands/planner.h"
#include "model/lun/store.h"
#include "model/properties/fields.h"

namespace holdfast::core {

// An older version becomes the newest; both lie at the same place on the quorum LUN.
Status Planner::resource_restore() {
  RETURN_IF_ERROR(only_properties({"Version"}));
  RETURN_IF_ERROR(need_resource(object_));
  const auto versions = versions_of(tree_, object_);
  const api::Property* wanted = given("Version");
  const auto found = std::find_if(versions.begin(), versions.end(), [&](const auto& version) {
    return wanted && std::to_string(version.number) == wanted->value();
  });
  if (found == versions.end())
    return refuse(ErrorCode::not_found, "there is no such version",
                  "'holdfast checkpoint list' shows what is kept");
  const auto state = effective_resource_state(tree_, context_.members, object_);
  if (state != ResourceState::offline && state != ResourceState::failed)
    return refuse(ErrorCode::busy, "it is " + std::string(to_string(state)) + " and uses its files",
                  "take it offline first: 'holdfast resource offline " + object_ + "'");
  const std::string key = resource_path(object_);
  for (const auto name : Names{resource::State, resource::StateGeneration}) rely_on(key, name);
  edit_.require_key(version_key(object_, found->number));  // the space of a dropped version is reused
  FileVersion chosen = *found;
  chosen.restored = true;
  add_version(tree_, object_, chosen, tree_.get(key, resource::CheckpointKeep), &edit_);
  plan_.remark = "its files become those of version " + wanted->value() + " when it next starts";
  return {};
}

}  // namespace holdfast::core
