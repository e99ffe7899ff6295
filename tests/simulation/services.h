// The configured groups, and the places where the simulated machines really run them. The rules of a mixed
// history use this model, which shares no decisions with the scheduler or the executor.
#pragma once

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "model/state/group_state.h"
#include "simulation/world.h"

namespace holdfast::sim {

// A failback or a separation waits until its destination has been a member for this time.
constexpr Duration settling_time = Duration::seconds(60);
// Holdfast ignores a stored wall time that is further ahead than this.
constexpr Duration clock_tolerance = Duration::seconds(300);

class Services {
 public:
  struct Resource {
    // The sign on a machine that the resource runs. Without a sign, the model believes the database.
    enum class Sign : uint8_t { none, program, address, mount };
    std::string name, address;
    Sign sign = Sign::none;
    Target* disk = nullptr;
    std::string disk_to_reserve;  // Set while the message of a disk asks for 'holdfast disk reserve'.
    bool is_wanted = false;       // Its dependencies are wanted too.
    bool is_storage = false, is_disk = false, is_agent = false, is_service = false;
    std::set<int> permitted;
    // A veto expires by the wall clock. Until all clocks have passed its end, the nodes may disagree about
    // it.
    bool has_timed_veto = false;
    std::set<std::string> providers;  // direct and indirect
    uint64_t restart_action = 0;
    std::optional<uint64_t> retry_ms;
    bool fails_alone = false;  // It is new, or an administrator has just restarted it.
    core::ResourceState state = core::ResourceState::offline;
  };

  // An ordinary group, or one instance of a parallel group.
  struct Group {
    std::string name, definition;  // They differ only for an instance.
    std::vector<Resource> resources;
    std::vector<std::string> required, classes, preferred;
    std::string leader, apart_from, avoids;
    std::optional<uint64_t> failover_threshold;
    bool is_wanted = false, fails_back = false, has_health_program = false;
    std::vector<std::string> dependencies;
    bool is_outside_failback_window = false;    // on at least one wall clock
    bool has_disputed_failback_window = false;  // The window is open on only some wall clocks.
    int owner = 0;
    int driven_from = 0;  // the previous owner, if a failed resource or ApartFrom caused the last move
    int passed_over = 0;  // the previous owner, if the stopped group left it to start on another node
    uint64_t generation = 0, failovers = 0, failbacks = 0, retries = 0;
    uint64_t failovers_since_ms = 0;  // the wall time from which `failovers` counts
    std::set<int> failed_on;          // A relation does not move the group back to these nodes.
    std::set<int> tried_on;           // The failed resource has failed on these nodes too.
    std::set<int> move_failed_on;     // A planned move to these nodes has failed recently.
    std::set<int> retried_on;  // A return of these nodes causes no further retry before the next timed retry.
    bool has_failed = false, is_moving = false, may_return = false, awaits_reset = false;
    // Maintenance, a failed stop, a repair or AwaitReset may rightly keep the group where it is.
    bool is_exempt = false;

    bool is_instance() const { return name != definition; }
    bool has_timed_veto() const { return std::ranges::any_of(resources, &Resource::has_timed_veto); }
    // True if the rules cannot tell where the group and its related groups must run.
    bool is_undecided() const { return is_exempt || has_timed_veto(); }
  };

  explicit Services(World& world) : world_(world) {}

  // Reads the newest database, if a member has one. Invalidates all references to groups.
  void refresh();

  const std::map<std::string, Group>& groups() const { return groups_; }
  const Group* find(const std::string& name) const;
  bool has_resource(const std::string& name) const { return resource_names_.contains(name); }
  // Returns the group itself, or the instance on `node` if the group is parallel.
  const Group* find_on(const std::string& name, int node) const;
  // Returns the end of the SameNodeAs chain.
  const Group& root(const Group& group) const;
  bool share_enforced_class(const Group& a, const Group& b) const;
  // Returns the group and all groups that a chain of relations connects with it.
  std::vector<const Group*> related(const Group& group) const;

  bool is_up(int node) const;
  bool is_paused(int node) const { return paused_.contains(node); }
  // True until 'node resume', even if the quarantine has expired.
  bool was_quarantined(int node) const { return quarantined_.contains(node); }
  // True if the wall clocks differ so much that only some nodes respect the quarantine.
  bool has_disputed_quarantine(int node) const {
    return was_quarantined(node) && wall_clock_spread() > clock_tolerance;
  }
  bool is_stopping(int node) const { return stopping_.contains(node); }
  bool is_draining(int node) const { return draining_.contains(node); }
  bool drains_on_shutdown() const { return drains_on_shutdown_; }
  // False if the timing breaks the caution on LeaseMarginMs in docs/reference/TIMING.md.
  bool has_margin_for_regroup() const { return has_margin_for_regroup_; }
  // False if the timing breaks the caution on late heartbeats in docs/reference/TIMING.md.
  bool tolerates_late_heartbeat() const { return tolerates_late_heartbeat_; }
  // True until the members have exchanged heartbeats in their view.
  bool has_new_view() const { return world_.time().now() < view_seen_at_ + Duration::milliseconds(200); }
  int configured_nodes() const { return configured_nodes_; }
  // The time since the node joined or its drain ended, or zero while it is down or drained.
  Duration uptime(int node) const;
  // The largest difference between the wall clocks of two machines.
  Duration wall_clock_spread() const;
  Duration cold_start_wait() const { return cold_start_wait_; }
  Duration dependency_timeout() const { return dependency_timeout_; }

  bool runs(const Group& group, const Resource& resource, int node) const;
  // Returns the node that runs all wanted resources, or 0.
  int node_of(const Group& group) const;
  bool has_program_on(const Group& group, int node) const;
  bool is_broken(const Resource& resource, int node) const;
  bool is_broken(const Group& group, int node) const;
  bool required_groups_run(const Group& group, int node) const;
  // True if the configuration lets the group start on the node. Ignores SameNodeAs and paused nodes.
  bool permits(const Group& group, int node) const;

 private:
  Group read_group(const core::Tree& tree, const std::string& name) const;
  Resource read_resource(const core::Tree& tree, const std::string& name) const;
  uint64_t earliest_wall_ms() const;
  int clocks_outside_failback_window(const core::Tree::Key& group) const;
  bool are_related(const Group& a, const Group& b) const;

  World& world_;
  std::pair<uint64_t, uint64_t> version_;  // epoch and sequence number
  Instant read_at_, view_seen_at_;
  std::map<std::string, Group> groups_;
  std::set<std::string> resource_names_;
  std::set<int> paused_, draining_, stopping_, quarantined_;
  std::map<int, Instant> up_since_;
  bool drains_on_shutdown_ = true;
  int configured_nodes_ = 0;
  bool enforces_classes_ = false, has_margin_for_regroup_ = true, tolerates_late_heartbeat_ = true;
  Duration cold_start_wait_, dependency_timeout_;
};

}  // namespace holdfast::sim
