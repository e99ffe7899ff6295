// Monitor: a resource monitor process in virtual time. What decides is the product's own (daemon/monitor);
// this gives it threads, a socket and a machine, and resource plug-ins that keep a simulated one busy.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "monitor/cleanup/ledger.h"
#include "monitor/runtime/monitor.h"
#include "proto/monitor.pb.h"
#include "service/monitors/pool/monitor_host.h"
#include "simulation/process.h"
#include "simulation/watchdog.h"
#include "simulation/write_gate.h"

namespace holdfast::sim {

// What a resource does that nobody asked it for.
struct ResourceFaults {
  int fail_permille = 0;  // a plug-in or an online that fails, an end that does not work or is dirty
  int slow_permille = 0;  // an operation that takes up to `slow_max`
  Duration slow_max = Duration::seconds(5);
  int hang_permille = 0;  // an operation that takes half a minute or more
  int lie_permille = 0;   // a program that says that it failed and goes on
};

// What a resource needs to know of the world.
class Dependencies {
 public:
  virtual ~Dependencies() = default;
  // By its identity, or as this node calls it; null: there is none.
  virtual Target* find_disk(const std::string& device, int node) = 0;
  virtual bool somebody_answers_for(const std::string& address, int asking) = 0;
  // The disk is acquired: nobody else may write it from here on.
  virtual void disk_acquired(Target& target, int node, const std::string& resource, uint64_t generation) = 0;
  virtual MdKernel& md_kernel(int node) = 0;
};

class Simulated;
// What a state folder holds; it outlives the process.
using LedgerFile = std::vector<LedgerEntry>;

class Monitor final : public Process, private monitor::MonitorPorts {
 public:
  // `grant`: the gates of its disks are made with it; null: the kernel has none.
  Monitor(Scheduler& time, Machine& machine, Dependencies& around, const ResourceFaults& faults,
          std::shared_ptr<GrantDescriptor> grant, std::shared_ptr<LedgerFile> file,
          const MonitorLinkConfig& config, Watchdog* watchdog, std::function<void(monitor::FromMonitor)> say,
          std::function<void()> ended);
  ~Monitor() override;

  // While it is stopped its socket may be full: then the message waits in `service`, and is lost with that.
  void hear(monitor::ToMonitor message, std::weak_ptr<const void> service);
  void service_gone();
  // To the next life of the service.
  bool waits_for_service() {
    return !connected_ && !asleep() && monitor_.can_outlive_service(machine().clock());
  }
  monitor::Handover hand_over();
  Instant prolonged_until() const { return monitor_.lease().prolonged_until(); }
  // A resource breaks by itself.
  bool break_one(uint64_t which);

  // For its resources.
  Dependencies& around() { return around_; }
  const ResourceFaults& faults() const { return faults_; }
  const std::shared_ptr<GrantDescriptor>& grant() const { return grant_; }
  // They hear of it when somebody breaks them.
  std::map<std::string, std::function<void(const std::string& why)>> breakable;
  // Killed: whoever goes with it does nothing any more.
  bool dead() const { return dead_; }
  std::set<Simulated*> instances;

 private:
  // MonitorPorts
  void send(const monitor::FromMonitor& message) override;
  std::unique_ptr<SerialExecutor> make_executor(const std::string&, bool) override {
    return Process::make_executor();
  }
  const monitor::Plugin* loaded_plugin(const std::string& type) override;
  Result<const monitor::Plugin*> find_plugin(const std::string& type) override;
  bool others_ended() override { return true; }
  Status watch(const monitor::Resource&) override { return {}; }  // its plug-ins tell by host->fail
  void post(std::function<void()> work);
  LoopQueue inbox_{[this](LoopQueue::Task task) { post(std::move(task)); }};

  // One round of the main loop.
  template <typename What>
  void turn(What what);
  void arm();

  Dependencies& around_;
  const ResourceFaults& faults_;
  Watchdog* const watchdog_;  // may be null
  std::shared_ptr<GrantDescriptor> grant_;
  std::function<void(monitor::FromMonitor)> say_;
  std::function<void()> ended_;
  std::set<std::string> loaded_;  // types
  monitor::Ledger ledger_;
  monitor::Monitor monitor_;
  bool connected_ = true, dead_ = false;
  Instant armed_ = Instant::infinite();
};

}  // namespace holdfast::sim
