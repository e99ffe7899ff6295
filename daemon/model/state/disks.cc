#include "model/state/disks.h"

#include <optional>

#include "base/disk_identity.h"
#include "base/text/shell_word.h"
#include "model/properties/fields.h"
#include "model/state/facts.h"
#include "proto/published.h"

namespace holdfast::core {
namespace {

// Returns Device, or an empty string for other resource types.
std::string device_of(const Tree& tree, const std::string& resource) {
  const std::string path = resource_path(resource);
  return tree.get(path, resource::Type) == physical_disk::type_name
             ? tree.get(path + "/Parameters", physical_disk::Device)
             : "";
}

// Returns the disk that this name resolved to, or nothing if it was never resolved. Empty if the name comes
// from an old database.
std::optional<std::string> found_by(const Tree& tree, const std::string& resource, const std::string& name) {
  const auto given = tree.get(resource_path(resource), given_disk);
  if (given.size() != 2 || given[0] != name) return std::nullopt;
  return given[1];
}

// Returns the disk that the resource uses, or was using when its node failed.
std::string published_disk(const Tree& tree, const std::string& resource) {
  return published_value(tree.get(resource_path(resource), resource::Published), "Identity");
}

}  // namespace

std::string disk_of(const Tree& tree, const std::string& resource) {
  const std::string device = device_of(tree, resource);
  if (device.empty() || is_known_everywhere(device)) return device;
  return found_by(tree, resource, device).value_or(published_disk(tree, resource));
}

std::string other_with_disk(const Tree& tree, const std::string& resource, const std::string& disk) {
  for (const auto& other : tree.children("resources"))
    if (other != resource &&
        (same_disk(device_of(tree, other), disk) || same_disk(published_disk(tree, other), disk) ||
         same_disk(tree.get(resource_path(other), resource::LunIdentity), disk)))
      return other;
  return {};
}

Status check_not_a_data_disk(const Tree& tree, const std::string& device,
                             std::vector<std::string> identities) {
  identities.push_back(device);
  for (const auto& name : identities)
    if (const auto resource = other_with_disk(tree, "", name); !name.empty() && !resource.empty())
      return fail(ErrorCode::busy, fmt::format("the LUN is the data disk of resource '{}'", resource), 0,
                  "Choose an unused LUN for the quorum");
  return {};
}

bool is_disk_unclear(const Tree& tree, const std::string& resource) {
  const std::string device = device_of(tree, resource);
  return !device.empty() && !is_known_everywhere(device);
}

std::string disk_question(const Tree& tree, const std::string& resource) {
  if (!is_disk_unclear(tree, resource)) return {};
  const std::string device = "'" + device_of(tree, resource) + "'", disk = disk_of(tree, resource);
  if (disk.empty())
    return fmt::format(
        "resource '{}' cannot start: Device {} may be a different disk on each node. Set it again with any "
        "local name of the disk: holdfast resource set {} Device=NAME",
        resource, device, shell_word(resource));
  if (const auto other = other_with_disk(tree, resource, disk); !other.empty())
    return fmt::format(
        "resource '{}' cannot start again: its disk {} is {}, which also belongs to resource '{}'. Delete "
        "one of the two resources",
        resource, device, disk, other);
  return {};
}

Value given_disk_value(const std::string& name, const std::string& disk) {
  return list_value({name, disk});
}

std::string disk_called(const Tree& tree, const std::string& resource, const std::string& name) {
  if (auto found = found_by(tree, resource, name)) return *found;
  const bool its_own = is_disk_unclear(tree, resource) && device_of(tree, resource) == name;
  return its_own && disk_question(tree, resource).empty() ? disk_of(tree, resource) : "";
}

}  // namespace holdfast::core
