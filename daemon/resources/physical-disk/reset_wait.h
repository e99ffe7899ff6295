// Reports a pending LUN reset of a starting disk to the administrator, and ends the wait with the start.
#pragma once

#include <atomic>
#include <memory>

#include "iscsi/scsi/reset.h"
#include "sdk/host.h"

namespace holdfast::disk {

// Lives for one start, on the thread of that start.
class ResetWait {
 public:
  explicit ResetWait(sdk::Host host) : host_(host) {}
  ~ResetWait();
  ResetWait(const ResetWait&) = delete;
  ResetWait& operator=(const ResetWait&) = delete;

  // The callback is for any thread, and may outlive this object.
  scsi::KeepWaitingForReset callback() const;
  // Call this regularly while another thread takes the disk.
  void poll();
  // True if the target has left a reset unanswered within the last seconds.
  bool is_pending() const;

 private:
  struct Shared {
    std::atomic<int64_t> pending_at_ns = 0;
    std::atomic<bool> is_over = false;
  };

  sdk::Host host_;
  const std::shared_ptr<Shared> shared_ = std::make_shared<Shared>();
  Instant reported_at_;
};

}  // namespace holdfast::disk
