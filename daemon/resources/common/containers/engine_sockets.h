// Who talks to an engine of containers or virtual machines by its socket, as a program that uses a library
// for it does. What it has the engine start cannot be told from what others start.
#pragma once

#include <sys/types.h>

#include <map>
#include <string>
#include <vector>

#include "base/time/time.h"

namespace holdfast::units {

// Paths of sockets, and the name of the engine for people.
using EngineSockets = std::map<std::string, std::string>;
const EngineSockets& usual_engine_sockets();

// Of these processes, which talks to which engine now. Without unix_diag in the kernel nobody can tell.
// What the kernel told a caller within `age`, of the same engines, will do.
std::map<pid_t, std::string> talk_to_engines(const std::vector<pid_t>& processes,
                                             const EngineSockets& engines = usual_engine_sockets(),
                                             Duration age = {});

}  // namespace holdfast::units
