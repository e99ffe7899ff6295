// LunExecutor: the core's orders to the quorum LUN as calls of the LUN. It blocks as long as those do,
// repeats nothing and reconnects never by itself.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "core/quorum/lun_op.h"
#include "iscsi/scsi/lun.h"
#include "service/quorum_disk/shared_host_guard.h"

namespace holdfast {

class LunExecutor {
 public:
  // Asked when a session to another device is ordered.
  using Find = std::function<Result<std::unique_ptr<scsi::Lun>>(const std::string& device)>;
  // `lun` may be null until then.
  LunExecutor(std::unique_ptr<scsi::Lun> lun, Find find) : lun_(std::move(lun)), find_(std::move(find)) {}

  core::LunResult run(const core::LunOp& op);
  void close() {
    if (lun_) lun_->close();
  }

 private:
  std::unique_ptr<scsi::Lun> lun_;  // of `device_`; empty: the one that it was made with
  std::string device_;
  const Find find_;
  SharedHostGuard guard_;  // of `lun_`
  Instant read_only_until_;
};

}  // namespace holdfast
