// Commands about resource types.
#include <algorithm>

#include "core/commands/planner.h"
#include "model/properties/fields.h"

namespace holdfast::core {

std::vector<std::string> Planner::known_types() const {
  std::vector<std::string> out;
  for (auto type : builtin_types()) out.emplace_back(type);
  for (auto& type : tree_.children("types"))
    if (!is_builtin_type(type)) out.push_back(std::move(type));
  return out;
}

// Also registers the type, so that its resources can be created without --force.
Status Planner::resource_type_set() {
  if (command_.properties().empty()) return refuse(ErrorCode::invalid_argument, "no property was given");
  const auto is_known = [&] {
    return is_in(object_, known_types()) ||
           std::ranges::any_of(tree_.children("resources"), [&](const auto& name) {
             return tree_.get(resource_path(name), resource::Type) == object_;
           });
  };
  if (!valid_component(object_) || object_.size() > object_name_bytes_max ||
      (!command_.force() && !is_known())) {
    std::string all = join(known_types(), ", ");
    return refuse(ErrorCode::not_found, "the type does not exist",
                  fmt::format("Use one of: {}. For a custom plug-in, add --force", all));
  }
  const std::string key = type_path(object_);
  if (!tree_.exists(key)) edit_.create(key);
  for (const auto& p : command_.properties()) RETURN_IF_ERROR(set_property(Scope::resource_type, {}, key, p));
  plan_.remark = "running resources keep their settings until the next start";
  return {};
}

}  // namespace holdfast::core
