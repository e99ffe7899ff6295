// Runs several failover managers over one ordered log, with fake monitors in virtual time. Updates arrive
// late, proposals survive view changes, and resources can be slow, fail or hang. Each step checks I3 and the
// dependency order.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <queue>
#include <set>
#include <string>
#include <vector>

#include "base/tests/random.h"
#include "core/failover/failover_manager.h"

namespace holdfast::core {
constexpr Duration soon = Duration::seconds(3);
}  // namespace holdfast::core

namespace holdfast::core::testing {

// How the fake monitors treat a resource.
struct Behaviour {
  Duration online = Duration::milliseconds(5);
  Duration offline = Duration::milliseconds(5);
  bool online_fails = false;
  std::set<uint64_t> online_fails_on;      // on these nodes
  ErrorCode online_error = ErrorCode::ok;  // of these failures
  bool online_hangs = false;               // Hangs until it is terminated.
  bool offline_hangs = false;
  bool offline_fails = false;
  int terminate_fails = 0;  // The number of failing attempts.
  bool terminate_hangs = false;
  bool outlives_monitor = false;  // The cleanup cannot stop it either.
  bool measures_space = false;    // It answers check requests, like a file system.
  bool is_full = false;
};

class FakeCluster;

class FakeNode : public FailoverHost {
 public:
  struct Resource {
    monitor::State state = monitor::OFFLINE;
    bool live = false;    // A part of the resource may be running.
    bool fenced = false;  // a new owner preempted it
    uint64_t generation = 0;
    uint64_t order = 0;  // The pending order. A later order cancels it.
    std::string type, monitor;
    monitor::Order last_online;
  };
  struct Request {
    Transaction transaction;
    std::string cause;
    std::function<void(const Status&)> done;
    bool ordered = false;
  };

  FakeNode(FakeCluster& cluster, NodeId id) : cluster_(cluster), id_(id) {}

  const Tree& database() const override { return tree; }
  NodeId self() const override { return id_; }
  NodeSet members() const override;
  bool is_locker() const override;
  bool ready() const override { return ready_now; }
  uint64_t wall_time_ms() const override;
  Instant guard_until() const override { return guard; }
  bool has_lease() const override { return leased; }
  uint16_t cluster_tag() const override { return 7; }
  Load load_of(NodeId) const override { return {}; }
  bool reports_left(NodeId node, const std::string& resource) const override;
  bool sound(NodeId node) const override;
  void propose(const Transaction& transaction, std::string cause,
               std::function<void(const Status&)> done) override;
  void order(monitor::Order order) override;
  void event(std::string, std::string, std::string, std::string, std::string) override {}
  bool files_kept(const std::string& resource) override { return resource != files_under_way; }

  std::unique_ptr<FailoverManager> manager;  // Null while the node is down.
  uint64_t life = 0;
  bool leased = true;
  int refusals = 0;             // The number of orders that find an expired lease.
  std::string files_under_way;  // The resource whose capture is pending.
  std::map<std::string, uint64_t> monitor_lives;
  std::set<std::string> monitors, running;  // The requested and the started separate monitors.
  void end_monitor(const std::string& monitor);
  void forget_monitors();
  std::function<bool()> same_monitor(const std::string& monitor);  // Tests that it has not died since.
  bool lost = false;  // Removed from the view, and stopping its resources.
  bool ready_now = false;
  bool lease_lapsed = false;
  Instant guard;
  Tree tree;
  size_t applied = 0;
  std::map<uint64_t, Request> requests;
  uint64_t next_request = 1;
  std::map<std::string, Resource> resources;
  std::map<std::string, Resource> left;  // without a monitor
  std::vector<Left> all_left() const;

 private:
  FakeCluster& cluster_;
  NodeId id_;
};

class FakeCluster {
 public:
  FakeCluster(int nodes, uint64_t seed);

  // Faults and administrators.
  void start(int id);
  void kill(int id);     // Kills the node with all resources.
  void restart(int id);  // Restarts only holdfastd.
  // Removes a live node, which stops its resources. It is reset if a stop fails.
  void cut_off(int id);
  void regroup();  // Keeps the members, but may change the locker.
  // An empty name selects the shared monitor.
  void kill_monitor(int id, const std::string& monitor = {}, const std::string& faulting_plugin = {});
  void fail(const std::string& resource);
  // Replaces the published values of the online resource.
  void publish(const std::string& resource, const std::map<std::string, std::string>& values);
  void command(Edit edit);  // Commits an edit as an administrator.

  void run(Duration d);
  bool run_until(const std::function<bool()>& condition, Duration limit);

  // Accessors for tests.
  const Tree& tip() const { return tip_; }
  NodeId owner(const std::string& group) const { return NodeId{tip_.number("groups/" + group, "Owner")}; }
  bool online(const std::string& group) const;  // Checks both the database and the monitors.
  bool up(int id) const { return members_.contains(NodeId{static_cast<uint64_t>(id)}); }
  std::string text() const;

  std::map<int, FakeNode> nodes;
  std::map<std::string, Behaviour> behaviours;
  Random random;
  Instant now{1'000'000'000};
  Duration delay_max = Duration::milliseconds(2);
  Duration lease = Duration::milliseconds(300);
  uint64_t wall_ms_at_0 = 1'700'000'000'000;  // The wall-clock time at Instant 0.
  NodeSet unsound;                            // members that are not heard everywhere
  size_t updates = 0;                         // ordered so far
  bool sweeps_fail = false;                   // The cleanup itself fails, with an unknown result.
  std::string failure;                        // the first broken property
  std::vector<std::string> log;
  void note(const std::string& line);

 private:
  friend class FakeNode;
  struct Fact {
    Instant at;
    uint64_t number;
    std::function<void()> what;
    bool operator<(const Fact& o) const { return at != o.at ? at > o.at : number > o.number; }
  };
  struct Update {
    Transaction transaction;
    uint64_t origin, life, request;
  };
  void after(Duration d, std::function<void()> what) {
    facts_.push({now + d, next_fact_++, std::move(what)});
  }
  Duration delay() {
    return Duration{static_cast<int64_t>(random.below(static_cast<uint64_t>(delay_max.ns) + 1))};
  }
  void install(NodeSet members);
  void dispatch(int id, uint64_t request);
  void order_update(int id, uint64_t life, uint64_t request);
  void apply(FakeNode& node, size_t through);
  void finish(FakeNode& node, const std::string& resource, uint64_t order, monitor::State state,
              uint32_t error);
  void report(FakeNode& node, monitor::Report report);
  void measure(const std::string& resource, const std::string& request);
  void end_incarnation(FakeNode& node);
  void sweep(FakeNode& node);
  void sweep_at_last(FakeNode& node, const std::string& monitor);
  void run_monitors(FakeNode& node);
  void start_monitor(FakeNode& node, const std::string& monitor, Duration after);
  void settle();
  void check();
  void broken(const std::string& what);

  std::priority_queue<Fact> facts_;
  uint64_t next_fact_ = 0;
  uint64_t view_ = 0;
  NodeSet members_, previous_ready_;
  NodeId locker_;
  Instant guard_;
  Tree tip_;
  std::vector<Update> log_;
};

// Groups g1, g2 ... of a disk, a file system on it, an address, and a program that needs both.
void make_groups(FakeCluster& cluster, int count, bool with_disk = true);

}  // namespace holdfast::core::testing
