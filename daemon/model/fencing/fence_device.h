// Fence devices, as the cluster properties FenceAgents, FenceOptions and FenceSecrets describe them. An item
// with the prefix "NODE:" applies to that node, and overrides an item without a prefix.
#pragma once

#include <map>
#include <string>
#include <string_view>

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
};

// Fails with `not_found` if the node has no agent, and with `invalid_argument` if its settings cannot be
// used.
Result<FenceDevice> fence_device_of(const Tree& tree, NodeId node);

// Validates a new value of a cluster property, and accepts every property that is not about fencing. The
// error never shows a value of FenceOptions or FenceSecrets.
Status check_fence_setting(const Tree& tree, std::string_view name, const Value& value,
                           bool nodes_must_exist);

enum class FenceAction : uint8_t { off, status };

// Starts a run of an agent, and kills the previous run. An `id` of 0 only kills.
struct FenceOrder {
  uint64_t id = 0;
  FenceAction action = FenceAction::status;
  FenceDevice device;
};

enum class Power : uint8_t { unknown, on, off };

struct FenceAgentFinished {
  uint64_t id = 0;
  Power power = Power::unknown;  // as the agent reports it
  std::string failure;           // a predicate such as "exits with status 1", if `power` is unknown
};

}  // namespace holdfast::core
