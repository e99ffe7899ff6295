// Which disk a resource of type physical-disk has. Its property Device holds an identity, or an iscsi:// URL,
// which every node understands. An earlier release kept what people had typed, such as /dev/sdb, and that is
// another disk on another node: such a name is replaced by the identity that the running resource publishes,
// and until then nothing is started by it.
#pragma once

#include <string>
#include <vector>

#include "model/database/tree.h"
#include "model/properties/fields.h"

namespace holdfast::core {

// Returns the identity or URL of the disk. Empty if it is unknown or the resource is not a disk.
std::string disk_of(const Tree& tree, const std::string& resource);
// Another resource that has this disk, or runs with it still; empty: none.
std::string other_with_disk(const Tree& tree, const std::string& resource, const std::string& disk);
// Fails if a resource manages the LUN that has the name `device` or one of `identities`.
Status check_not_a_data_disk(const Tree& tree, const std::string& device,
                             std::vector<std::string> identities);
// Device is a name of one machine, which has not been replaced yet.
bool is_disk_unclear(const Tree& tree, const std::string& resource);
// Returns a warning if an administrator must identify the disk, or an empty string.
std::string disk_question(const Tree& tree, const std::string& resource);

// The name that the administrator gave for the disk, and the identity that it resolved to. A file with the
// same name means this disk on every node. The identity is missing if the name comes from an old database.
constexpr ListField given_disk = resource::GivenDisk;
Value given_disk_value(const std::string& name, const std::string& disk);
// The disk that `name` means for the resource; empty: it was not given by that name.
std::string disk_called(const Tree& tree, const std::string& resource, const std::string& name);

}  // namespace holdfast::core
