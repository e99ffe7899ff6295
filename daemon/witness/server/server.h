// The sockets and threads of holdfast-witness.
#pragma once

#include <cstdint>
#include <string>

#include "base/error.h"

namespace holdfast::witness {

// Serves `directory` on other threads until the process exits. The process can be killed at any time.
Status start_server(const std::string& directory, uint16_t port);

}  // namespace holdfast::witness
