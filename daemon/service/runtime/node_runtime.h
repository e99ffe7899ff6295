// One incarnation of a node: feeds events to the core, and executes its output.
#pragma once
#include <deque>
#include <memory>
#include <optional>
#include "core/cluster/core.h"
#include "service/monitors/pool/monitor_pool.h"
#include "service/runtime/peer_directory.h"
#include "service/runtime/supervisor.h"

namespace holdfast {

// Not thread-safe, and makes no system call of its own. holdfastd and the simulation run this same class.
class NodeRuntime {
 public:
  struct Options {
    Incarnation incarnation;
    std::shared_ptr<const disk::Checkpoint> replica;  // may be null, or belong to another cluster
    core::Protection protection;
    int gate_descriptor = -1;
    uint64_t gate_token = 0;
    int bulk_items = core::bulk_items_default;
  };
  struct Ports {
    NetworkPort& network;
    ClientPort& clients;
    MachinePort& machine;
    MonitorHost& monitors;  // must outlive the runtime
    StepObserver& observer;
  };

  NodeRuntime(Supervisor& supervisor, Options options);
  // `left` lists the resources that failed to stop. `adopted` lists the monitors that already run.
  void start(Ports ports, FailedStopsByDirectory left, std::vector<monitor::Handover> adopted);

  // Steps never nest: an event that arrives before start() or during a step is queued.
  // Events are dropped after the node has left the cluster.
  void deliver(core::Event event);
  void on_unknown_peer(const NodeConfig::Peer& peer);

  core::Core& core() { return *core_; }
  const NodeConfig& config() const { return config_; }
  const PeerDirectory& peers() const { return *peers_; }
  monitor::Hello monitor_hello() const;
  Instant last_step() const { return last_step_; }
  bool over() const { return over_; }

 private:
  void step(core::Event& event);
  void execute(core::Output& output);
  void change_networks(const std::vector<core::NodeAddress>& addresses);
  void leave(const core::IncarnationEnded& end);

  Supervisor& supervisor_;
  NodeConfig config_;
  Options options_;
  std::unique_ptr<core::Core> core_;
  std::optional<PeerDirectory> peers_;
  std::optional<Ports> ports_;
  std::optional<MonitorPool> monitors_;
  std::deque<core::Event> queue_;
  bool may_step_ = false, over_ = false;
  bool watchdog_deferred_ = false;  // until the node is a member, or its resources have stopped
  Instant last_step_;
};

}  // namespace holdfast
