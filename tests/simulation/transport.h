// The product's way to a simulated disk: its commands wait on a fibre of the process that sends them.
#pragma once

#include <memory>
#include <string>

#include "iscsi/scsi/transport.h"
#include "simulation/process.h"
#include "simulation/target.h"

namespace holdfast::sim {

// `signature`: of what it writes, for the checkers. `kernel_disk`: the session is the kernel's, and stays
// when the transport is closed.
std::unique_ptr<scsi::Transport> make_transport(Process& process, std::shared_ptr<Session> session,
                                                std::string signature, bool kernel_disk);

}  // namespace holdfast::sim
