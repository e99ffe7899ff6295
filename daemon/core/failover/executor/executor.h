// The executor runs on every node. It orders one ResourceMachine for each resource, so that they match the
// committed ownership, and publishes their states.
//
// Invariants:
//   R1  A resource starts only on the committed owner of its group, in the current generation.
//   R2  Providers start before their dependents, and stop after them.
//   R3  A resource that is not disk-fenced starts only when no removed node can still run it.
//   R4  Nothing starts before the `Joins` of this incarnation is committed.
//   R5  A release is valid only while the group's key is unchanged since all resources stopped.
//   R6  A running resource stays in its monitor.
//   R7  If a resource fails to stop, its group is not released, and no other node starts it.
//   R8  A group starts after the groups that it requires, and after its rivals have stopped here.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "core/failover/executor/local_monitors.h"
#include "core/failover/executor/resource_machine.h"
#include "core/failover/placement/dirty_groups.h"
#include "core/failover/placement/failover_host.h"
#include "core/failover/placement/node_failures.h"
#include "core/failover/placement/policy.h"
#include "core/failover/placement/relation_state.h"
#include "model/relations/dependency_graph.h"
#include "model/schema/claims.h"
#include "model/state/facts.h"
#include "model/state/group_state.h"
#include "model/state/supervised.h"

namespace holdfast::core {

class Executor {
 public:
  explicit Executor(FailoverHost& host) : host_(host) {}

  // Evaluates the dirty groups, and returns their number.
  size_t evaluate(Instant now);
  void look_again() { dirty_groups_.add_all(); }
  // Evaluates only the groups with new monitor reports. Nothing else may have changed.
  void evaluate_reported(Instant now);
  bool has_reports() const { return !reported_.empty(); }
  void on_report(monitor::Report report, Instant now, bool is_adoption = false);
  void on_committed(const std::vector<ChangeNotice>& notices);
  void monitor_started(const MonitorStarted& started) { monitors_.started(started); }
  // Adopts a monitor and its resources from the previous incarnation.
  void adopt(const monitor::Handover& handover, Instant now);
  // True while adopted resources wait for the cluster to confirm their ownership (R4).
  bool on_probation() const { return adopted_ && !announced_; }
  void monitor_died(const MonitorDied& death, Instant now);
  void left_swept(const LeftSwept& swept, Instant now);
  // The monitors that should run in addition to the shared monitor.
  const std::set<std::string>& monitors() const { return monitors_.wanted(); }
  // Call after a view change, which can lose proposals.
  void reset_proposals() { busy_.clear(); }
  // Force-stops all resources after the loss of membership, and starts no more.
  void terminate_all(Instant now);
  // Returns true if the value changed. See FailoverManager::set_stopping().
  bool set_stopping(bool stopping) { return std::exchange(stopping_, stopping) != stopping; }
  bool all_stopped() const;
  bool all_offline() const;
  bool owns_nothing() const;
  bool is_active(const std::string& group) const;  // True if a resource of the group may be running here.
  // Names a resource that failed to stop here although its group has a new owner, if there is one.
  const std::string& beside_owner() const { return beside_owner_; }
  void excuse_departure() { excused_ = true; }
  // Lists the resources that are suspended because the lease has expired.
  std::vector<std::string> held() const;
  // Passes the present state of each local resource, which the database may not have yet.
  using StateVisitor =
      std::function<void(const std::string& resource, ResourceState, const std::string& message,
                         const std::vector<std::string>& published)>;
  void visit_states(const StateVisitor& visit) const;
  // Makes the group's running resources repeat their checks. Returns the number of the request.
  uint64_t request_checks(const std::string& group);
  std::vector<std::pair<std::string, Space>> measured_space() const;  // of the local file systems
  // The time by which all removed nodes have lost their lease and suspended their resources (R3).
  Instant guard_until() const;
  Instant next_deadline() const { return wake_at_; }
  // True if a resource was waiting for the lease, which is now valid.
  bool got_lease() const { return awaits_lease_ && host_.has_lease(); }
  void check_invariants() const;

