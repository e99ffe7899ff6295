// Finds the host adapters that are known to swallow a LUN reset. See
// docs/internals/protocols/reservations.md, "A reset that does not arrive".
#pragma once

#include <string>
#include <vector>

#include "iscsi/scsi/lun.h"

namespace holdfast::scsi {

// `path` is a kernel disk or an iscsi:// URL. Sends no command. `sys` is /sys, or a copy in tests.
ResetRoute reset_route_of(const std::string& path, const std::string& sys = "/sys");

// Fails with `unsupported` if any of the `paths` of a disk swallows the reset, because a takeover can use any
// path. Call it for a target without a usable PREEMPT AND ABORT. Sends no command.
Status check_reset_routes(const std::vector<std::string>& paths);

// Like check_reset_routes(), but accepts a target with a usable PREEMPT AND ABORT. Without `may_send`, it
// sends no command, and recognizes only a Linux target. A disk that does not answer passes.
Status check_can_stop_writes(const std::vector<std::string>& paths, bool may_send);

}  // namespace holdfast::scsi
