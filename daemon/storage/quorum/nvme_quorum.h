// Tests an NVMe target before a quorum is placed on it.
#pragma once

#include <string>

#include "iscsi/nvme/host_fence.h"
#include "iscsi/scsi/lun.h"

namespace holdfast {

// Does nothing for other devices. The caller must have verified that no host uses the device. Its content
// does not change. A reserved device may be left reserved by an idle key with `tag`.
Status check_nvme_quorum(const std::string& device, uint16_t tag);

// Opens `lun` again with the timeout of holdfastd. Does nothing for other devices.
Status check_nvme_open_time(scsi::Lun& lun, const std::string& device);

// Takes the reservation of `lun` through `fence`, waits for the writes of its holder, and leaves `idle_key`.
// Does nothing for other devices. `level` is the functional level of the cluster. Errors: unsupported if only
// an administrator can confirm that the writes have ended.
Status end_nvme_writes(scsi::Lun& lun, const std::string& device, nvme::HostFence& fence,
                       ReservationKey idle_key, uint64_t level);

// Runs `write`, which writes a quorum with `epoch`. An idle key promises that no write is in flight, so on
// NVMe another key replaces `idle_key` until `write` has succeeded.
Status write_under_own_key(scsi::Lun& lun, ReservationKey idle_key, uint64_t epoch,
                           const std::function<Status()>& write);

// Returns the address of a portal that no test can reach now, or an empty string.
std::string unconnected_nvme_portal(const std::string& device);

// For the next quorum of a running cluster: compares the portals, and runs check_nvme_quorum() on a blank
// device that is unreserved or has an idle key. The quorum owner decides about any other device.
Status check_new_nvme_quorum(const std::string& device, uint16_t tag);

}  // namespace holdfast
