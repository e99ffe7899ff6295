// The product's NVMe backend on a simulated namespace.
#pragma once

#include <memory>
#include <string>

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

}  // namespace holdfast::sim
