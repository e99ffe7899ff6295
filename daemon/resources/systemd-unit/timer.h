// A systemd timer as a resource. Its *job* is the service that the timer starts.
#pragma once

#include <mutex>
#include <string>
#include <vector>

#include "resources/common/systemd/unit.h"

namespace holdfast {

// Returns the job, with the control group in which it will run. Fails if the job is not a service.
Result<units::Unit> job_of_timer(const std::string& timer, Duration limit);

// Fails if the timer or its job would start a service that the cluster neither tracks nor knows to be
// running. `provided` has the units of the resources that the timer depends on.
Status check_started_units(const std::string& timer, const std::string& job,
                           std::vector<std::string> provided, Duration limit);

// True if a failed dependency or assertion has prevented the last run. The Result of the job does not show
// that.
Result<bool> was_run_prevented(const std::string& timer, const std::string& job, Duration limit);

// Keeps a timer active between start() and stop(), except while it is suspended. Safe from any thread.
class TimerSwitch {
 public:
  Status start(const std::string& timer, const units::KeepWaiting& keep_waiting);
  // Also removes the shutdown barrier of the timer.
  Status stop(const std::string& timer, Duration limit);
  Status suspend();
  Status resume();
  // Fails with `not_found` if the timer has stopped. Any other error means that its state is unknown.
  Status check();

 private:
  Status send(const char* method, Duration limit) const;

  std::mutex mutex_;
  std::string timer_;  // empty while stopped
  bool suspended_ = false;
  unsigned suspensions_ = 0;
};

}  // namespace holdfast
