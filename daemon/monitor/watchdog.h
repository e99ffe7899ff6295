// Watchdog: the last resort of a node whose resources can neither be watched nor ended. It resets the machine
// when nobody has petted it for its timeout. Linux watchdog API (Documentation/watchdog/watchdog-api.rst).
#pragma once

#include <memory>
#include <string>

#include "base/error.h"
#include "base/time/time.h"

namespace holdfast::monitor {

class Watchdog {
 public:
  // Arms it. Errors: not_found; busy: somebody else pets it, such as systemd (RuntimeWatchdogSec=).
  static Result<std::unique_ptr<Watchdog>> arm(const std::string& device, Duration timeout);
  Watchdog(const Watchdog&) = delete;
  Watchdog& operator=(const Watchdog&) = delete;
  ~Watchdog();  // stays armed: what ends in disorder does so here

  // When it is due; cheap.
  void pet(Instant now);
  Instant due() const { return due_; }
  // What an administrator should know of it, or "".
  const std::string& remark() const { return remark_; }
  void disarm();

 private:
  explicit Watchdog(int fd) : fd_(fd) {}
  int fd_;
  Duration interval_;
  std::string remark_;
  Instant due_;
};

}  // namespace holdfast::monitor
