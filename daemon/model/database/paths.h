// Where the cluster keeps its objects. docs/internals/formats/database.md
#pragma once

#include <string>
#include <string_view>

#include "base/ids.h"

namespace holdfast::core {

inline std::string node_path(NodeId id) {
  return "nodes/" + std::to_string(id.value);
}
inline std::string group_path(std::string_view group) {
  return "groups/" + std::string(group);
}
inline std::string resource_path(std::string_view resource) {
  return "resources/" + std::string(resource);
}
// The key with the values that the plug-in receives.
inline std::string parameters_path(std::string_view resource) {
  return resource_path(resource) + "/Parameters";
}
inline std::string type_path(std::string_view type) {
  return "types/" + std::string(type);
}

}  // namespace holdfast::core
