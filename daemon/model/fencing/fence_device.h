// Fence devices, as the cluster properties FenceAgents, FenceOptions and FenceSecrets describe them. An item
// with the prefix "NODE:" applies to that node, and overrides an item without a prefix.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/error.h"
#include "base/ids.h"
#include "base/time/time.h"
#include "model/database/tree.h"

namespace holdfast::core {

struct FenceDevice {
  std::string node;   // the node whose power the device switches
  std::string agent;  // a program name such as fence_ipmilan, or an absolute path
  std::map<std::string, std::string> options, secrets;
  Duration timeout;  // of one run of the agent
  bool operator==(const FenceDevice&) const = default;
};

// False for the standard agents that only block a disk or a switch port, or only observe a node.
bool switches_power(const std::string& agent);
// True for the standard agents that report a suspended virtual machine as off, and leave it suspended.
bool takes_suspended_for_off(const std::string& agent);
// True for an option with which an agent can report "off" for a running machine.
bool fakes_power_off(std::string option);

// Fails with `not_found` if the node has no agent, and with `invalid_argument` if its settings cannot be
// used.
Result<FenceDevice> fence_device_of(const Tree& tree, NodeId node);

// Returns the settings that select the machine. They include no credential.
std::vector<std::string> fence_wiring(const FenceDevice& device);
// An address or plug can also be in FenceSecrets. All users can read the wiring, so it omits such items.
bool changes_secret_wiring(const Tree& before, const Tree& after, const std::string& node);
bool changes_wiring(const Tree& before, const Tree& after, const std::string& node);
bool needs_fence_trust(const Tree& tree);
// Like fence_device_of(), but fails with `permission` unless the device is trusted.
Result<FenceDevice> trusted_fence_device(const Tree& tree, NodeId node);

// Validates a value of a cluster property, and accepts every property that is not about fencing. Without
// `is_new`, it accepts all values that a release has accepted. The error never shows a value of FenceOptions
// or FenceSecrets.
Status check_fence_setting(const Tree& tree, std::string_view name, const Value& value, bool is_new);
// Returns the names of the credentials that an earlier release has accepted in FenceOptions.
std::vector<std::string> exposed_fence_credentials(const Tree& tree);

// Returns the items of a fence setting without those for `node`.
std::vector<std::string> fence_items_without(const Tree& tree, const ListField& field,
                                             const std::string& node);
// Returns FenceAgents with an item for each present node in place of the item for all nodes.
std::vector<std::string> fence_agents_by_node(const Tree& tree);

enum class FenceAction : uint8_t { off, status };

// Starts a run of an agent, and kills the previous run with the same `is_test`. An `id` of 0 only kills.
struct FenceOrder {
  uint64_t id = 0;
  FenceAction action = FenceAction::status;
  FenceDevice device;
  bool is_test = false;
};

enum class Power : uint8_t { unknown, on, off };

struct FenceAgentFinished {
  uint64_t id = 0;
  Power power = Power::unknown;  // as the agent reports it
  std::string failure;           // a predicate such as "exits with status 1", if `power` is unknown
  bool is_test = false;
};

}  // namespace holdfast::core
