// What the kernel says for a node when it panics or restarts (service/host/panic_notification.h).
#pragma once

#include <string>

namespace holdfast {

// A member's heartbeat as its last one; empty: `heartbeat` is not a member's. `resources_ended`: from that
// moment on the node neither writes nor answers for an address, so nobody waits for its lease.
std::string last_words(const std::string& heartbeat, bool resources_ended);

}  // namespace holdfast
