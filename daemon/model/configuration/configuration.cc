#include "model/configuration/configuration.h"

#include "model/configuration/past.h"
#include "model/properties/fields.h"
#include "model/relations/parallel.h"
#include "model/state/disks.h"

namespace holdfast::core {
namespace {

void read(const Tree& tree, const std::string& key, Settings* out) {
  for (const auto& [name, value] : tree.key(key).values)
    if (is_configuration(key, name)) (*out)[name] = value;
}

}  // namespace

Configuration configuration_of(const Tree& tree) {
  Configuration out;
  read(tree, "cluster", &out.cluster);
  for (const auto& name : tree.children("types")) read(tree, type_path(name), &out.types[name]);
  for (const auto& name : tree.children("groups"))
    if (!failover::is_instance(tree, name)) read(tree, group_path(name), &out.groups[name]);
  for (const auto& name : tree.children("resources")) {
    if (failover::belongs_to_instance(tree, name)) continue;
    Settings& resource = out.resources[name];
    read(tree, resource_path(name), &resource);
    read(tree, parameters_path(name), &resource);
  }
  return out;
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
  const bool at_creation = (scope == Scope::group && name == group::PersistentState) ||
                           (scope == Scope::resource && (name == resource::Group || name == resource::Type));
  if (!at_creation) return parse_property(scope, type, name, input);
  if (name != group::PersistentState) return text_value(input.text);
  Property flag;
  flag.name = name, flag.kind = PropertyType::boolean, flag.max = 1;
  return parse_value(flag, input);
}

}  // namespace holdfast::core
