// Finds the addresses for connections of Holdfast's own to a namespace that the kernel has attached.
#pragma once

#include <string>
#include <vector>

#include "iscsi/scsi/lun.h"

namespace holdfast::nvme {

// `devices` are the kernel's disks of one namespace. Returns one attachment for each controller, those that
// work first. Returns nothing unless all controllers use TCP, without TLS or authentication.
std::vector<scsi::Attachment> tcp_paths(const std::vector<std::string>& devices,
                                        const std::string& sys = "/sys");

// Opens the first path that works, as the given host. An empty `host_id` selects a new host id. `limit`
// applies to each path. Errors: unsupported without paths, and those of scsi::Lun::open().
Result<std::unique_ptr<scsi::Lun>> connect_as(const std::vector<scsi::Attachment>& paths,
                                              const std::string& host_id, Duration limit);

}  // namespace holdfast::nvme
