// Plans the restore of checkpointed files.
#include <algorithm>

#include "base/text/shell_word.h"
#include "core/commands/planner.h"
#include "model/lun/store.h"
#include "model/properties/fields.h"

namespace holdfast::core {

// The new version shares its place on the quorum LUN with the restored version.
Status Planner::resource_restore() {
  RETURN_IF_ERROR(only_properties({"Version"}));
  RETURN_IF_ERROR(need_resource(object_));
  const auto versions = versions_of(tree_, object_);
  const api::Property* wanted = given("Version");
  const auto found = std::find_if(versions.begin(), versions.end(), [&](const auto& version) {
    return wanted && std::to_string(version.number) == wanted->value();
  });
  if (found == versions.end())
    return refuse(ErrorCode::not_found, "the version does not exist",
                  "List the versions with: holdfast checkpoint list");
  const auto state = effective_resource_state(tree_, context_.members, object_);
  if (state != ResourceState::offline && state != ResourceState::failed)
    return refuse(
        ErrorCode::busy, fmt::format("the resource is {} and uses its files", std::string(to_string(state))),
        fmt::format("Take the resource offline first: holdfast resource offline {}", shell_word(object_)));
  const std::string key = resource_path(object_);
  for (const auto name : Names{resource::State, resource::StateGeneration}) rely_on(key, name);
  edit_.require_key(version_key(object_, found->number));  // the space of a dropped version is reused
  FileVersion chosen = *found;
  chosen.restored = true;
  // The lineage of the newest version continues, unless the nodes have stored paths that this version lacks.
  const bool same_paths = chosen.paths == versions.back().paths;
  chosen.lineage = versions.back().lineage;
  if (!same_paths || chosen.lineage == 0)
    chosen.lineage = (context_.wall_time_ms << 16U) + versions.back().number;
  add_version(tree_, object_, chosen, tree_.get(key, resource::CheckpointKeep), &edit_);
  plan_.remark = fmt::format("the files of version {} are restored at the next start", wanted->value());
  if (!same_paths) add_remark("paths that this version lacks keep the files that the node has at that start");
  return {};
}

}  // namespace holdfast::core
