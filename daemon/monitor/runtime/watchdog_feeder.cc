#include "monitor/runtime/watchdog_feeder.h"

#include <algorithm>
#include <utility>

namespace holdfast::monitor {

WatchdogFeeder::WatchdogFeeder(const WatchdogSettings& settings) : settings_(settings) {
  if (settings_.device == nullptr) return;
  promised_ = settings_.device->load_promise();
  // The other nodes wait for the promised timeout, even if holdfast.toml now has a longer timeout.
  if (promised_.ns > 0) settings_.timeout = std::min(settings_.timeout, promised_);
}

bool WatchdogFeeder::may_touch_device(bool has_lease) const {
  return settings_.device != nullptr && !settings_.is_deferred && (has_lease || promised_.ns == 0);
}

void WatchdogFeeder::tick(bool has_lease, Instant now) {
  if (!may_touch_device(has_lease)) return;
  if (!std::exchange(has_tried_to_arm_, true)) armed_ = settings_.device->arm(settings_.timeout);
  if (!armed_ || now < feed_at_) return;
  feed_at_ = now + std::min(armed_->timeout, settings_.timeout) / 5;
  settings_.device->feed();
}

Instant WatchdogFeeder::next_deadline(bool has_lease) const {
  return armed_ && may_touch_device(has_lease) ? feed_at_ : Instant::infinite();
}

std::optional<WatchdogReport> WatchdogFeeder::obey(const ResetRequest& request, Status* error) {
  if (!has_tried_to_arm_ || request.number() == 0) return std::nullopt;
  Duration timeout = armed_ && armed_->survives_monitor ? armed_->timeout : Duration();
  const Duration wanted = request.is_required() ? timeout : Duration();
  // A monitor that cannot arm the device keeps the promise of its predecessor.
  if (wanted.ns != promised_.ns && (wanted.ns > 0 || !request.is_required())) {
    *error = settings_.device->store_promise(wanted);
    if (*error)
      promised_ = wanted;
    else if (request.is_required())
      timeout = {};
  }
  const std::pair answer(request.number(), static_cast<uint32_t>(timeout.ms() / 1000));
  if (std::exchange(reported_, answer) == answer) return std::nullopt;
  WatchdogReport report;
  report.set_request(answer.first);
  report.set_timeout_s(answer.second);
  return report;
}

void WatchdogFeeder::disarm_unless_promised() {
  if (!armed_ || promised_.ns > 0) return;
  settings_.device->disarm();
  armed_.reset();
}

}  // namespace holdfast::monitor
