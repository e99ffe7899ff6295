// Starts the helper processes of LUNs. One spawner is forked on first use, and all helpers are copies of it.
// Forking a large monitor would be slow, and each child would retain its old pages.
#pragma once

#include "base/error.h"
#include "base/io/local_socket.h"

namespace holdfast::scsi {

// Requests a helper that runs `serve_helper` on this socket, without waiting. Its first byte carries its
// pidfd. The helper is a child of this process, dies with it, and inherits no other descriptor.
Status order_helper(int socket);
// Call this if a helper did not start in time. The next request uses a new spawner.
void replace_helper_spawner();
// A helper in uninterruptible sleep exits later, and a later call reaps it.
void kill_helper(const Descriptor& pidfd);

}  // namespace holdfast::scsi
