// The promises of docs/internals/protocols/failover.md, as a model that shares no code with the scheduler.
//
// The caller reports what it does to the cluster, and which owners and running programs it sees. The model
// answers with a violation, or an empty string. Times are in seconds. Each group has a main
// resource and a side resource, and the side resource is the one that restricts the owners.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

namespace holdfast::sim::policy {

inline constexpr double never = 1e18;

struct Node {
  bool up = true;
  bool paused = false;
  bool draining = false;
  bool crashed = false;  // or has stopped: its groups are taken over, not drained
  double back_since = 0;
  int crashes = 0;
  double quarantined_until = 0;
};

struct Group {
  std::string name;
  // Settings.
  std::vector<int> preferred;
  std::set<int> possible;        // empty: all
  std::map<int, double> vetoes;  // until when
  int after = -1;                // index of the group that it depends on
  bool apart = false;            // has the anti-affinity class
  bool failback = false;
  bool in_window = true;
  bool cold_start_offline = false;
  bool priority_zero = false;
  int failback_delay = 0;
  int start_delay = 0;
  int restart_action = 2;
  int restart_threshold = 3;
  int failover_threshold = 1;
  int retry = 0;
  bool forgets_failures = false;  // RestartPeriod is shorter than the time between two failures
  bool wanted = false;

  // State.
  int owner = 0;
  bool runs = false;           // the main resource
  bool started = false;        // on this owner, and wanted ever since
  int move_to = 0;             // as the administrator asked
  int heading = 0;             // the destination of a move in progress, or the owner
  int came_from = 0;           // the source of a planned move
  double held_at = never;      // when that move has held
  bool has_gone_back = false;  // to the source, which ends the drain for this group
  bool fails_over = false;
  bool failed = false;
  bool is_retried = false;
  double owned_since = 0;
  double down_until = 0;  // after the restarts are used up
  double cold_until = 0;  // 0: placed since the cluster started
  double waiting_since = never;
  double first_waited = never;  // a ban that comes and goes need not restart the timeout
  int failures = 0;
  int failovers = 0;
  int failbacks = 0;
  std::set<int> returned;
};

class Model {
 public:
  std::map<int, Node> nodes;
  std::vector<Group> groups;
  bool enforced = false;
  int wait_delay = 0;
  int dependency_timeout = 0;
  int quarantine_threshold = 0;
  double now = 0;

  bool would_wait(const Group& group) const;
  void node_leaves(int id, bool crashed, bool counted);
  void node_returns(int id);
  void node_resumes(int id);
  void cluster_starts();
  void resource_fails(Group& group);
  static void forgive(Group& group);
  void periods_end();

  std::string owner_changes(Group& group, int to);
  std::string starts(Group& group, int node);
  std::string stops(Group& group) const;
  void advance(double time);

  // Returns something that the cluster must be doing now.
  std::string due() const;
  bool can_take(const Group& group, int id) const;

 private:
  bool permitted(const Group& group, int id) const;
  bool has_neighbour(const Group& group, int id) const;
  int penalty(const Group& group, int id) const;
  std::vector<int> best_nodes(const Group& group, bool after_failure) const;
  bool waits_for_preferred(const Group& group) const;
  bool must_leave(const Group& group) const;
  int failback_target(const Group& group, double slack) const;
  bool may_be_retried_on(const Group& group, int id) const;
  bool could_start(const Group& group) const;
  std::string check_owner(Group& group, int to) const;
};

}  // namespace holdfast::sim::policy
