// Finds settings of the operating system that obstruct the cluster. Only `cluster check` asks.
#pragma once

#include <string>
#include <vector>

#include "base/error.h"
#include "base/ids.h"
#include "model/database/tree.h"
#include "model/state/readiness.h"

namespace holdfast {

// In all checks, `root` is a prefix for /etc, /proc, /sys and the other system paths. It is empty except in
// tests.

// Fails if the kernel module is installed but not loaded, and a setting of the system forbids loading it.
Status check_module_policy(const std::string& root);
// Returns a warning if the module is loaded, but is not installed for the newest kernel, which boot loaders
// choose by default. Otherwise returns an empty string.
std::string next_kernel_warning(const std::string& root);
// Fails if SELinux is enforcing and the file system that is mounted on `mount_point` has no label.
Status check_selinux_label(const std::string& root, const std::string& mount_point);

// Runs all checks, the last for each file system that is online on this node. The warning about the next
// kernel is marked as a note. Blocks for a few seconds if a file system hangs.
std::vector<core::ReadinessProblem> platform_problems(const core::Tree& tree, NodeId self);

}  // namespace holdfast
