#include "service/quorum_disk/quorum_disk.h"
#include <mutex>
#include <utility>
#include "base/threads/priority.h"
#include "base/time/clock.h"
#include "journal/journal.h"

namespace holdfast {

struct QuorumDisk::State {
  LunExecutor executor;                            // only the thread uses it
  std::function<void(core::LunResult)> completed;  // empty after the destructor has begun
  std::mutex mutex;                                // guards `completed`
};

QuorumDisk::QuorumDisk(std::unique_ptr<scsi::Lun> lun, std::function<void(core::LunResult)> completed,
                       LunExecutor::Find find, LunExecutor::MakeFence make_fence,
                       std::shared_ptr<PendingWrites> pending)
    : state_(new State{{std::move(lun), std::move(find), std::move(make_fence), std::move(pending)},
                       std::move(completed)}) {
  inherit_priority(state_->mutex);
}

QuorumDisk::~QuorumDisk() {
  if (close_by_.is_never()) begin_close();
  thread_.drain(close_by_ - uptime_now());
}

void QuorumDisk::begin_close() {
  std::unique_lock lock(state_->mutex);
  state_->completed = nullptr;
  lock.unlock();
  thread_.post([state = state_] { state->executor.close(); });
  close_by_ = uptime_now() + Duration::seconds(4);
}

void QuorumDisk::execute(core::LunOp op) {
  thread_.post([state = state_, op = std::move(op)] {
    if (const std::lock_guard lock(state->mutex); !state->completed) return;
    bool is_logged = false;
    auto result = state->executor.run(op, [&](bool is_pending) {
      if (is_pending && !std::exchange(is_logged, true))
        log(Priority::warning, fmt::format("Waiting for the quorum LUN. {}", scsi::pending_reset_text));
      const std::lock_guard lock(state->mutex);
      return state->completed != nullptr;
    });
    if (op.kind == core::LunOp::Kind::reserve && result.ok() && state->executor.abort_replaces_reset())
      log(Priority::warning,
          "The quorum LUN had no reservation, and its emulated adapter does not pass a LUN reset to the "
          "target. "
          "If the last owner had a pending write, run: holdfast quorum verify");
    if (const std::lock_guard lock(state->mutex); state->completed) state->completed(std::move(result));
  });
}

}  // namespace holdfast
