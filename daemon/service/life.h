// Life: one life of the service, from a new incarnation until it leaves the cluster. It owns the core and its
// adapters and wires them: facts in, orders out. A process never resumes what an earlier life held; it begins
// another Life.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <set>
#include <string>

#include <asio.hpp>

#include "check/node/fencing.h"
#include "check/node/preflight.h"
#include "config/node_config.h"
#include "core/cluster/core.h"
#include "journal/journal_exchange.h"
#include "kmod/user/grant.h"
#include "pki/pki.h"
#include "service/api/api_socket.h"
#include "service/api/boundary_seal.h"
#include "service/api/disk_finder.h"
#include "service/api/readers.h"
#include "service/certificates/authority_change.h"
#include "service/certificates/authority_key.h"
#include "service/certificates/own_certificate.h"
#include "service/host/last_gasp.h"
#include "service/host/load.h"
#include "service/host/name_keeper.h"
#include "service/host/peer_file.h"
#include "service/host/stall_watch.h"
#include "service/monitors/monitor_processes.h"
#include "service/monitors/pool/monitor_pool.h"
#include "service/quorum_disk/path_watch.h"
#include "service/quorum_disk/quorum_disk.h"
#include "service/runtime/output_runner.h"
#include "service/transport/transport.h"
#include "storage/files/file_keeper.h"
#include "storage/replica/replica.h"

namespace holdfast {

class Life : private TransportEvents, private OutputPorts {
 public:
  struct Ended {
    std::string reason;
    bool stop = false;
    bool reset = false;  // this and the next: see core::LifeEnded
    bool stood_still = false;
  };
  // `survivors`: monitors of the last life, whose resources this one takes over.
  Life(asio::io_context& io, const NodeConfig& config, const pki::Credentials& credentials,
       std::vector<Survivor> survivors, std::function<void(Ended)> ended,
       std::function<void(const NodeConfig::Quorum&)> quorum_replaced);
  ~Life() override;

  // `left`: what an earlier life has left and could not be ended. Errors: certificates, addresses or ports
  // that cannot be used.
  Status start(LeftByFolder left, bool stood_still);
  void request_stop(core::StopRequested request) { deliver(std::move(request)); }
  bool is_member() const { return core_->membership().phase() == core::Phase::member; }
  std::string status_line() const;
  // The core ran within the last `limit`: the systemd watchdog may be petted.
  bool healthy(Instant now) const;

 private:
  // What the sampler's thread finds.
  struct Sample {
    core::Load load;
    Foresight::Obstacles missing;
    uint64_t fingerprint;
    std::shared_ptr<const core::Tree> tree;
  };

  void deliver(core::Event event);
  void load_replica();
  Result<std::unique_ptr<gates::Grant>> open_grant();
  std::vector<monitor::Handover> start_monitors();
  const core::Tree& known_tree() const;
  std::string name_of(NodeId id) const;
  void refresh_peers();
  void finish();
  void sample_load();
  void take_sample(Sample sample);
  void sample_later();
  Status believe(const std::string& authority_pem);
  void enroll_with(const std::optional<pki::KeyPair>& authority);
  std::map<std::string, uint64_t> counters() const;
  void compare_clocks(uint64_t ordered_ms);
  void foresee(uint64_t client, const api::Request& request, const core::Asker& asker);
  void exercise(uint64_t client, const api::Request& request, const core::Asker& asker);
  void tell_history(uint64_t client, const api::Request& request, const core::Asker& asker);
  void take_files(core::ApiRequested gift);

