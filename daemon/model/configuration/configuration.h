// Configuration: what administrators decide, without what the cluster keeps about itself (states, owners,
// counters). It can be written to a file and applied again, here or on another cluster, and two of them can
// be compared.
//
// Nodes are not part of it: they join with a token each.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/error.h"
#include "model/database/tree.h"
#include "model/properties/property.h"
#include "proto/api.pb.h"

namespace holdfast::core {

using Settings = std::map<std::string, Value, std::less<>>;

struct Configuration {
  Settings cluster;
  std::map<std::string, Settings> types;
  std::map<std::string, Settings> groups;     // PersistentState counts when the group is created
  std::map<std::string, Settings> resources;  // with Group, Type and the parameters of the type
};

// Returns only the values that were set, without defaults.
Configuration configuration_of(const Tree& tree);
// A resource of `wanted` whose disk has the name by which `tree` knows that it was given gets that disk,
// whatever has this name on the machine where `wanted` is read.
void keep_given_disks(const Tree& tree, Configuration* wanted);

// A value as a person wrote it. Errors: those of parse_property(), and S for what only a command may set.
Result<Value> read_setting(Scope scope, std::string_view type, std::string_view name,
                           const PropertyInput& input);

// Commands that lead from one to the other, in an order in which each is legal: nothing is deleted that
// something needs, nothing is needed that does not exist yet. Empty: they are the same.
std::vector<api::Command> difference(const Configuration& from, const Configuration& to);

// For people, one line a command: "set group 'web': FailoverThreshold=5".
std::string describe(const api::Command& command);

}  // namespace holdfast::core
