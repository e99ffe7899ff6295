// All decisions of one node, as a pure state machine. step() consumes one event and returns orders. Equal
// events at equal times give identical orders. The core makes no system call, reads no clock, takes no lock
// and has no randomness.
//
// It composes the managers and dispatches between them. Each step first runs the handler of the event, then
// the timers of quorum, membership, updates and failover, and finally sends grants.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "core/checkpoint/checkpoint_manager.h"
#include "core/cluster/api_handler.h"
#include "core/cluster/event.h"
#include "core/cluster/lease_enforcement.h"
#include "core/cluster/maintenance.h"
#include "core/cluster/node_life.h"
#include "core/cluster/output.h"
#include "core/cluster/quorum_replacement.h"
#include "core/cluster/witness_change.h"
#include "core/commands/confirmation.h"
#include "core/connectivity/connectivity.h"
#include "core/failover/failover_manager.h"
#include "core/fencing/node_fencing.h"
#include "core/membership/membership.h"
#include "core/reports/live_reports.h"
#include "core/reports/space_reports.h"
#include "core/update/update_manager.h"
#include "model/codes/codes.h"
#include "model/properties/bounds.h"
#include "model/properties/fields.h"

namespace holdfast::core {

struct CoreConfig {
  std::string cluster_id, cluster_name, node_name;
  NodeId self;
  Incarnation incarnation;
  // Known from the configuration file or the replica, until a member's roster replaces it.
  std::map<NodeId, std::string> peers;
  std::vector<std::pair<std::string, std::string>> networks;  // name, local address
  std::string quorum_kind, quorum_device;
  std::vector<std::string> witnesses;               // Further devices to look at.
  std::shared_ptr<const disk::Checkpoint> archive;  // The replica of an earlier incarnation, or null.
  bool was_in_maintenance = false;                  // According to `archive`.
  Protection protection;
  bool has_watchdog = false;  // True if a watchdog resets the machine after a failed stop.
  Duration stop_timeout = orderly_stop_max;
  int bulk_items = bulk_items_default;  // The simulation lowers this threshold.
};

class Core : private QuorumEvents,
             private MembershipEvents,
             private UpdateEvents,
             private FailoverHost,
             private CheckpointHost {
 public:
  explicit Core(CoreConfig config);

  // Handles one event and the timers that are due. Never blocks. Calls must not overlap or nest, and `now`
  // must
  // not go back; `wall_ms` may jump. The caller executes the whole output before the next step, and delivers
  // TimeReached by `next_deadline`. Moves the data out of a completed read, and changes no other event.
  Output step(Event& event, Instant now, uint64_t wall_ms);

  const Tree& tree() const { return updates_.tree(); }
  const Membership& membership() const { return membership_; }
  const QuorumManager& quorum() const { return quorum_; }
  const UpdateManager& updates() const { return updates_; }
  const CoreConfig& config() const { return config_; }
  bool leaving() const {
    return std::holds_alternative<Leaving>(life_) || std::holds_alternative<Over>(life_);
  }
  // True once a view of this incarnation has recovered, so that the tree is current.
  bool knows_database() const { return knows_database_; }
  // True for a member that knows the database, and therefore serves requests.
  bool takes_part() const;
  // True while connectivity must be probed every probe_timeout.
  bool wants_quick_probes() const { return connectivity_.wants_quick_probes(now_); }
  // The phase for users. A member that is still loading the database is shown as joining.
  std::string phase_text() const;
  std::string phase_reason() const;
  // These fill in the runtime part of a status: the identity and phase, and the facts about nodes and
  // suspended resources.
  void fill_part(api::Status* status) const;
  void fill_runtime(api::Status* status) const;
  LiveFacts live_facts() const;
  LiveView live_view() const { return live_reports_.view(now_); }
  // Aborts when an invariant of any manager does not hold.
  void check_invariants() const;
  // This reads the tree, so call it only after steps that may have changed it.
  void check_configured() const;

 private:
  // core.cc
  void handle(const Started& e);
  void handle(const TimeReached&) {}
  void handle(const DatagramReceived& e);
  void handle(const MessageReceived& e);
  void handle(const PeerConnected& e);
  void handle(const PeerDisconnected& e);
  void handle(const NetworkChanged& e);
  void handle(LunCompleted& e);
  void handle(const QuorumPathsSeen& e) { quorum_paths_ = e.paths; }
  void handle(const MonitorStarted&);
  void handle(const MonitorDied& e);
  void handle(const LeftSwept& e);
  void handle(const MonitorSaid& e);
  void handle(const ApiRequested& e) { api_handler_.on_request(e); }
  void handle(const ApiClosed& e) { api_handler_.on_closed(e.client); }
  void handle(const LoadSampled& e);
  void handle(const ReadinessChecked& e);
  void handle(const TransactionAsked& e);
  void handle(const StopRequested& e);
  void handle(const FilesCaptured& e) { checkpoints_.on_captured(e, now_); }
  void handle(const FilesRestored& e) { checkpoints_.on_restored(e, now_); }
  void handle(const Planned& e) { api_handler_.on_planned(e); }
  void handle(const ConnectivityProbed& e) { connectivity_.on_probed(e, now_); }
  void handle(const HealthChecked& e) { connectivity_.on_health_checked(e, now_); }
  void handle(const FenceAgentFinished& e) { fencing_.on_agent_finished(e, now_); }
  void learn_roster(NodeId from, const wire::Roster& roster);
  void run_timers();
  std::optional<uint64_t> logged() const;
  void extend_authority();
  void follow_lun_outage();
  bool can_leave(const Stopping& stopping) const;
  bool may_be_in_maintenance() const;
  void continue_stopping();
  bool guards_alone() const;  // True for the last member while a removed node may still have a lease.
  void begin_stopping(const std::string& reason);
  // Returns the new state.
  Leaving& begin_leaving(const std::string& reason, bool hands_over = false);
  bool awaits_shutdown_mark() const;
  void continue_leaving();
  void leave_evicted();
  void leave_for_reset();
  void leave_for_restart(const std::string& reason);
  Duration stop_limit() const;
  void obey_timing();
  void obey_database();
  void follow_addresses(const Tree& nodes);
  void offer_roster(NodeSet to);
  static std::string too_old(uint64_t level);
  Instant deadline() const;

  // core_status.cc
  void fill_witnesses(api::QuorumStatus* status) const;
  bool in_view() const;         // Also true during a regroup.
  bool reads_database() const;  // True in the first view, until the database is loaded.

  // core_callbacks.cc
  ResetPromises::Callbacks promise_callbacks();
  // QuorumEvents
  void on_arbitrated(const ArbitrationResult& result) override;
  void on_rekey_needed(const std::string& reason) override;
  void on_superseded(const std::string& reason) override;
  void on_head_read() override {}
  void on_device_replaced(const std::string& device) override;
  // MembershipEvents
  void send_heartbeat(NodeId to, const wire::Heartbeat& heartbeat) override;
  void on_regroup_begun(RegroupCause cause, const std::string& detail) override;
  void on_view_installed(const View& previous, const View& now, NodeSet removed) override;
  void on_must_leave(const std::string& reason) override;
  bool connected(NodeId peer) const override { return connected_.contains(peer); }
  NodeSet configured() const override { return configured_; }
  NodeSet read_configured() const;
  bool has_diverged(const wire::ReplicaState& replica) const override;
  bool runs_resources() const override { return !failover_.all_stopped(); }
  bool may_be_worse_than(NodeSet rivals) const override;
  uint32_t functional_level() const override {
    return static_cast<uint32_t>(tree().get("cluster", cluster::FunctionalLevel));
  }
  std::string node_name(NodeId id) const override;
  void trace(const std::string& text) override { out_.trace.push_back(text); }
  // UpdateEvents
  void send_peers(NodeSet to, wire::Peer& message) override;
  void on_committed_update(wire::Update update, std::vector<ChangeNotice> notices) override;
  void on_tree_replaced() override;
  void set_aside_replica();
  void mark_start();
  void on_recovered(Instant now) override;
  void on_members_late(NodeSet members) override;
  void on_log_trouble(const std::string& reason) override;
  void on_replica_broken(const std::string& reason) override;
  void trace_update(const std::string& text) override { out_.trace.push_back(text); }
  uint64_t wall_ms() const override { return wall_ms_; }
  // FailoverHost
  const Tree& database() const override { return updates_.tree(); }
  NodeId self() const override { return config_.self; }
  NodeSet members() const override { return membership_.view().set(); }
  bool is_locker() const override { return membership_.is_owner(); }
  bool ready() const override { return updates_.ready() && membership_.phase() == Phase::member; }
  uint64_t wall_time_ms() const override { return wall_ms_; }
  Instant guard_until() const override { return membership_.guard_until(); }
  bool has_lease() const override { return now_ < membership_.lease_until(); }
  bool reports_left(NodeId node, const std::string& resource) const override;
  bool has_reset_promise(const std::string& group) const override {
    return fencing_.promises().may_start(group);
  }
  Incarnation incarnation() const override { return config_.incarnation; }
  NodeSet arriving() const override;
  uint16_t cluster_tag() const override { return tag_; }
  Load load_of(NodeId node) const override;
  bool updates_stalled() const override { return !lun_lost_at_.is_never(); }
  std::string quorum_device() const override { return config_.quorum_device; }
  bool sound(NodeId node) const override;
  Instant member_since(NodeId node) const override;
  void propose(const Transaction& transaction, std::string cause,
               std::function<void(const Status&)> done) override;
  void order(monitor::Order order) override;
  bool files_ready(const std::string& resource) override { return checkpoints_.may_start(resource, now_); }
  std::string files_start_problem(const std::string& resource) override {
    return checkpoints_.readiness_problem(resource);
  }
  bool take_files_failure(const std::string& resource) override {
    return checkpoints_.take_start_failure(resource);
  }
  bool files_kept(const std::string& resource) override { return checkpoints_.may_leave(resource); }
  void files_used(const std::string& resource, bool runs) override {
    checkpoints_.used(resource, runs, now_);
  }
  void files_lost(const std::string& resource) override { checkpoints_.lost(resource); }
  // The remaining functions of CheckpointHost.
  bool may_write_lun() const override {
    return quorum_.may_write() && !leaving() && !replacement_.holds_files();
  }
  MajorityLog* majority_log() override { return quorum_.has_witnesses() ? &majority_log_ : nullptr; }
  Extent file_region() const override;
  void send_to_locker(const wire::CheckpointPut& put) override;
  void order_files(FileOrder order) override { out_.files.push_back(std::move(order)); }
  void files_changed() override { failover_.look_again(); }
  void event(std::string kind, std::string object, std::string old_value, std::string new_value,
             std::string cause) override;

  CoreConfig config_;
  uint16_t tag_;
  Output out_;
  Instant now_;
  uint64_t wall_ms_ = 0;
  LunQueue lane_;
  std::vector<QuorumPathsSeen::Path> quorum_paths_;
  LunQueue successor_;  // For the replacement LUN.
  QuorumManager quorum_;
  LogManager log_;
  Membership membership_;
  UpdateManager updates_;
  MajorityLog majority_log_;
  FailoverManager failover_;
  Confirmation confirmation_;
  CheckpointManager checkpoints_;
  QuorumReplacement replacement_;
  WitnessChange witness_change_;
  LeaseEnforcement lease_enforcement_;
  Maintenance maintenance_;
  Connectivity connectivity_;
  ReadinessReport readiness_{*this, connectivity_};
  NodeFencing fencing_;
  LiveReports live_reports_;
  SpaceReports space_reports_;
  ApiHandler api_handler_;
  NodeSet configured_;  // Cached from the tree, because every heartbeat needs it.

  NodeSet connected_;
  std::map<NodeId, std::string> software_;
  std::map<int, bool> network_up_;
  std::set<std::string> monitors_wanted_;  // The separate monitors, as last requested.
  Load load_;
  struct Heartbeat {
    Incarnation incarnation;
    std::string payload;
  };
  std::map<NodeId, Heartbeat> newest_;  // The newest heartbeat of each node.
  wire::Heartbeat heartbeat_;           // Reused to avoid allocations.
  bool nothing_new_ = false;            // This step only handled a duplicate heartbeat.
  Instant expected_deadline_ = Instant::infinite();
  bool tree_changed_ = false;
  uint64_t roster_sequence_ = 0;
  bool roster_due_ = false;  // Send the roster to non-members after this step.

  NodeLife life_ = Serving();
  bool knows_database_ = false;
  bool start_marker_due_ = false;
  Instant lun_lost_at_;  // since when no member reaches the quorum LUN; never: a member reaches it
  Instant regroup_at_;
  uint64_t log_level_ = own_log_level;
};

}  // namespace holdfast::core
