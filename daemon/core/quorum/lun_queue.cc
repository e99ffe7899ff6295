#include "core/quorum/lun_queue.h"

#include "model/lun/layout.h"

#include <utility>

namespace holdfast::core {

void LunQueue::push(std::function<Task<void>()> job, bool urgent) {
  if (urgent)
    jobs_.push_front(std::move(job));
  else
    jobs_.push_back(std::move(job));
  pump();
}

void LunQueue::pump() {
  if (pumping_) return;  // The outer loop runs a job that another job has pushed.
  pumping_ = true;
  while (true) {
    if (running_ && running_->done()) running_.reset();
    if (running_ || jobs_.empty()) break;
    auto job = std::move(jobs_.front());
    jobs_.pop_front();
    running_.emplace(job());
    running_->start();
  }
  pumping_ = false;
}

void LunQueue::wait_for(OpAwait* await, std::coroutine_handle<> handle) {
  await->op.token = next_token_++;
  awaited_ = await;
  issued_at_ = now_;
  waiting_ = handle;
  issue_(std::move(await->op));  // The numbers in it remain valid.
}

void LunQueue::wait_until(Instant when, std::coroutine_handle<> handle) {
  wake_at_ = when;
  waiting_ = handle;
}

void LunQueue::on_result(LunResult result, Instant now) {
  now_ = now;
  if (!awaits(result)) return;
  OpAwait* await = awaited_;
  awaited_ = nullptr;
  if (await->op.kind == LunOp::Kind::open) {
    open = result.ok();
    is_missing = result.code == ErrorCode::not_found;
    if (open) {
      ++session;
      lun_bytes = result.lun_bytes;
      identities = result.identities;
      storage_system = result.storage_system;
      preempt_and_abort = result.preempt_and_abort;
      swallows_reset = result.swallows_reset;
      fencing_problem = result.fencing_problem;
    }
  } else if (result.session_lost() || await->op.kind == LunOp::Kind::close) {
    open = false;
  }
  if (await->op.kind == LunOp::Kind::write && await->op.offset_bytes != disk_heartbeat_offset_bytes)
    used_at = now;
  if (await->op.kind == LunOp::Kind::read &&
      std::exchange(open_count, result.open_count) != result.open_count)
    used_at = now;
  if (const LunOp& op = await->op; op.offset_bytes < head_bytes) {
    if (op.kind == LunOp::Kind::read && result.ok()) reads.add(now - issued_at_);
    if (op.kind == LunOp::Kind::write && (result.ok() || result.code == ErrorCode::timeout))
      writes.add(now - issued_at_);
  }
  if (!result.ok()) last_error = result.message;
  await->result = std::move(result);
  std::exchange(waiting_, nullptr).resume();
  pump();
}

void LunQueue::on_time(Instant now) {
  now_ = now;
  if (now < wake_at_) return;
  wake_at_ = Instant::infinite();
  std::exchange(waiting_, nullptr).resume();
  pump();
}

Task<bool> LunQueue::ensure_open(Duration deadline) {
  if (open) co_return true;
  LunOp op;
  op.kind = LunOp::Kind::open;
  op.device = device_;
  op.deadline = deadline;
  auto result = co_await run(op);
  co_return result.ok();
}

}  // namespace holdfast::core
