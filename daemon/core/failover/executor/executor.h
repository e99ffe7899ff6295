// Executor: every node's half of the failover manager: makes the committed ownership true with the local
// resource monitor, restarts what fails, and reports states. It never acts on what is not committed.
// Invariants:
//   R1  a resource is ordered online only on the committed owner of its group, in the present generation.
//   R2  providers are online before their dependents, dependents offline before their providers.
//   R3  what no reservation guards is not ordered online while a removed node may still run it: before
//       guard_until(), unless its last owner has released it and says that this was over by then.
//   R4  nothing is ordered online before this life's `Joins` is committed: a takeover that was decided while
//   this
//       node was away is then either committed already, or can no longer be.
//   R5  a release counts only as long as the group's key is as it was when everything had ended.
//   (Of alternatives in Dependencies, R2 concerns the last one that a dependent rests on.)
//   R6  a resource that runs stays in its monitor; another one takes it when it next comes online.
//   R7  what could not be ended is stuck: its group is not released, and no other node starts it, until it
//   has ended.
#pragma once

#include <deque>
#include <map>
#include <set>
#include <string>

#include "core/failover/executor/local_monitors.h"
#include "core/failover/placement/agenda.h"
#include "core/failover/placement/failover_host.h"
#include "core/failover/placement/policy.h"
#include "model/schema/claims.h"
#include "model/state/dependency_graph.h"
#include "model/state/facts.h"
#include "model/state/supervised.h"

namespace holdfast::core {

class Executor {
 public:
  explicit Executor(FailoverHost& host) : host_(host) {}

  // Looks at the groups on its agenda, and returns how many.
  size_t evaluate(Instant now);
  void look_again() { agenda_.add_all(); }
  // Only the groups whose resources the monitor has spoken of: all that has changed since.
  void evaluate_reported(Instant now);
  bool has_reports() const { return !reported_.empty(); }
  void on_report(monitor::Report report, Instant now);
  void on_committed(const std::vector<ChangeNotice>& notices);
  void monitor_started(const MonitorStarted& started) { monitors_.started(started); }
  // A monitor has outlived the last life of the service, and its resources with it.
  void adopt(const monitor::Handover& handover, Instant now);
  // Something was adopted, and the cluster has not agreed yet that it is still this node's (R4).
  bool on_probation() const { return adopted_ && !announced_; }
  void monitor_died(const MonitorDied& death, Instant now);
  void left_swept(const LeftSwept& swept);
  // Names of those that should run beside the shared one.
  const std::set<std::string>& monitors() const { return monitors_.wanted(); }
  // The view changed: state proposals of before may have been lost.
  void reset_proposals() { busy_.clear(); }
  // Membership is lost: everything is terminated, nothing is started any more.
  void terminate_all(Instant now);
  // Returns true if the value changed. See FailoverManager::set_stopping().
  bool set_stopping(bool stopping) { return std::exchange(stopping_, stopping) != stopping; }
  bool all_stopped() const;
  bool all_offline() const;
  bool owns_nothing() const;
  // A resource, if any, that could not be ended here although its group has another owner by now.
  const std::string& beside_owner() const { return beside_owner_; }
  void excuse_departure() { excused_ = true; }
  // Its programs and addresses stand still, because the working lease of this node lapsed.
  std::vector<std::string> held() const;
  // Removed nodes have no lease any more, and have had time to hold what they ran (R3).
  Instant guard_until() const;
  Instant next_deadline() const { return wake_at_; }
  // Something waited for the working lease of this node, and it is there.
  bool got_lease() const { return awaits_lease_ && host_.has_lease(); }
  void check_invariants() const;

