// The machine of one simulated node. It hosts the Supervisor and the NodeRuntime of holdfastd, and injects
// faults.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/cluster/core.h"
#include "service/monitors/pool/monitor_pool.h"
#include "service/quorum_disk/lun_executor.h"
#include "service/runtime/node_runtime.h"
#include "simulation/machine.h"
#include "simulation/monitors.h"
#include "simulation/network.h"
#include "simulation/write_gate.h"

namespace holdfast::sim {

// What the checkers and the administrators hear.
class ServiceObserver {
 public:
  virtual ~ServiceObserver() = default;
  virtual void after_step(int node) = 0;
  virtual void before_step(int node, const core::Event& event) = 0;
  virtual void stepped(int node, const core::Event& event, const core::Output& output) = 0;
  virtual void died(int node) = 0;
  virtual void committed(int node, const core::Output::ReplicaWrite& write) = 0;
  virtual void answered(uint64_t client, const api::Response& response) = 0;
  // `swept`: it is dead, and its programs end in a moment.
  virtual void monitor_stands_still(int node, bool swept) = 0;
  virtual void monitor_goes_on(int node) = 0;
  virtual void said(int node, const std::string& text) = 0;
};

class NodeHost final : public Endpoint,
                       private Supervisor::Host,
                       private NetworkPort,
                       private ClientPort,
                       private MachinePort,
                       private StepObserver {
 public:
  // `quorum`: the LUN with this name.
  using FindQuorum = std::function<Target&(const std::string& device)>;
  NodeHost(Scheduler& time, Machine& machine, Network& network, FindQuorum quorum, Dependencies& around,
           ServiceObserver& observer, const ResourceFaults& faults, const std::set<int>& known);
  ~NodeHost() override;

  // The process starts, and with it its first life, once an earlier monitor has ended.
  void start();
  // kill -9. The monitors live on, unless `monitors_too`.
  void kill(bool monitors_too);
  void kill_monitor() { monitors_.kill_one(); }
  bool stop_monitor(Duration d);  // SIGSTOP of all for so long
  void stop();                    // SIGSTOP
  void resume();
  // Starved: nothing runs before then, but nothing is stopped.
  void starve(Duration d);
  // Dies after so many more orders of an output: between any two.
  void die_after(int orders) { orders_left_ = orders; }
  // Does `then` once, after the step with that order.
  void after_orders(int orders, std::function<void()> then) {
    wait_orders_ = orders;
    then_ = std::move(then);
  }
  void ask_to_stop(bool restart = false);
  const std::shared_ptr<const disk::Checkpoint>& stored_replica() const { return stored_; }
  const std::string& quorum_device() const { return config_.quorum.device; }
  void configure_quorum_device(std::string device) { config_.quorum.device = std::move(device); }
  void restore_replica(std::shared_ptr<const disk::Checkpoint> replica) { stored_ = std::move(replica); }
  void forget_replica() { stored_.reset(); }
  void power_lost();
  // The kernel says that the machine is gone; its power has to go next.
  void last_gasp();
  void machine_resumed();
  // Its kernel has write gates.
  void use_gates(bool yes) { gates_ = yes; }
  void set_bulk_items(int items) { bulk_items_ = items; }
  void use_kernel_quorum(bool yes) { kernel_quorum_ = yes; }
  void use_quorum_paths(uint32_t count) { quorum_paths_ = count; }
  // Replaces the rough model of a watchdog, which resets only a node that waits for it, with a device or
  // none.
  void use_watchdog_device(bool present);
  std::function<void(const core::FenceOrder&)> on_fence_order;  // if empty, every agent hangs

  bool running() const { return running_; }
  // By a monitor that is gone, and not ended yet.
  bool left_mounted(const Target& target) const { return monitors_.left_mounted(target); }
  bool stopped() const { return stopped_; }
  // By a maintenance, as its core or a monitor has it.
  Instant prolonged_until() const;
  bool monitor_stands_still() const { return monitors_.stand_still(); }
  // It was stopped before `latest`, and has not run again for longer than `lately`.
  bool stopped_from(Instant latest, Duration lately) const;
  core::Core* core() const { return runtime_ && !dead_ ? &runtime_->core() : nullptr; }
  // A resource breaks by itself.
  bool break_one(uint64_t which) { return monitors_.break_one(which); }
  // An event from outside: commands of administrators.
  void deliver(core::Event event);
  // Call it after a change of the machine that the readiness checks could find.
  void check_readiness_soon();

  // Endpoint
  void on_datagram(int from, uint64_t incarnation, int network, const std::string& payload) override;
  void on_connected(int peer, uint64_t incarnation) override;
  void on_disconnected(int peer, const std::string& why) override;
  void on_message(int from, uint64_t incarnation, const std::string& payload) override;
  void on_unknown_peer(int peer) override;
  bool responsive() const override;

 private:
  struct Disk {  // as QuorumDisk has it, on a fibre
    std::unique_ptr<SerialExecutor> lane;
    std::shared_ptr<LunExecutor> executor;
    Target* target = nullptr;  // of the last open
  };

  // Supervisor::Host
  Instant now() override { return machine_.clock(); }
  void after(Duration delay, std::function<void()> task) override;
  void clean_up(std::function<void(Result<FailedStopsByDirectory>)> done) override;
  Status start_incarnation(FailedStopsByDirectory left) override;
  bool has_adoptable_monitors() override { return monitors_.any_runs(); }
  void ask_incarnation_to_stop(bool is_restart) override {
    deliver(core::StopRequested{"asked to", is_restart});
  }
  void destroy_incarnation() override;
  void save_networks(const NodeConfig& config) override {
    config_.networks = config.networks;
    config_.peers = config.peers;
  }
  void save_quorum(const NodeConfig::Quorum& quorum) override { config_.quorum = quorum; }
  void report_problem(const std::string& text) override { log(Priority::error, text); }
  void exit() override;
  // NetworkPort
  void set_peers(const std::vector<NodeConfig::Peer>& peers, const std::set<std::string>& revoked,
                 bool) override;
  void set_epoch(uint64_t epoch) override { network_.set_epoch(machine_.id, epoch); }
  void send_datagram(NodeId to, const std::string& payload) override;
  void send_message(NodeId to, uint64_t epoch, const std::string& payload) override;
  // ClientPort
  void answer(uint64_t client, api::Response response) override { observer_.answered(client, response); }
  void set_aside(std::shared_ptr<const disk::Checkpoint> replica) override;
  void write_replica(core::Output::ReplicaWrite write) override;
  void publish(api::Event event) override;
  void ask(core::Output::Question question) override;
  void plan(core::Output::Planning planning) override;
  void subscribe(core::Output::Subscription) override {}
  // MachinePort
  uint64_t wall_ms() override { return machine_.wall_ms(); }
  void set_timer(Instant deadline) override;
  void set_gates(const core::GateLease& lease) override;
  void execute(const core::LunOp& op) override;
  void keep_files(const core::FileOrder& order) override;
  void fence(const core::FenceOrder& order) override {
    if (on_fence_order) on_fence_order(order);
  }
  void log(Priority, const std::string& text) override { observer_.said(machine_.id, text); }
  void report_watchdog_problem(const std::string&) override {}
  // StepObserver
  void before_step(const core::Event& event) override;
  void before_output(const core::Event& event, const core::Output& output) override;
  bool may_continue() override;
  void after_step(const core::Event& event, const core::Output& output) override;

  void report_working_addresses();
  void sweep_after_end();
  void wait_for_watchdog();
  void reset_machine();
  void wake();
  Disk attach(uint32_t session, const std::shared_ptr<PendingWrites>& pending);
  std::unique_ptr<scsi::Lun> make_lun(const std::string& device, uint32_t session);
  bool asleep() const;

  Scheduler& time_;
  Machine& machine_;
  Network& network_;
  const FindQuorum quorum_;
  ServiceObserver& observer_;
  NodeConfig config_;                               // the configuration file
  std::shared_ptr<const disk::Checkpoint> stored_;  // the replica, as of the end of the last incarnation
  int bulk_items_ = core::bulk_items_default;
  bool gates_ = false, kernel_quorum_ = false;
  uint32_t quorum_paths_ = 1;
  std::optional<Watchdog> watchdog_;
  Monitors monitors_;

  bool running_ = false, stopped_ = false, watchdog_armed_ = false;
  uint64_t process_ = 0;  // counts incarnations and processes, so that their late callbacks are dropped
  std::optional<Supervisor> supervisor_;
  Instant asleep_until_, asleep_since_ = Instant::infinite();

  // These belong to one incarnation.
  uint64_t incarnation_ = 0;
  std::unique_ptr<Process> program_;
  std::map<uint8_t, Disk> disks_;  // by slot
  std::shared_ptr<PendingWrites> pending_writes_;
  std::shared_ptr<GrantDescriptor> grant_;
  std::unique_ptr<NodeRuntime> runtime_;
  std::set<int> peers_;
  std::set<std::string> revoked_;
  bool stepping_ = false, timer_due_ = false, dead_ = false;
  Instant deadline_ = Instant::infinite(), scheduled_ = Instant::infinite();
  int orders_left_ = -1, wait_orders_ = -1;
  NodeSet unchecked_nodes_;       // at the last readiness check
  uint64_t checked_process_ = 0;  // equals `process_` while a readiness check is scheduled
  std::function<void()> then_;
};

}  // namespace holdfast::sim
