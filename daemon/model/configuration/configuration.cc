#include "model/configuration/configuration.h"

#include "model/configuration/past.h"
#include "model/properties/fields.h"
#include "model/relations/parallel.h"
#include "model/state/disks.h"

namespace holdfast::core {
namespace {

void read(const Tree& tree, const std::string& key, Settings* out) {
  for (const auto& [name, value] : tree.key(key).values)
    if (is_configuration(key, name) && !(value.has_list() && value.list().items().empty()))
      (*out)[name] = value;
}

}  // namespace

Configuration configuration_of(const Tree& tree) {
  Configuration out;
  read(tree, "cluster", &out.cluster);
  for (const auto& name : tree.children("types")) read(tree, type_path(name), &out.types[name]);
  // No command removes the key of a type.
  std::erase_if(out.types, [](const auto& type) { return type.second.empty(); });
  for (const auto& name : tree.children("groups"))
    if (!failover::is_instance(tree, name)) read(tree, group_path(name), &out.groups[name]);
  for (const auto& name : tree.children("resources")) {
    // The history omits the updates of instances, so a reverted tree can have their resources without a
    // group.
    const std::string group = tree.get(resource_path(name), resource::Group);
    if (!out.groups.contains(group)) continue;
    Settings& resource = out.resources[name];
    read(tree, resource_path(name), &resource);
    read(tree, parameters_path(name), &resource);
  }
  return out;
}

Configuration without_implied_states(Configuration configuration) {
  for (auto& [name, settings] : configuration.resources) {
    const auto own = settings.find(resource::PersistentState.name);
    const auto group = own == settings.end()
                           ? configuration.groups.end()
                           : configuration.groups.find(settings[std::string(resource::Group.name)].text());
    if (group == configuration.groups.end()) continue;
    const auto inherited = group->second.find(group::PersistentState.name);
    if (inherited != group->second.end() && same_value(inherited->second, own->second)) settings.erase(own);
  }
  return configuration;
}

void keep_given_disks(const Tree& tree, Configuration* wanted) {
  for (auto& [name, resource] : wanted->resources) {
    auto device = resource.find(physical_disk::Device.name);
    if (device == resource.end()) continue;
    if (auto disk = disk_called(tree, name, display(device->second)); !disk.empty())
      device->second = text_value(std::move(disk));
  }
}

Result<Value> read_setting(Scope scope, std::string_view type, std::string_view name,
                           const PropertyInput& input) {
  const bool at_creation =
      ((scope == Scope::group || scope == Scope::resource) && name == group::PersistentState) ||
      (scope == Scope::resource && (name == resource::Group || name == resource::Type));
  if (!at_creation) return parse_property(scope, type, name, input);
  if (name != group::PersistentState) return text_value(input.text);
  Property flag;
  flag.name = name, flag.kind = PropertyType::boolean, flag.max = 1;
  return parse_value(flag, input);
}

}  // namespace holdfast::core
