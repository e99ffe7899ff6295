// Starts a resource monitor, or its sweep.
#pragma once

#include <sys/types.h>

#include <string>
#include <vector>

#include "base/error.h"

namespace holdfast {

// `socket` becomes descriptor 3, `gates` 4; -1 = none.
Result<pid_t> spawn_monitor(std::vector<std::string> args, int socket, int gates);

}  // namespace holdfast
