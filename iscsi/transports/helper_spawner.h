// Where the helper processes of LUNs come from. One process is forked, when the first helper is needed, and
// all helpers are copies of that one: a fork of a monitor takes the longer the more resources it has, and
// the child keeps a copy of each page that the monitor writes afterwards.
#pragma once

#include "base/error.h"
#include "base/io/local_socket.h"

namespace holdfast::scsi {

// Asks for a helper that runs `serve_helper` on this socket, and waits for nothing. Its first byte there
// comes with its pidfd. It is a child of this process, dies with it, and has no other descriptor of it.
Status order_helper(int socket);
// A helper has not come in time: the next one is ordered from a new process.
void replace_helper_spawner();
// One in D state ends when the kernel lets it, and is reaped with a later one.
void kill_helper(const Descriptor& pidfd);

}  // namespace holdfast::scsi
