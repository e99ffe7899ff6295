// The queue of work for the quorum LUN. Jobs are coroutines that run one at a time, and await each command,
// so command sequences never interleave.
#pragma once

#include <coroutine>
#include <deque>
#include <functional>

#include "core/quorum/lun_op.h"
#include "core/quorum/task.h"
#include "model/lun/latency.h"

namespace holdfast::core {

class LunQueue {
 public:
  // `issue` hands an order to the output of the current step. Tokens are counted from `first_token` on.
  explicit LunQueue(std::function<void(LunOp)> issue, uint64_t first_token = 1)
      : issue_(std::move(issue)), next_token_(first_token) {}

  // `urgent` jobs go before the waiting ones (never before the running one).
  void push(std::function<Task<void>()> job, bool urgent = false);
  bool idle() const { return !running_ && jobs_.empty(); }

  bool awaits(const LunResult& result) const { return awaited_ && awaited_->op.token == result.token; }
  void on_result(LunResult result, Instant now);
  void on_time(Instant now);
  Instant next_deadline() const { return wake_at_; }
  void set_now(Instant now) { now_ = now; }
  Instant now() const { return now_; }

  // Awaiting this yields the result of the command. A stale result is dropped.
  struct OpAwait {
    LunQueue& lane;
    LunOp op;
    LunResult result;
    bool await_ready() const noexcept { return false; }
    void await_suspend(std::coroutine_handle<> handle) { lane.wait_for(this, handle); }
    LunResult await_resume() { return std::move(result); }
  };
  OpAwait run(LunOp op) { return OpAwait{*this, std::move(op), {}}; }

  // Awaiting this pauses the job.
  struct SleepAwait {
    LunQueue& lane;
    Duration duration;
    bool await_ready() const noexcept { return duration.ns <= 0; }
    void await_suspend(std::coroutine_handle<> handle) { lane.wait_until(lane.now_ + duration, handle); }
    void await_resume() const noexcept {}
  };
  SleepAwait sleep(Duration duration) { return {*this, duration}; }

  // Session state that jobs share. `session` counts successful opens.
  bool open = false;
  bool is_missing = false;  // the last open found no such device
  uint64_t session = 0;
  uint64_t lun_bytes = 0;
  std::vector<std::string> storage_system;
  std::vector<std::string> identities;
  bool preempt_and_abort = false;
  bool swallows_reset = false;  // with `preempt_and_abort`, each reset then fails as unsupported
  std::optional<Error> fencing_problem;
  std::string last_error;
  uint64_t open_count = 0;  // as last read
  Instant used_at;  // of the last write other than a disk heartbeat, or of the last change of `open_count`
  LatencyMeter reads, writes;  // of the superblocks and the disk heartbeat

  // Opens the session when it is not open. False: unreachable (last_error says why).
  Task<bool> ensure_open(Duration deadline);

  // Selects the device of the next session. Call it only from a job.
  void turn_to(std::string device) {
    device_ = std::move(device);
    open = false;
    reads = writes = {};
  }
  const std::string& device() const { return device_; }  // empty: as configured

 private:
  void wait_for(OpAwait* await, std::coroutine_handle<> handle);
  void wait_until(Instant when, std::coroutine_handle<> handle);
  void pump();

  std::function<void(LunOp)> issue_;
  std::deque<std::function<Task<void>()>> jobs_;
  std::optional<Task<void>> running_;
  OpAwait* awaited_ = nullptr;
  std::coroutine_handle<> waiting_;
  Instant wake_at_ = Instant::infinite();
  Instant now_, issued_at_;
  uint64_t next_token_;
  std::string device_;
  bool pumping_ = false;
};

}  // namespace holdfast::core
