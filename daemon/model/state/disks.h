// Determines the disk of a physical-disk resource. Device contains an identity or an iscsi:// URL, which is
// valid on every node. An earlier release stored local names such as /dev/sdb. The cluster replaces such a
// name with the identity that the running resource publishes, and does not start the resource until then.
#pragma once

#include <string>
#include <vector>

#include "model/database/tree.h"
#include "model/properties/fields.h"

namespace holdfast::core {

// Returns the identity or URL of the disk. Empty if it is unknown or the resource is not a disk.
std::string disk_of(const Tree& tree, const std::string& resource);
// Returns another resource that is configured with this disk or still uses it, or an empty string.
std::string other_with_disk(const Tree& tree, const std::string& resource, const std::string& disk);
// Fails if a resource manages the LUN that has the name `device` or one of `identities`.
Status check_not_a_data_disk(const Tree& tree, const std::string& device,
                             std::vector<std::string> identities);
// True if Device is still a local name.
bool is_disk_unclear(const Tree& tree, const std::string& resource);
// Returns a warning if an administrator must identify the disk, or an empty string.
std::string disk_question(const Tree& tree, const std::string& resource);

// The name that the administrator gave for the disk, and the identity that it resolved to. A file with the
// same name means this disk on every node. The identity is missing if the name comes from an old database.
constexpr ListField given_disk = resource::GivenDisk;
Value given_disk_value(const std::string& name, const std::string& disk);
// Returns the disk that `name` was resolved to for this resource, or an empty string.
std::string disk_called(const Tree& tree, const std::string& resource, const std::string& name);

}  // namespace holdfast::core
