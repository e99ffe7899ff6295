// The holdfastd process: signals, systemd and the event loop.
#pragma once
#include <string>
#include "config/node_config.h"

namespace holdfast {

// Runs the node until it is asked to stop. A new quorum device is saved in the file `config_path`.
void run_service(NodeConfig config, std::string config_path);

}  // namespace holdfast
