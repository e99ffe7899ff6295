// Runs the takeovers of an NVMe quorum through nvme::HostFence. For the core, a preempt then succeeds only
// after all earlier writes have ended, and a marked key looks like the key of its node. See
// docs/internals/protocols/nvme.md.
#pragma once

#include <string>

#include "core/quorum/lun_op.h"
#include "iscsi/nvme/host_fence.h"

namespace holdfast {

// Passes the commands of other LUNs on unchanged. One object serves all sessions to one device.
class QuorumFence {
 public:
  explicit QuorumFence(nvme::HostFence fence) : fence_(std::move(fence)) {}

  // Call this after each open. Fails while a key holds the quorum that this node was unable to replace. The
  // node then cannot reach the quorum, so the other nodes nominate the node that has set the mark.
  Status admit(scsi::Lun& lun, const scsi::Capabilities& can, Duration limit);
  Status register_key(scsi::Lun& lun, const core::LunOp& op);
  Status register_ignore(scsi::Lun& lun, const core::LunOp& op);
  Status preempt(scsi::Lun& lun, const core::LunOp& op);
  ReservationKey without_mark(ReservationKey key) const;

 private:
  Status block(scsi::Lun& lun, ReservationKey holder, const Error& cause);

  nvme::HostFence fence_;
  std::string host_id_;  // of the session; empty on SCSI
  ReservationKey blocking_key_;
  std::string blocking_reason_;
};

}  // namespace holdfast
