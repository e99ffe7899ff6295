// Connections of Holdfast's own to a namespace that the kernel has attached.
#pragma once

#include <string>
#include <vector>

#include "iscsi/nvme/host_fence.h"
#include "iscsi/scsi/lun.h"

namespace holdfast::nvme {

// True if a controller of `devices` uses TLS, authentication, or another fabric than TCP.
bool needs_kernel(const std::vector<std::string>& devices, const std::string& sys = "/sys");

// `devices` are the kernel's disks of one namespace. Returns one attachment with this node's host id for each
// connected controller, those that work first. Linux hides the TLS key of a controller that is reconnecting,
// so such a controller is left out. Returns nothing if needs_kernel().
std::vector<scsi::Attachment> tcp_paths(const std::vector<std::string>& devices,
                                        const std::string& sys = "/sys");

// Returns the working paths that native multipath hides behind `device`, if there are several.
std::vector<scsi::Attachment> portals_of(const std::string& device, const std::string& sys = "/sys");

// Returns the address of a TCP portal that portals_of() omits because it is reconnecting, or an empty string.
std::string unconnected_portal(const std::string& device);

// Opens the first path that works, as the given host. An empty `host_id` selects a new host id. `limit`
// applies to each path. Errors: unsupported without paths, and those of scsi::Lun::open().
Result<std::unique_ptr<scsi::Lun>> connect_as(const std::vector<scsi::Attachment>& paths,
                                              const std::string& host_id, Duration limit);

// Like connect_as(), with the present paths of `disk`, which is a name or an identity.
HostFence::Connect connector(std::string disk, Duration limit);

// True if the error of connect_as() is an answer of the target, so that another attempt is useless.
bool is_refusal(const Error& error);

// Returns false without paths, or if the array offers the namespace only to the host ids that it knows.
Result<bool> admits_new_hosts(const std::vector<scsi::Attachment>& paths, Duration limit);

}  // namespace holdfast::nvme