 private:
  enum class Phase : uint8_t {
    closed,  // not known to the monitor
    offline,
    online_pending,
    online,
    offline_pending,
    terminating,
    stuck,  // it could not be ended: it may still run
    failed  // has ended, and is not started again by itself
  };
  struct Local {
    std::string group;
    std::string monitor;  // that runs it, or is to; local_monitors.h
    bool wanted = false;  // it is to come online as soon as it can
    bool alone = false;   // its plug-in has ended a monitor that it shared
    Phase phase = Phase::closed;
    uint64_t order = 0;       // the newest order, 0: not open; reports of older ones are dropped
    uint64_t generation = 0;  // in which it was started
    uint64_t online_in = 0;   // the last generation in which it came online, and when
    Instant online_since;
    Instant ordered_at;        // to come online; never: by an earlier life
    bool handed_over = false;  // to this node, as its order said
    Instant deadline;          // of a pending phase, should the monitor not keep it; stuck: next terminate
    std::deque<Instant> failures;  // within RestartPeriod
    Instant not_before;            // RestartDelay
    bool started_here = false;     // and wanted ever since, so it restarts in place
    bool exhausted = false;        // no more restarts here
    bool restarting = false;       // failed, waits for its restart
    bool play_failure = false;     // an administrator asked for a failure
    bool count_failure = false;    // terminating: when that has ended; failed: when the database is known
    bool hangs = false;            // terminating: its plug-in does not return
    bool left = false;             // stuck: its monitor is gone, only a sweep can end it
    bool unswept = false;          // left, and no sweep has looked at it yet
    std::string told;              // what the database says of it in `Left`; empty: nothing
    uint64_t clear_in = 0;         // the generation in which no removed node can run it any more (R3)
    bool replaced = false;         // the resource was created again or changed its group: close the instance
    std::string claim;  // the object with which it was started; empty: none, or unknown after an adoption
    bool inherits_object = false;  // another resource may have used its object on a node that was removed
    bool held = false;
    bool uses_files = false;                          // as the host was told
    uint64_t restart = 0;                             // the restart request that its last start fulfilled
    size_t context = 0;                               // context_hash() of the last ONLINE or REFRESH
    std::optional<failover::StartSettings> settings;  // of its last start; unknown after an adoption
    std::string message;
    std::vector<std::string> published;
  };
  static bool active(const Local& l) {
    return l.phase != Phase::closed && l.phase != Phase::offline && l.phase != Phase::failed;
  }
  static bool pending(const Local& l) {
    return l.phase == Phase::online_pending || l.phase == Phase::offline_pending ||
           l.phase == Phase::terminating;
  }

  using Resources = std::vector<failover::ResourceFacts>;  // of one group

  // A group of this node as its last evaluation read it. Kept while resources start or stop, so that a report
  // costs time only for the neighbours of its resource. The vectors have one entry for each resource.
  struct GroupRun {
    failover::GroupFacts group;
    Resources resources;
    std::vector<Local*> locals;
    failover::DependencyGraph graph;
    std::vector<bool> sound;  // online and staying online, like everything that it needs
    bool may_run = false;
    bool may_repair = false;
    bool overrides_maintenance = false;
    Fitness permission;  // of a stopped group to start on this node
  };

