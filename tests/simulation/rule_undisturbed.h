// Undisturbed: a running program stops only for a cause that concerns it. This class also checks the order
// and the separation that the relations promise, because it sees every start and stop.
#pragma once

#include <map>
#include <set>
#include <string>
#include <utility>

#include "simulation/services.h"
#include "simulation/violation.h"

namespace holdfast::sim {

class UndisturbedRule {
 public:
  UndisturbedRule(World& world, const Services& services, ReportViolation report)
      : world_(world), services_(services), report_(std::move(report)) {}

  // The causes since the cluster was last at rest. A cause for a parallel group covers its instances.
  struct Causes {
    bool is_everywhere = false;
    std::set<int> nodes;
    std::set<std::string> groups, resources;
    std::set<std::string> failed_resources;
    std::map<std::string, int> first_owners;  // by group
    // The start counts of programs that must stop because of Requires, by program and node.
    std::map<std::pair<std::string, int>, int> revoked_starts;
    std::set<std::string> restarted_groups;
    bool has_silent_node = false;  // A node may have failed without notifying the others.
    bool has_failure_in_new_view = false;
    bool changes_relations = false;  // The relations need not hold yet.
    bool is_planned = false;         // The only event is a planned stop, so the order must be kept.
    int stopping_node = 0;           // Set if that event stops a node.
  } causes;

  // The checks of a node count as failed for some time after its repair.
  void set_unhealthy(int node, bool fails) { unhealthy_until_[node] = end_of(fails); }
  void set_unreachable(int node, bool fails) { unreachable_until_[node] = end_of(fails); }
  // These two are false as soon as the node is repaired.
  bool is_unhealthy(int node) const { return is_unrepaired(unhealthy_until_, node); }
  bool is_unreachable(int node) const { return is_unrepaired(unreachable_until_, node); }
  bool has_connectivity_problems() const;
  bool fails_connectivity_check(const Services::Group& group, int node) const;
  // True if a failed check would move the group away from the node.
  bool has_poor_connectivity(const Services::Group& group, int node) const;

  // Call it for each command, fault and repair. A new event excuses a few more stops of each program.
  void forget_stops() { stops_.clear(); }

  // Call it regularly, and after each start and stop.
  void observe();
  // Checks that the running programs obey the relations. Call it when the cluster is at rest.
  void check_relations() const;

 private:
  using Group = Services::Group;
  using Resource = Services::Resource;
  struct Stops {
    int count = 0;
    uint64_t rival_generations = 0;  // The sum at the last stop. It grows when a rival moves.
  };

  static bool is_unrepaired(const std::map<int, Instant>& until, int node);
  Instant end_of(bool fails) const;
  bool was_running(const Resource& resource) const;
  bool was_running(const Group& group, int node) const;
  bool may_fail_over(const Group& group) const { return may_fail_over_from(group, group.owner); }
  bool may_fail_over_from(const Group& group, int node) const;
  bool may_move_by_itself(const Group& group) const;
  bool may_move_leader(const Group& follower) const;
  bool is_concerned(const Group* group) const;
  bool is_concerned(const Resource& resource) const;
  bool is_concerned_by_others(const Group& group) const;
  void add_lasting_causes();
  void add_expired_agents(const Group& group, const Resource& resource);
  std::string kind_of_stop(const Group& group) const;
  void check_stop(const Group& group, const Resource& resource, int node);
  void count_stop(const Group& group, const Resource& resource);
  void check_stop_order(const Group& group, int node);
  void expect_whole_restart(const Group& group, int node);
  void check_requirements(const Group& group, int node) const;
  void check_start(const Group& group, int node);

  World& world_;
  const Services& services_;
  const ReportViolation report_;
  std::map<std::string, std::set<int>> seen_;  // The nodes of each program at the last observation.
  std::set<std::string> has_run_;
  std::map<std::string, Stops> stops_;  // of each program since the last event
  std::map<int, Instant> unhealthy_until_, unreachable_until_;
};

}  // namespace holdfast::sim
