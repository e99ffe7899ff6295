// QuorumDisk: executes the core's LunOps on the quorum LUN, one after the other, on a thread of its own (a
// LUN that hangs must never hold the core). See LunExecutor.
#pragma once

#include <functional>
#include <memory>

#include "base/threads/thread_pool.h"
#include "config/node_config.h"
#include "iscsi/scsi/lun.h"
#include "iscsi/scsi/paths_lun.h"
#include "service/quorum_disk/lun_executor.h"

namespace holdfast {

class QuorumDisk {
 public:
  // Both functions are called from the disk's thread.
  QuorumDisk(std::unique_ptr<scsi::Lun> lun, std::function<void(core::LunResult)> completed,
             LunExecutor::Find find = {}, LunExecutor::MakeFence make_fence = {},
             std::shared_ptr<PendingWrites> pending = std::make_shared<PendingWrites>());
  // Waits for a running command for at most 4 s; a thread stuck in the kernel is then left behind.
  ~QuorumDisk();
  QuorumDisk(const QuorumDisk&) = delete;
  QuorumDisk& operator=(const QuorumDisk&) = delete;

  void execute(core::LunOp op);
  // Stops reporting, and starts the timeout of the destructor. Never blocks.
  void begin_close();

 private:
  struct State;
  std::shared_ptr<State> state_;
  Instant close_by_;
  WorkerThread thread_{"quorum-disk"};
};

}  // namespace holdfast
