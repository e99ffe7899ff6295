// The settings that administrators make, without runtime state such as owners and counters. A configuration
// can be exported, compared, and applied to this or another cluster.
//
// It does not include nodes, because each node joins with its own token.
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
  // The PersistentState of a group or resource applies only when that object is created.
  std::map<std::string, Settings> groups;
  std::map<std::string, Settings> resources;  // with Group, Type and the parameters of the type
};

// Returns only the values that were set, without defaults and empty lists.
Configuration configuration_of(const Tree& tree);
// Omits the PersistentState of each resource that agrees with its group, for a file.
Configuration without_implied_states(Configuration configuration);
// Replaces each Device in `wanted` that `tree` has already resolved with the resolved disk. The name may
// refer to a different disk on the machine that reads `wanted`.
void keep_given_disks(const Tree& tree, Configuration* wanted);

// Like parse_property(), but also accepts the properties that are given when an object is created.
Result<Value> read_setting(Scope scope, std::string_view type, std::string_view name,
                           const PropertyInput& input);

// Returns the commands that turn `from` into `to`, or none if they are equal. Objects are matched by name and
// type. A resource that enters or leaves a parallel group is replaced.
std::vector<api::Command> difference(const Configuration& from, const Configuration& to);
// Returns difference() as one request.
api::Apply changes_between(const Configuration& from, const Configuration& to);
// Returns the configuration that the commands of a difference() lead to. Ignores changes of absent objects.
Configuration with_commands(Configuration configuration,
                            const google::protobuf::RepeatedPtrField<api::Command>& commands);

// Returns one line for display, such as "set group 'web': FailoverThreshold=5".
std::string describe(const api::Command& command);

}  // namespace holdfast::core
