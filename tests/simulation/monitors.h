// Monitors: the resource monitors of one machine and their state folders, as the product's MonitorPool finds
// them. They outlive the service that started them.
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
  // `unattended`: nobody looks after what they ran. True: they are dead, and it is swept in a moment.
  Monitors(Scheduler& time, Machine& machine, Surroundings& around, const ResourceFaults& faults,
           std::function<void(bool swept)> unattended);

  // The life of the service that asks from here on; null: there is none.
  void serve(Process* program, std::shared_ptr<GrantDescriptor> grant);

  // As a service does that starts, and systemd when one has ended: it takes over those that wait for that,
  // waits for the others to end, and sweeps their folders.
  bool any_ends() const;
  std::vector<monitor::Handover> find_survivors();
  Result<LeftByFolder> clear_all();
  bool any_runs() const;
  Instant prolonged_until() const;  // the latest of those that run
  std::shared_ptr<GrantDescriptor> grant_of_survivors() const;
  bool has_left() const;  // something of one that is gone
  bool left_mounted(const Target& target) const;

  void kill_one();
  void kill_all();
  // SIGSTOP. Returns those that it met.
  using Stopped = std::map<std::string, uint64_t>;
  Stopped stop();
  bool any_runs(const Stopped& stopped) const;
  void go_on(const Stopped& stopped);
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
  Pending bury(std::unique_ptr<MonitorProcess> process, const MonitorLinkConfig& config,
               std::function<void(const Burial&)> done) override;
  Pending clear(const MonitorLinkConfig& config,
                std::function<void(const Result<LeftByFolder>&)> done) override;
  Pending sweep(const std::vector<std::string>& folders, Duration patience,
                std::function<void(const Result<LeftByFolder>&)> done) override;
  void forget(const std::string& folder) override { folders_.erase(folder); }

 private:
  class Child;
  struct Socket {  // for as long as the service keeps its end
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
  Result<LeftByFolder> clear_folders(const std::vector<std::string>& folders, const std::string& root);
  LeftByFolder sweep_folders(const std::vector<std::string>& folders);
  std::string set_aside(const std::string& folder, const std::string& root);
  template <typename Work, typename Done>
  Pending elsewhere(Work work, Done done);

  Scheduler& time_;
  Machine& machine_;
  Surroundings& around_;
  const ResourceFaults& faults_;
  const std::function<void(bool)> unattended_;
  Process* program_ = nullptr;
  std::shared_ptr<GrantDescriptor> grant_;
  std::map<std::string, Folder> folders_;  // by path
  uint64_t newest_pid_ = 0;
};

}  // namespace holdfast::sim
