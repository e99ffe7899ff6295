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

// Its identity or URL, as far as the database knows; empty: nobody knows, or it is no disk.
std::string disk_of(const Tree& tree, const std::string& resource);
// Another resource that has this disk, or runs with it still; empty: none.
std::string other_with_disk(const Tree& tree, const std::string& resource, const std::string& disk);
// Fails if a resource manages the LUN that has the name `device` or one of `identities`.
Status check_not_a_data_disk(const Tree& tree, const std::string& device,
                             std::vector<std::string> identities);
// Device is a name of one machine, which has not been replaced yet.
bool is_disk_unclear(const Tree& tree, const std::string& resource);
// What only an administrator can say about it, with the command; empty: nothing.
std::string disk_question(const Tree& tree, const std::string& resource);

// By which name people gave a resource its disk, and which disk that was: a file that says the same name
// still means this disk, wherever it is applied. No disk: the name came out of an old database, and nobody
// knows. A value of the resource's key.
constexpr ListField given_disk = resource::GivenDisk;
Value given_disk_value(const std::string& name, const std::string& disk);
// The disk that `name` means for the resource; empty: it was not given by that name.
std::string disk_called(const Tree& tree, const std::string& resource, const std::string& name);

}  // namespace holdfast::core
