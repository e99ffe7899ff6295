// Finds processes that use the socket of a container or virtual machine engine. The workloads that they start
// cannot be attributed to them.
#pragma once

#include <sys/types.h>

#include <map>
#include <string>
#include <vector>

#include "base/time/time.h"

namespace holdfast::units {

// Maps each socket path to the name of its engine.
using EngineSockets = std::map<std::string, std::string>;
const EngineSockets& usual_engine_sockets();

// Returns the engine of each connected process. It needs unix_diag in the kernel, and may reuse a result up
// to `age` old.
std::map<pid_t, std::string> talk_to_engines(const std::vector<pid_t>& processes,
                                             const EngineSockets& engines = usual_engine_sockets(),
                                             Duration age = {});

}  // namespace holdfast::units
