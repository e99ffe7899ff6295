// MonitorHost: what resource monitors need of the machine that they run on: processes, state folders and
// time. What becomes of them is decided on top of it, by the same code in the service and in the simulation.
//
// It is asked on one thread and answers there, never within the call.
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
  std::string name;  // for people; empty: the shared one
  std::string state_dir;
  std::string left_root;  // where what it leaves is set aside
  monitor::Hello hello;
  int gate_descriptor = -1;  // of the grant of the write gates; the monitor holds it too
  std::string watchdog;      // the device that it arms; empty: none
  int watchdog_s = 0;
  bool watchdog_later = false;  // not before it is told to
};

// Beside the folder of the shared monitor: those of the others, and what was set aside.
inline std::string folders_of_others(const std::string& state_dir) {
  return state_dir + "/monitors";
}

inline constexpr size_t monitor_frame_bytes_max = 16 << 20;

using LeftByFolder = std::map<std::string, std::vector<core::Left>>;

// An answer that is to come: releasing it, even from within, calls the answer off.
using Pending = std::shared_ptr<void>;

// A monitor that was started. Destroying this closes its socket: one that still runs ends its resources then.
class MonitorProcess {
 public:
  virtual ~MonitorProcess() = default;
  virtual uint32_t pid() const = 0;
  virtual void send(const monitor::ToMonitor& message) = 0;
  virtual void kill() = 0;
  // False: nothing of it runs any more, though a thread that hangs in the kernel may keep its socket open.
  virtual bool can_act() const = 0;
};

class MonitorHost {
 public:
  struct Burial {
    std::string how;            // it ended
    Result<LeftByFolder> left;  // as of clear()
  };
  virtual ~MonitorHost() = default;

  virtual Instant now() const = 0;
  virtual Pending after(Duration d, std::function<void()> what) = 0;
  // Its folder is made if need be. Nothing is heard after `hung_up`.
  virtual Result<std::unique_ptr<MonitorProcess>> start(
      const MonitorLinkConfig& config, std::function<void(const monitor::FromMonitor&)> heard,
      std::function<void()> hung_up) = 0;
  // The same with one that has outlived an earlier life, and has told this one of its resources.
  virtual std::unique_ptr<MonitorProcess> adopt(const monitor::Handover& handover,
                                                std::function<void(const monitor::FromMonitor&)> heard,
                                                std::function<void()> hung_up) = 0;
  // Waits until it has ended by itself, or kills it, and clears its folder; also if nobody wants the answer.
  virtual Pending bury(std::unique_ptr<MonitorProcess> process, const MonitorLinkConfig& config,
                       std::function<void(const Burial&)> done) = 0;
  // Ends what a monitor that is gone has left active. What cannot be ended is set aside into a new folder,
  // and returned with it, so that the next monitor finds an empty one. Errors: nobody knows what is left.
  virtual Pending clear(const MonitorLinkConfig& config,
                        std::function<void(const Result<LeftByFolder>&)> done) = 0;
  // Tries again with folders that were set aside. `patience`: for each command. Releasing it ends the sweep.
  virtual Pending sweep(const std::vector<std::string>& folders, Duration patience,
                        std::function<void(const Result<LeftByFolder>&)> done) = 0;
  virtual void forget(const std::string& folder) = 0;
};

}  // namespace holdfast
