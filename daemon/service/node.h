// Assembles one incarnation from a NodeRuntime and the components of the real machine.
#pragma once
#include <asio/steady_timer.hpp>
#include "check/node/heartbeat_gaps.h"
#include "service/api/api_service.h"
#include "service/certificates/certificates.h"
#include "service/host/connectivity_prober.h"
#include "service/host/fence_runner.h"
#include "service/host/host_sampler.h"
#include "service/host/name_keeper.h"
#include "service/host/stall_watch.h"
#include "service/logins/storage_logins.h"
#include "service/monitors/monitor_processes.h"
#include "service/peer_network.h"
#include "service/quorum_disk/quorum_disks.h"
#include "storage/files/file_keeper.h"

namespace holdfast {

class Node final : private MachinePort, private StepObserver {
 public:
  // `adopted` lists the monitors of the previous incarnation that still run. `gaps` outlives the node.
  Node(asio::io_context& io, Supervisor& supervisor, const pki::Credentials& credentials,
       std::vector<AdoptableMonitor> adopted, HeartbeatGaps& gaps);
  ~Node() override { loop_.close(); }

  // Fails if the quorum device, a certificate, an address or a port cannot be used.
  Status start(FailedStopsByDirectory left);
  NodeRuntime& runtime() { return runtime_; }
  // Shows a warning in the status until `why` is empty.
  void report_configuration_problem(const std::string& why) { preflight_.notice("configuration", why); }

 private:
  std::function<void(core::Event)> poster();
  api::Status host_status();
  void poll();
  void sample(ApiService::Snapshot tree, Sequence sequence);
  void poll_soon_after(const std::vector<core::ChangeNotice>& notices);
  void compare_clocks(uint64_t owner_ms);

  uint64_t wall_ms() override;
  void set_timer(Instant deadline) override;
  void set_gates(const core::GateLease& lease) override;
  void execute(const core::LunOp& op) override { disks_.execute(op); }
  void keep_files(const core::FileOrder& order) override { files_.execute(order); }
  void fence(const core::FenceOrder& order) override { fence_runner_.execute(order); }
  void log(Priority priority, const std::string& text) override { holdfast::log(priority, text); }
  void report_watchdog_problem(const std::string& why) override;
  void before_output(const core::Event& event, const core::Output& output) override;
  void after_step(const core::Event& event, const core::Output& output) override;

  // Each component may use those above it.
  HeartbeatGaps& gaps_;
  LoopQueue loop_;
  const std::shared_ptr<gates::Grant> grant_;  // null without the kernel module
  MonitorProcesses monitors_;
  NodeRuntime runtime_;
  const std::shared_ptr<witness::Peers> witness_peers_;
  QuorumDisks disks_;
  FileKeeper files_;
  BoundarySeal seal_;
  NodePreflight preflight_;
  PeerNetwork network_;
  Certificates certificates_;
  ApiService api_;
  NameKeeper dns_cleanup_;
  ConnectivityProber prober_;
  FenceRunner fence_runner_;
  StorageLogins logins_;

  Background sampler_;
  const std::shared_ptr<HostSampler> host_ = std::make_shared<HostSampler>();  // used on that thread
  Pending next_poll_;
  Duration quick_pause_;  // before a poll that follows a change
  Duration
      pause_;  // before the next poll while this node awaits the results of its checks, and otherwise zero
  bool is_sampling_ = false, has_changed_groups_ = false;
  Sequence polled_at_;
  asio::steady_timer timer_;
  std::optional<Instant> deadline_;
  std::optional<StallWatch> stall_watch_;
};

}  // namespace holdfast
