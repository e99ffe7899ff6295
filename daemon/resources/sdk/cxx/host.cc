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

bool Host::sleep(Duration time) const {
  for (Instant until = boottime_now() + time; boottime_now() < until;) {
    if (cancelled()) return false;
    usleep(5000);
  }
  return !cancelled();
}

KeepWaiting Host::pending(const std::string& text) const {
  return [host = *this, text, next = boottime_now() + progress_every]() mutable {
    if (boottime_now() >= next) {
      host.progress(text);
      next = boottime_now() + progress_every;
    }
    return !host.cancelled();
  };
}

}  // namespace holdfast::sdk