  void evaluate_group(const failover::GroupFacts& group, const std::vector<std::string>& names, Instant now);
  bool group_may_run(const failover::GroupFacts& group) const;
  bool at_rest(const failover::GroupFacts& group, const std::vector<std::string>& resources) const;
  bool announced();
  void ask_for_failover(const failover::GroupFacts& group, const Resources& resources);
  void watch_deadlines(const std::string& name, Local& local, Instant now);
  bool may_start(const GroupRun& run, const failover::ResourceFacts& resource, Local& local, Instant now);
  bool is_permitted(const GroupRun& run, const std::string& resource, Local& local) const;
  void reset_states(Edit& edit) const;
  bool is_stopping() const;
  void retire_if_replaced(const std::string& name, Local& local, Instant now);
  bool claim_is_free(const failover::ResourceFacts& resource, Local& local) const;
  void release_claims(Edit& edit, const failover::GroupFacts& group, const std::string& resource,
                      Instant now);
  bool any_stuck(const std::vector<std::string>& resources) const;
  void keep_left(const std::vector<Left>& left);
  void renew_left(Edit& edit, uint64_t joins);
  void excuse(Edit& edit, const std::string& node) const;
  void tell_left();
  void evaluate_resource(const GroupRun& run, size_t i, Instant now);
  void drive(const GroupRun& run, size_t i, Instant now);
  void publish(const failover::GroupFacts& group, const std::vector<std::string>& resources, Instant now);
  void add_states(Edit& edit, std::string& what, const failover::GroupFacts& group,
                  const std::vector<std::string>& resources) const;
  void fail_resource(const std::string& name, Local& local, const std::string& why, Instant now);
  void on_offline(const std::string& name, Local& local, const monitor::Report& report, Instant now);
  void on_failed(const std::string& name, Local& local, const monitor::Report& report, Instant now);
  bool still_hangs(const std::string& name, Local& local, const monitor::Report& report, Instant now);
  void start_anew(Local& local);
  bool ready(const Local& local) const { return monitors_.ready(local.monitor); }
  void choose_monitor(const failover::ResourceFacts& resource, Local& local);
  void close_instance(const std::string& name, Local& local);
  void end_idle_monitors();
  void send(const std::string& name, Local& local, monitor::Order::Action action, Instant now);
  void fill_online(monitor::Order& order, const std::string& name) const;
  static size_t context_hash(const monitor::Order& order);
  void refresh(const std::string& name, Local& local);
  void drop_deleted(Instant now);
  static uint64_t published_state(const Local& local);
  // executor_dependencies.cc
  GroupRun read_run(const failover::GroupFacts& group, const std::vector<std::string>& names);
  bool advance(GroupRun& run, const std::set<std::string>& reported, Instant now);
  static bool is_sound(const GroupRun& run, size_t i);
  static bool provided(const GroupRun& run, size_t i);
  static bool needed(const GroupRun& run, size_t i);
  bool alternative_comes(const failover::ResourceFacts& resource) const;
  static bool is_wanted(const GroupRun& run, size_t i);
  static bool restart_is_due(const GroupRun& run, size_t i);

  // executor_supervision.cc
  void end_supervision(Edit& edit, const failover::GroupFacts& group,
                       const std::vector<std::string>& resources, Instant now);
  void add_pending_changes(Edit& edit, const std::string& resource);
  void check_supervised_groups(Instant now);

  // executor_guard.cc
  Instant guard_until(const std::string& resource) const;
  void allow_for_holds(const failover::GroupIndex& index, Instant now);
  bool clear(const failover::GroupFacts& group, const std::string& resource, Local& local, Instant now);
  // executor_turn.cc
  bool its_turn(const failover::GroupFacts& group, Instant now);
  void end_turn(const failover::GroupFacts& group);
  void wake(Instant at);

  struct Turn {  // of a group to start, among the others
    uint64_t generation = 0;
    Instant since;    // this node has the group
    Instant waiting;  // for the groups that it depends on
    bool came = false;
  };

  FailoverHost& host_;
  std::map<std::string, Local> locals_;
  std::vector<std::string> deleted_;  // of those, what the database has no more and has not ended yet
  failover::Agenda agenda_;
  std::map<std::string, std::set<std::string>> reported_;  // resources, by group
  std::set<std::string> busy_;                             // groups with a state proposal under way
  std::map<std::string, std::string> failover_asked_;      // group -> why this node gave it up
  std::map<std::string, Instant> unpublished_since_;       // groups whose states in the database are behind
  std::map<std::string, Turn> turns_;                      // by group
  std::map<std::string, Instant> supervised_;              // groups, and when to check them again
  LocalMonitors monitors_;
  std::map<std::string, GroupRun> runs_;
  std::multimap<std::string, std::string> former_claims_;
  bool stopping_ = false;
  bool lost_ = false;
  bool announcing_ = false, announced_ = false;  // R4
  bool adopted_ = false;
  bool excused_ = false;
  bool telling_left_ = false;
  bool awaits_lease_ = false;
  std::string beside_owner_;
  uint64_t next_order_ = 1;
  Instant all_held_at_;  // on the nodes that were removed
  Instant wake_at_ = Instant::infinite();
};

}  // namespace holdfast::core
