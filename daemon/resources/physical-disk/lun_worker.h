// A thread that owns the Luns of a disk, one for each path. A command that hangs in the kernel hangs this
// thread and nobody else: the caller goes on after its limit, and the next call gets a new worker.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/threads/thread_pool.h"
#include "iscsi/scsi/lun.h"

namespace holdfast::disk {

using Luns = std::vector<std::unique_ptr<scsi::Lun>>;

class LunWorker {
 public:
  // `attachments`: one for each path.
  explicit LunWorker(const std::vector<scsi::Attachment>& attachments);
  ~LunWorker();
  // Runs `work` on the worker's thread; timeout when it takes longer than `limit` (it MAY have happened).
  // Calls `meanwhile` on the caller's thread about every 100 ms.
  Status run(std::function<Status(Luns&)> work, Duration limit, const std::function<void()>& meanwhile = {});
  bool stuck() const { return stuck_; }

 private:
  const std::shared_ptr<Luns> luns_ = std::make_shared<Luns>();  // used on the lane, and ended there
  WorkerThread lane_{"lun"};
  bool stuck_ = false;
};

}  // namespace holdfast::disk
