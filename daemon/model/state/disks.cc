#include "model/state/disks.h"

#include <optional>

#include "base/disk_identity.h"
#include "model/properties/fields.h"
#include "model/state/facts.h"
#include "proto/published.h"

namespace holdfast::core {
namespace {

// What people gave; empty of any other type.
std::string device_of(const Tree& tree, const std::string& resource) {
  const std::string path = resource_path(resource);
  return tree.get(path, resource::Type) == physical_disk::type_name
             ? tree.get(path + "/Parameters", physical_disk::Device)
             : "";
}

// The disk that was found by this name; none: nobody looked for it. Empty: it came out of an old database,
// and whatever runs now came by another one.
std::optional<std::string> found_by(const Tree& tree, const std::string& resource, const std::string& name) {
  const auto given = tree.get(resource_path(resource), given_disk);
  if (given.size() != 2 || given[0] != name) return std::nullopt;
  return given[1];
}

// What it runs with, or ran with when its node died.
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
  if (mutant(Mutant::quorum_onto_data_disk)) return {};
  identities.push_back(device);
  for (const auto& name : identities)
    if (const auto resource = other_with_disk(tree, "", name); !name.empty() && !resource.empty())
      return fail(ErrorCode::busy, "the LUN is the data disk of resource '" + resource + "'", 0,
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
        "resource '{}' does not start: its Device {} may be another disk on each node. Say which one it is, "
        "by any name that it has where you are: 'holdfast resource set {} Device=NAME'",
        resource, device, resource);
  if (const auto other = other_with_disk(tree, resource, disk); !other.empty())
    return fmt::format(
        "resource '{}' does not start again: its disk {} is {}, which belongs to resource '{}' as well; "
        "delete one of them",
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
