#include "reset_wait.h"

#include "base/time/clock.h"

namespace holdfast::disk {
namespace {

constexpr Duration report_interval = Duration::seconds(1);
// The callback is silent during an attempt.
constexpr Duration pending_memory = Duration::seconds(5);

}  // namespace

ResetWait::~ResetWait() {
  shared_->is_over = true;
  host_.publish_if_set("Waiting", "");
}

scsi::KeepWaitingForReset ResetWait::callback() const {
  return [shared = shared_](bool is_pending) {
    if (is_pending) shared->pending_at_ns = uptime_now().ns;
    return !shared->is_over;
  };
}

void ResetWait::poll() {
  if (host_.cancelled()) shared_->is_over = true;
  if (!is_pending() || uptime_now() - reported_at_ < report_interval) return;
  reported_at_ = uptime_now();
  host_.publish("Waiting", scsi::pending_reset_text);
  host_.progress(scsi::pending_reset_text);
}

bool ResetWait::is_pending() const {
  const Instant pending_at{shared_->pending_at_ns};
  return !pending_at.is_never() && uptime_now() - pending_at < pending_memory;
}

}  // namespace holdfast::disk