 private:
  using Machine = ResourceMachine;
  struct Start {  // The last start of a resource.
    uint64_t generation = 0;
    Instant ordered_at;        // Never, if the resource was adopted.
    bool is_handover = false;  // The last owner has stopped the resource in order.
    bool has_succeeded = false;
    uint64_t restart = 0;  // The restart request that it fulfils.
    std::string claim;     // The object that it uses. Empty if there is none, or after an adoption.
    std::optional<failover::StartSettings> settings;  // Unknown after an adoption.
    uint64_t survivor_request = 0;                    // The SurvivorRequestedAt that it grants.
    bool is_revoked = false;                          // A relation has begun to stop its group.
  };
  struct Outage {                  // of a disk, or of the disks below a resource
    Instant since;                 // Never, unless the resource is a disk that does not answer.
    Instant excused_until;         // Failures do not count until then.
    Instant checks_excused_until;  // Failed checks are no failures until then.
    bool is_late = false;          // The disk has been missing since its start.
    bool is_open(Instant now) const { return !since.is_never() || now < excused_until; }
  };
  struct FullDisk {          // of a resource that has failed
    std::string filesystem;  // Empty, unless that file system was full at the failure.
    Instant since;           // the first such failure
    uint64_t request = 0;    // the newest request for a measurement
    Instant requested_at;
    bool is_measuring = false;  // The failure is counted when the answer has arrived.
  };
  struct Local {
    Machine machine;
    std::string group;
    std::string monitor;  // Its current or future monitor (local_monitors.h).
    uint64_t order = 0;   // The newest order, or 0 if the monitor does not know the resource.
    size_t context = 0;   // context_hash() of the last ONLINE or REFRESH
    Start start;
    Outage outage;
    std::string silent_disk;  // An online disk that does not answer, and that the resource is or needs.
    FullDisk full_disk;
    uint64_t check_request = 0;    // the newest for its plug-in
    uint64_t clear_in = 0;         // The generation in which no removed node can still run it (R3).
    std::string told;              // Its `Left` note in the database, if any.
    bool wanted = false;           // The resource should start as soon as possible.
    bool started_here = false;     // and wanted ever since, so it restarts in place
    bool alone = false;            // Its plug-in has crashed a shared monitor.
    bool replaced = false;         // The resource may have been created again, or have changed its group.
    bool inherits_object = false;  // Another resource may have used its object on a node that was removed.
    bool uses_files = false;       // As last reported to the host.
    bool awaits_storage = false;   // As last sent to the monitor.
  };
  static bool active(const Local& local) { return local.machine.is_active(); }
  static bool online(const Local& local) { return local.machine.is<Machine::Online>(); }

  using Resources = std::vector<failover::ResourceFacts>;  // The resources of one group.

  // A group of this node as its last evaluation read it. Kept while resources start or stop, so that a report
  // costs time only for the neighbours of its resource. The vectors have one entry for each resource.
  struct GroupRun {
    failover::GroupFacts group;
    Resources resources;
    std::vector<Local*> locals;
    failover::DependencyGraph graph;
    std::vector<bool> switched_off;  // The resource, or a provider that it needs, is not wanted online.
    std::vector<bool> sound;         // online and staying online, like everything that it needs
    std::vector<bool> goals;         // should run now
    bool may_run = false;
    bool overrides_maintenance = false;
    bool awaits_required = false;    // Stopped resources must not start yet (R8).
    bool awaits_dependents = false;  // Online resources must not stop yet (R8).
    bool is_active = false;          // The wanted state of ActiveGeneration.
    Fitness permission;              // of a stopped group to start on this node
  };

