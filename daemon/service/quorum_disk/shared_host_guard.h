// Protects a quorum on the kernel's NVMe device. All its connections, past and present, have one host id, so
// this node cannot end its own earlier writes. See docs/internals/protocols/nvme.md.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "iscsi/scsi/lun.h"

namespace holdfast {

// Records for each device whether a write of this process may be in flight. During `quorum replace`, two
// threads use the new device one after the other. Thread-safe.
class PendingWrites {
 public:
  using Flag = std::shared_ptr<std::atomic<bool>>;
  // A new flag is set, because an earlier process may have written.
  Flag of(const std::string& device);

 private:
  std::mutex mutex_;
  std::map<std::string, Flag> flags_;
};

// Has no effect on other LUNs. One object serves all sessions to one device.
class SharedHostGuard {
 public:
  explicit SharedHostGuard(PendingWrites::Flag may_have_writes)
      : may_have_writes_(std::move(may_have_writes)) {}

  // Call this after each open. Fails while this host has the reservation, and one of its writes may be in
  // flight. The node then cannot reach the quorum, until another node has preempted it.
  Status admit(scsi::Lun& lun, const scsi::Capabilities& can, Duration limit);
  // Like scsi::Lun::write(). The kernel reconnects silently, so the reservation is checked first.
  Status write(scsi::Lun& lun, uint64_t offset_bytes, const std::string& data, Duration limit);

 private:
  Result<ReservationKey> key_if_holder(scsi::Lun& lun, Duration limit) const;
  Status check_reservation(scsi::Lun& lun, Duration limit);

  std::string host_id_;      // empty if no protection is needed
  ReservationKey own_key_;   // with which this host was last seen as the holder
  uint32_t generation_ = 0;  // of the reservation, before the last write of this session
  PendingWrites::Flag may_have_writes_;
};

}  // namespace holdfast
