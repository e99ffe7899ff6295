// Runs the standard fence agents. All functions block.
#pragma once

#include <string>
#include <vector>

#include "base/process/process.h"
#include "model/fencing/fence_device.h"
#include "proto/api.pb.h"

namespace holdfast {

struct FenceAgentOutcome {
  core::Power power = core::Power::unknown;
  std::string failure;  // a predicate such as "exits with status 1", if `power` is unknown
  std::string output;   // one line, without the secrets
};

// Passes all parameters on standard input. Kills the agent after the timeout of the device, or when
// `keep_waiting` returns false.
FenceAgentOutcome run_fence_agent(const core::FenceDevice& device, core::FenceAction action,
                                  const KeepWaiting& keep_waiting = {});

// Asks the fence devices of `nodes` for the power state, in parallel. Switches nothing. Skips nodes without a
// fence agent.
std::vector<api::FenceDeviceTest> test_fence_devices(const core::Tree& tree, NodeSet nodes, Duration limit);

}  // namespace holdfast
