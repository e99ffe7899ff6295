// An eviction records the owner lists that named the node (`WasIn`), for a later node with the same name.
// Each entry has the form "POSITION PROPERTY KEY".
#pragma once

#include <map>
#include <string>

#include "model/database/tree.h"

namespace holdfast::core {

// Returns the key of the newest eviction for each node name.
std::map<std::string, std::string> last_evictions(const Tree& tree);

// Removes the entries of the objects that `transaction` deletes. New objects with their names must not get them.
void forget_places_of_deleted(const Tree& tree, Transaction* transaction);

}  // namespace holdfast::core
