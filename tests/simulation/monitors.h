// The simulated resource monitors and state directories of one machine, for the real MonitorPool. They
// outlive holdfastd.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "service/monitors/pool/monitor_host.h"
#include "simulation/machine.h"
#include "simulation/monitor.h"

namespace holdfast::sim {

class Monitors final : public MonitorHost {
 public:
  static constexpr const char* shared_folder = "/run/monitor";
  // `unattended` is called when resources lose their supervision. Its argument is true if the monitors are
  // dead and a cleanup follows.
  Monitors(Scheduler& time, Machine& machine, Dependencies& around, const ResourceFaults& faults,
           std::function<void(bool swept)> unattended);

  // Connects a new incarnation, or none if null.
  void serve(Process* program, std::shared_ptr<GrantDescriptor> grant);
  void use_watchdog(Watchdog* watchdog) { watchdog_ = watchdog; }

  // These imitate the start and exit of holdfastd: adopt waiting monitors, wait for the others, and clean up
  // their directories.
  bool any_ends() const;
  std::vector<monitor::Handover> find_adoptable_monitors();
  Result<FailedStopsByDirectory> clear_all();
  bool any_runs() const;
  Instant prolonged_until() const;  // The maximum over the running monitors.
  std::shared_ptr<GrantDescriptor> grant_of_survivors() const;
  bool has_left() const;  // True if a dead monitor has left resources.
  bool left_mounted(const Target& target) const;

  void kill_one();
  void kill_all();
  // The monitors that received SIGSTOP.
  using Stopped = std::map<std::string, uint64_t>;
  Stopped stop();
  bool any_runs(const Stopped& stopped) const;
  void resume(const Stopped& stopped);
  bool stand_still() const;
  bool break_one(uint64_t which);
  void machine_resumed();
  void power_lost() { folders_.clear(); }

  // MonitorHost
  Instant now() const override;
  Pending after(Duration d, std::function<void()> what) override;
  Result<std::unique_ptr<MonitorProcess>> start(const MonitorLinkConfig& config,
                                                std::function<void(const monitor::FromMonitor&)> heard,
                                                std::function<void()> hung_up) override;
  std::unique_ptr<MonitorProcess> adopt(const monitor::Handover& handover,
                                        std::function<void(const monitor::FromMonitor&)> heard,
                                        std::function<void()> hung_up) override;
  Pending reap(std::unique_ptr<MonitorProcess> process, const MonitorLinkConfig& config,
               std::function<void(const ReapResult&)> done) override;
  Pending clear(const MonitorLinkConfig& config,
                std::function<void(const Result<FailedStopsByDirectory>&)> done) override;
  Pending sweep(const std::vector<std::string>& folders, Duration time_limit,
                std::function<void(const Result<FailedStopsByDirectory>&)> done) override;
  void forget(const std::string& folder) override { folders_.erase(folder); }

 private:
  class Child;
  struct Socket {  // Lives while holdfastd keeps its end open.
    std::function<void(const monitor::FromMonitor&)> heard;
    std::function<void()> hung_up;
  };
  struct Folder {
    std::shared_ptr<LedgerFile> ledger = std::make_shared<LedgerFile>();
    std::unique_ptr<Monitor> process;
    uint64_t pid = 0;
    std::weak_ptr<Socket> socket;
  };
  Monitor* running(uint64_t pid) const;
  std::vector<std::string> all_running() const;
  void kill(const std::string& folder, bool with_service);
  void ended(const std::string& folder, uint64_t pid);
  void tell(const std::weak_ptr<Socket>& socket, Duration later, std::function<void(const Socket&)> what);
  Result<FailedStopsByDirectory> clear_folders(const std::vector<std::string>& folders,
                                               const std::string& root);
  FailedStopsByDirectory sweep_folders(const std::vector<std::string>& folders);
  std::string set_aside(const std::string& folder, const std::string& root);
  template <typename Work, typename Done>
  Pending elsewhere(Work work, Done done);

  Scheduler& time_;
  Machine& machine_;
  Dependencies& around_;
  const ResourceFaults& faults_;
  const std::function<void(bool)> unattended_;
  Process* program_ = nullptr;
  Watchdog* watchdog_ = nullptr;
  std::shared_ptr<GrantDescriptor> grant_;
  std::map<std::string, Folder> folders_;  // by path
  uint64_t newest_pid_ = 0;
};

}  // namespace holdfast::sim
