// The processes, state directories and timers that resource monitors need from their machine. holdfastd and
// the simulation implement this interface, and share the code that uses it.
//
// All calls and callbacks run on one thread. A callback never runs within the call.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/error.h"
#include "base/time/time.h"
#include "core/failover/executor/local_monitors.h"
#include "proto/monitor.pb.h"

namespace holdfast {

struct MonitorLinkConfig {
  std::string name;  // for messages; empty for the shared monitor
  std::string state_dir;
  std::string left_root;  // receives the records of resources that failed to stop
  monitor::Hello hello;
  int gate_descriptor = -1;  // the grant of the write gates, which the monitor inherits
  std::string watchdog;      // the device to arm, or empty
  int watchdog_s = 0;
  bool watchdog_later = false;  // arm the watchdog only on request
};

// Contains the state directories of the separate monitors, and the records of resources that failed to stop.
inline std::string separate_monitors_dir(const std::string& state_dir) {
  return state_dir + "/monitors";
}

inline constexpr size_t monitor_frame_bytes_max = 16 << 20;

using FailedStopsByDirectory = std::map<std::string, std::vector<core::Left>>;

// A pending callback. Releasing the handle cancels it, and is allowed within the callback.
using Pending = std::shared_ptr<void>;

// A started monitor. The destructor closes its socket, which makes a running monitor stop its resources.
class MonitorProcess {
 public:
  virtual ~MonitorProcess() = default;
  virtual uint32_t pid() const = 0;
  virtual void send(const monitor::ToMonitor& message) = 0;
  virtual void kill() = 0;
  // Returns false once no thread can run. A thread that hangs in the kernel may still keep the socket open.
  virtual bool can_act() const = 0;
};

class MonitorHost {
 public:
  struct ReapResult {
    std::string how;                      // describes the exit
    Result<FailedStopsByDirectory> left;  // see clear()
  };
  virtual ~MonitorHost() = default;

  virtual Instant now() const = 0;
  virtual Pending after(Duration d, std::function<void()> what) = 0;
  // Creates the state directory if necessary. No message is delivered after `hung_up`.
  virtual Result<std::unique_ptr<MonitorProcess>> start(
      const MonitorLinkConfig& config, std::function<void(const monitor::FromMonitor&)> heard,
      std::function<void()> hung_up) = 0;
  // Like start(), for a monitor of an earlier incarnation that has reported its resources in `handover`.
  virtual std::unique_ptr<MonitorProcess> adopt(const monitor::Handover& handover,
                                                std::function<void(const monitor::FromMonitor&)> heard,
                                                std::function<void()> hung_up) = 0;
  // Waits for the monitor to exit or kills it, then runs clear(). Cancelling the callback does not stop this.
  virtual Pending reap(std::unique_ptr<MonitorProcess> process, const MonitorLinkConfig& config,
                       std::function<void(const ReapResult&)> done) = 0;
  // Stops the resources of a dead monitor. Moves the records of resources that fail to stop into a new
  // directory and returns them, so the next monitor starts with an empty directory. After an error, it is
  // unknown which resources still run.
  virtual Pending clear(const MonitorLinkConfig& config,
                        std::function<void(const Result<FailedStopsByDirectory>&)> done) = 0;
  // Retries the cleanup of directories that clear() returned. `timeout` applies to each stop command.
  // Releasing the handle aborts the cleanup.
  virtual Pending sweep(const std::vector<std::string>& directories, Duration time_limit,
                        std::function<void(const Result<FailedStopsByDirectory>&)> done) = 0;
  virtual void forget(const std::string& directory) = 0;
};

}  // namespace holdfast
