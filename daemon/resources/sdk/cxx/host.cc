#include "sdk/host.h"

#include <unistd.h>

#include "base/time/clock.h"

namespace holdfast::sdk {
namespace {

constexpr Duration progress_every = Duration::milliseconds(1000);

}  // namespace

Status Host::record(const char* kind, const std::string& key, const std::string& detail) const {
  int error = h_->record(h_, kind, key.c_str(), detail.c_str());
  if (error != 0)
    return fail(ErrorCode::io, fmt::format("Cannot add {} {} to the cleanup record", std::string(kind), key),
                error);
  return {};
}

Status Host::commit(const std::string& value, Duration timeout) const {
  const Instant deadline = uptime_now() + timeout;
  const KeepWaiting keep_waiting = pending("Waiting for an update of the cluster database.");
  while (h_->commit(h_, value.c_str()) == 0) {
    if (!keep_waiting()) return fail(ErrorCode::cancelled, "The start was cancelled by a forced stop");
    if (uptime_now() >= deadline)
      return fail(ErrorCode::timeout,
                  fmt::format("Cannot update the cluster database within {} ms", timeout.ms()), 0,
                  "Check the quorum with: holdfast quorum status");
    sleep_for(Duration::milliseconds(5));
  }
  return {};
}

bool Host::sleep(Duration time) const {
  for (Instant until = uptime_now() + time; uptime_now() < until;) {
    if (cancelled()) return false;
    usleep(5000);
  }
  return !cancelled();
}

KeepWaiting Host::pending(const std::string& text) const {
  return [host = *this, text, next = uptime_now() + progress_every]() mutable {
    if (uptime_now() >= next) {
      host.progress(text);
      next = uptime_now() + progress_every;
    }
    return !host.cancelled();
  };
}

}  // namespace holdfast::sdk
