#include "service/quorum_disk/quorum_disk.h"

#include <pthread.h>
#include <sched.h>

#include <chrono>
#include <condition_variable>
#include <deque>
#include <mutex>
#include <thread>

#include "base/disk_identity.h"
#include "base/threads/priority.h"
#include "iscsi/block/disk.h"
#include "iscsi/block/disk_name.h"
#include "iscsi/transports/helper_process.h"
#include "storage/quorum/local_lun.h"

namespace holdfast {

struct QuorumDisk::State {
  State(std::unique_ptr<scsi::Lun> lun, LunExecutor::Find find, std::function<void(core::LunResult)> tell)
      : executor(std::move(lun), std::move(find)), completed(std::move(tell)) {}

  LunExecutor executor;  // the thread's
  const std::function<void(core::LunResult)> completed;
  std::mutex mutex;
  std::condition_variable changed;
  std::deque<core::LunOp> queue;
  bool stopping = false, stopped = false;
};

QuorumDisk::QuorumDisk(std::unique_ptr<scsi::Lun> lun, std::function<void(core::LunResult)> completed,
                       LunExecutor::Find find)
    : state_(std::make_shared<State>(std::move(lun), std::move(find), std::move(completed))) {
  inherit_priority(state_->mutex);
  std::thread([state = state_] {
    pthread_setname_np(pthread_self(), "quorum-disk");
    while (true) {
      core::LunOp op;
      {
        std::unique_lock lock(state->mutex);
        state->changed.wait(lock, [&] { return state->stopping || !state->queue.empty(); });
        if (state->stopping) break;
        op = std::move(state->queue.front());
        state->queue.pop_front();
      }
      auto result = state->executor.run(op);
      std::lock_guard lock(state->mutex);
      if (!state->stopping) state->completed(std::move(result));
    }
    state->executor.close();
    std::lock_guard lock(state->mutex);
    state->stopped = true;
    state->changed.notify_all();
  }).detach();
}

QuorumDisk::~QuorumDisk() {
  std::unique_lock lock(state_->mutex);
  state_->stopping = true;
  state_->changed.notify_all();
  state_->changed.wait_for(lock, std::chrono::seconds(4), [&] { return state_->stopped; });
}

void QuorumDisk::execute(core::LunOp op) {
  std::lock_guard lock(state_->mutex);
  state_->queue.push_back(std::move(op));
  state_->changed.notify_all();
}

}  // namespace holdfast
