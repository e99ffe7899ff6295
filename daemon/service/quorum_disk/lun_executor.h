// Executes the core's orders to the quorum LUN. It blocks as long as the calls of the LUN do, repeats only a
// pending reset, and never reconnects by itself.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "core/quorum/lun_op.h"
#include "iscsi/scsi/reset.h"
#include "service/quorum_disk/quorum_fence.h"
#include "service/quorum_disk/shared_host_guard.h"

namespace holdfast {

class LunExecutor {
 public:
  // Asked when a session to another device is ordered.
  using Find = std::function<Result<std::unique_ptr<scsi::Lun>>(const std::string& device)>;
  // Returns the fence for a device. An empty device is the one of the first `lun`.
  using MakeFence = std::function<nvme::HostFence(const std::string& device)>;
  // `lun` may be null until then. Without `make_fence`, an NVMe quorum has no second host id and no records.
  LunExecutor(std::unique_ptr<scsi::Lun> lun, Find find, MakeFence make_fence = {},
              std::shared_ptr<PendingWrites> pending = std::make_shared<PendingWrites>())
      : lun_(std::move(lun)),
        find_(std::move(find)),
        make_fence_(std::move(make_fence)),
        pending_(std::move(pending)),
        fence_(new_fence()),
        guard_(pending_->of(device_)) {}

  core::LunResult run(const core::LunOp& op, const scsi::KeepWaitingForReset& keep_waiting = {});
  // True if the adapter swallows the reset, and the target has a usable PREEMPT AND ABORT.
  bool abort_replaces_reset() const { return abort_replaces_reset_; }
  void close() {
    if (lun_) lun_->close();
  }

 private:
  QuorumFence new_fence() const {
    return QuorumFence(make_fence_ ? make_fence_(device_) : nvme::HostFence());
  }
  Status check_not_erased(const std::string& start);
  core::LunResult execute(const core::LunOp& op, const scsi::KeepWaitingForReset& keep_waiting);

  std::unique_ptr<scsi::Lun> lun_;  // of `device_`; empty: the one that it was made with
  std::string device_;
  const Find find_;
  const MakeFence make_fence_;
  const std::shared_ptr<PendingWrites> pending_;
  QuorumFence fence_;      // of `lun_`
  SharedHostGuard guard_;  // of `lun_`
  bool is_linux_target_ = false, abort_replaces_reset_ = false;
  bool has_read_data_ = false;  // at the start of the device, in this session
  Instant read_only_until_;
};

}  // namespace holdfast