  // TransportEvents
  void on_datagram(NodeId from, Incarnation incarnation, int network, const std::string& payload,
                   Instant received_at) override;
  void on_message(NodeId from, Incarnation incarnation, const std::string& payload) override;
  void on_peer_connected(NodeId peer, Incarnation incarnation, uint32_t version,
                         const std::string& software) override;
  void on_peer_disconnected(NodeId peer, const std::string& why) override;
  void on_peer_refused(const std::string& who, const std::string& why) override;
  void on_stranger(const PeerConfig& stranger) override;
  void on_network_state(int network, bool carrier_up) override;
  // OutputPorts
  void set_gates(const core::GateLease& lease) override;
  void life_ended(const core::LifeEnded& end) override;
  void execute(const core::LunOp& op) override;
  void set_epoch(uint64_t epoch) override;
  void send_datagram(NodeId to, const std::string& payload) override;
  void send_message(NodeId to, uint64_t epoch, const std::string& payload) override;
  void run_monitors(const std::set<std::string>& names) override;
  void tell_monitor(const monitor::ToMonitor& message) override;
  void keep_files(const core::FileOrder& order) override;
  void answer(uint64_t client, api::Response response) override;
  void set_aside(std::shared_ptr<const disk::Checkpoint> replica) override;
  void write_replica(core::Output::ReplicaWrite write) override;
  void publish(api::Event event) override;
  void ask(core::Output::Question question) override;
  void plan(core::Output::Planning planning) override;
  void subscribe(core::Output::Subscription subscription) override;
  void learn_quorum_device(const std::string& device) override;
  void learn_roster(const tree::Tree& roster) override;
  void nodes_changed() override { peers_stale_ = true; }
  void arm(Instant deadline) override;
  void set_log_detail(uint64_t cluster_log_level) override;
  void trace(const std::string& text) override;

  asio::io_context& io_;
  NodeConfig config_;
  pki::Credentials credentials_;
  std::function<void(Ended)> ended_;
  std::function<void(const NodeConfig::Quorum&)> quorum_replaced_;
  Incarnation incarnation_;
  std::shared_ptr<const disk::Checkpoint> archive_;  // the replica of the last life, until the core has it
  core::Tree known_tree_;  // the nodes before the cluster was joined: of the replica, then of a roster
  std::map<NodeId, PeerConfig> strangers_;  // and those that have said so themselves
  std::unique_ptr<core::Core> core_;
  std::unique_ptr<JournalExchange> exchange_;  // before the transport, which calls it
  std::unique_ptr<FileKeeper> files_;
  BoundarySeal seal_;
  DiskFinder disk_finder_;
  std::unique_ptr<Transport> transport_;
  std::unique_ptr<QuorumDisk> disk_, successor_disk_;  // the other one leads to a LUN that is to replace it
  std::unique_ptr<PathWatch> path_watch_;
  std::shared_ptr<gates::Grant> grant_;  // null: this kernel has no write gates
  std::unique_ptr<LastGasp> last_gasp_;  // null: neither that
  MonitorProcesses monitor_host_;
  std::unique_ptr<MonitorPool> monitors_;
  std::unique_ptr<ApiSocket> api_;
  std::shared_ptr<Replica> replica_;
  std::unique_ptr<Readers> readers_;
  PeerFile peer_file_;
  std::optional<Instant> armed_;  // what timer_ waits for
  asio::steady_timer timer_, load_timer_, end_timer_;
  // What a sample asks the kernel may wait for a driver that keeps the network's lock.
  std::shared_ptr<LoadSampler> load_ = std::make_shared<LoadSampler>();
  std::shared_ptr<WorkerThread> sampler_ = std::make_shared<WorkerThread>("sampler");
  LoopQueue samples_;
  std::unique_ptr<Foresight> foresight_;
  std::unique_ptr<DiskExercise> exercise_;
  std::unique_ptr<AuthorityKey> authority_;
  std::unique_ptr<OwnCertificate> certificate_;
  std::unique_ptr<AuthorityChange> authority_change_;
  NameKeeper names_;
  Sequence names_as_of_;  // of the database when it last looked at all of it
  std::deque<core::Event> queue_;
  bool stepping_ = false;
  bool peers_stale_ = false;
  bool over_ = false;
  bool unwatched_ =
      false;  // the watchdog is to reset this machine unless what is left ends, or a view has this node
  std::optional<Ended> verdict_;
  Instant last_step_;
  std::optional<StallWatch> stall_;  // once it has started: no heartbeat is due before
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace holdfast