  void evaluate_group(const failover::GroupFacts& group, const std::vector<std::string>& names, Instant now);
  bool group_may_run(const failover::GroupFacts& group) const;
  bool at_rest(const GroupRun& run, Instant now) const;
  bool announced(Instant now);
  void ask_for_failover(const failover::GroupFacts& group, const Resources& resources);
  void settle(const std::string& name, Local& local, Instant now);
  void count_failure(const std::string& name, Local& local, Instant now);
  void terminate(const std::string& name, Local& local, Instant now);
  bool may_start(const GroupRun& run, const failover::ResourceFacts& resource, Local& local, Instant now);
  bool is_permitted(const GroupRun& run, const std::string& resource, Local& local) const;
  void recognize_old_failures(Instant now);
  void publish_old_monitor();
  void reset_states(Edit& edit) const;
  bool is_stopping() const;
  void retire_if_replaced(const std::string& name, Local& local, Instant now);
  bool claim_is_free(const failover::ResourceFacts& resource, Local& local) const;
  void release_claims(Edit& edit, const failover::GroupFacts& group, const std::string& resource,
                      Instant now);
  bool any_stuck(const std::vector<std::string>& resources) const;
  void keep_left(const std::vector<Left>& left, Instant now);
  void renew_left(Edit& edit, uint64_t joins);
  void excuse(Edit& edit, const std::string& node) const;
  void publish_failed_stops();
  void evaluate_resource(const GroupRun& run, size_t i, Instant now);
  void drive(const GroupRun& run, size_t i, Instant now);
  void publish(const GroupRun& run, const std::vector<std::string>& resources, Instant now);
  std::vector<std::string> published_of(const std::string& name, const Local& local) const;
  void add_states(Edit& edit, std::string& what, const failover::GroupFacts& group,
                  const std::vector<std::string>& resources) const;
  bool ready(const Local& local) const { return monitors_.ready(local.monitor); }
  void choose_monitor(const failover::ResourceFacts& resource, Local& local);
  void close_instance(const std::string& name, Local& local);
  void end_idle_monitors();
  void send(const std::string& name, Local& local, monitor::Order::Action action, Instant now);
  void fill_online(monitor::Order& order, const std::string& name) const;
  static size_t context_hash(const monitor::Order& order);
  void refresh(const std::string& name, Local& local);
  void drop_deleted(Instant now);
  // executor_dependencies.cc
  GroupRun read_run(const failover::GroupFacts& group, const std::vector<std::string>& names, Instant now);
  bool advance(GroupRun& run, const std::set<std::string>& reported, Instant now);
  static bool is_sound(const GroupRun& run, size_t i);
  static bool provided(const GroupRun& run, size_t i);
  static bool needed(const GroupRun& run, size_t i);
  static bool storage_has_failed(const GroupRun& run, size_t i);
  bool alternative_comes(const failover::ResourceFacts& resource) const;

  // executor_mirror.cc
  void add_mirror_parameters(const std::string& name, monitor::Order* order) const;
  uint64_t survivor_request(const std::string& name) const;
  bool has_new_record(const std::string& name, const Local& local) const;
  bool add_record(Edit& edit, const std::string& name, const Local& local) const;
  void end_survivor_request(Edit& edit, const std::string& name, ResourceState state) const;
  bool awaits_provider(const failover::ResourceFacts& resource) const;

  static bool restart_is_due(const GroupRun& run, size_t i);

  // executor_relations.cc
  failover::RelationState& relation_state();
  bool stops_for_relation(const GroupRun& run);
  void apply_relations(GroupRun& run);
  bool runs_here(const std::string& group) const;
  bool has_classmate(const failover::GroupFacts& group, bool restarts_in_place) const;
  bool has_rival(const failover::GroupFacts& group) const;
  bool awaits_dependents(const failover::GroupFacts& group, Instant now);
  Duration dependents_timeout() const;
  bool add_activity(Edit& edit, const GroupRun& run) const;

  // executor_supervision.cc
  bool has_lasted(const Local& local, Duration time, Instant now);
  void end_supervision(Edit& edit, const failover::GroupFacts& group,
                       const std::vector<std::string>& resources, Instant now);
  void add_pending_changes(Edit& edit, const std::string& resource);
  void check_supervised_groups(Instant now);

