// The product's NVMe backend on a simulated namespace.
#pragma once

#include <memory>
#include <string>

#include "iscsi/nvme/host_fence.h"
#include "iscsi/scsi/lun.h"
#include "simulation/process.h"
#include "simulation/target.h"

namespace holdfast::sim {

// Uses the kernel's connection on `path`. `signature` marks the writes, for the checkers.
std::unique_ptr<scsi::Lun> make_kernel_nvme_lun(Process& process, Target& target, uint32_t path,
                                                std::string signature);

// Uses a connection of its own. An empty `host_id` selects a new one.
std::unique_ptr<scsi::Lun> make_tcp_nvme_lun(Process& process, Target& target, uint32_t path,
                                             const std::string& host_id, std::string signature);

// Returns the product's fence for `disk`, with its records on the machine of `process`.
nvme::HostFence make_host_fence(Process& process, Target& target, const std::string& disk, uint32_t paths);

}  // namespace holdfast::sim