  // executor_outage.cc
  void follow_outages(const GroupRun& run, Instant now);
  void follow_disk_outage(const std::string& disk, Local& local, Instant now);
  bool is_outage_shared(const std::string& disk) const;
  void await_late_disk(const failover::ResourceFacts& resource, Local& local, Instant now);
  static std::string silent_disk_of(const GroupRun& run, size_t i);

  // executor_failures.cc
  void note_failure(const failover::ResourceFacts& resource, const Local& local, bool is_excused,
                    Instant now);
  NodeFailure own_failure(const std::string& group) const;
  OutagePhase outage_phase(const std::string& group) const;
  bool add_failure(Edit& edit, const GroupRun& run, Instant now);

  // executor_space.cc
  uint64_t next_check_request();
  std::vector<std::string> measured_providers(const failover::ResourceFacts& resource) const;
  bool is_full(const std::string& filesystem) const;
  bool is_on_full_disk(const failover::ResourceFacts& resource) const;
  void request_measurement(const std::vector<std::string>& filesystems, FullDisk* state, Instant now);
  bool awaits_measurement(const failover::ResourceFacts& resource, Local& local, Instant now);
  void restart_on_full_disk(const failover::ResourceFacts& resource, Local& local, Instant now);
  void follow_full_disk(const GroupRun& run, size_t i, Instant now);

  // executor_guard.cc
  Instant guard_until(const std::string& resource) const;
  void allow_for_holds(const failover::GroupIndex& index, Instant now);
  bool clear(const failover::GroupFacts& group, const std::string& resource, Local& local, Instant now);
  // executor_turn.cc
  bool its_turn(const failover::GroupFacts& group, Instant now);
  void end_turn(const failover::GroupFacts& group);
  void wake(Instant at);

  struct Turn {  // The state of a group that waits to start.
    uint64_t generation = 0;
    Instant since;    // When this node received the group.
    Instant waiting;  // When it began to wait for other groups.
    bool came = false;
  };
  struct StopWait {  // The state of a group that waits for its dependents to stop.
    Instant since;
    bool expired = false;
  };

  struct LastFailure {  // of a group on this node
    Instant at;
    std::optional<NodeFailure> unstored;
  };

  FailoverHost& host_;
  std::unique_ptr<failover::RelationState> relation_state_;  // Created on demand, until the next change.
  std::map<std::string, StopWait> stop_waits_;               // by group
  std::map<std::string, Local> locals_;
  std::vector<std::string> deleted_;  // Deleted resources that have not stopped yet.
  failover::DirtyGroups dirty_groups_;
  std::map<std::string, std::set<std::string>> reported_;  // resources, by group
  std::set<std::string> busy_;                             // Groups with a pending state proposal.
  std::map<std::string, std::string> failover_asked_;      // The reason for each requested failover.
  std::map<std::string, Instant> unpublished_since_;       // Groups whose stored states are outdated.
  std::map<std::string, Turn> turns_;                      // by group
  std::map<std::string, Instant> supervised_;              // groups, and when to check them again
  std::map<std::string, LastFailure> last_failures_;       // by group
  LocalMonitors monitors_;
  std::map<std::string, GroupRun> runs_;
  std::multimap<std::string, std::string> former_claims_;
  bool stopping_ = false;
  bool lost_ = false;
  bool announcing_ = false, announced_ = false;  // R4
  bool adopted_ = false, publishes_old_monitor_ = false;
  bool excused_ = false;
  bool publishing_failed_stops_ = false;
  bool awaits_lease_ = false;
  std::string beside_owner_;
  uint64_t next_order_ = 1;
  uint64_t check_requests_ = 0;  // the newest number
  Instant announced_at_;         // when this incarnation began to run groups
  Instant all_held_at_;          // When the removed nodes have suspended everything.
  Instant wake_at_ = Instant::infinite();
};

}  // namespace holdfast::core
