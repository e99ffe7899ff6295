// What the relations between groups promise, checked against the programs that run on the simulated machines.
// It shares no code with the scheduler or the executor.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "simulation/world.h"

namespace holdfast::sim::relations {

// Each group has two programs, NAME-base and NAME-app. Other groups are named by their index.
struct Group {
  std::string name;
  bool parallel = false;
  bool slow = false;  // It needs seconds to stop.
  std::set<int> possible;
  std::vector<size_t> required;
  int leader = -1, apart_from = -1, avoids = -1;
};

class Model {
 public:
  explicit Model(World& world) : world_(world) {}

  std::vector<Group> groups;
  std::set<int> up;
  bool has_slow_operations = false;

  // The events since the cluster was last at rest.
  struct Phase {
    int events = 0;
    bool has_fault = false;
    int faulty_node = 0;  // Set if the only event is a fault of this node or of an instance on it.
    int moved = -1;       // Set if the only event is the move of this group.
    bool may_return = false;
    bool has_maintenance = false;  // Dependents then ignore the failures of a required group.
  } phase;
  void begin_phase();

  // Checks the order of the starts and stops since the last call, and that rivals never share a node.
  void observe();
  // Checks the changes of owner since the last call, and that a failover does not wait.
  void observe_database();
  // Returns what the cluster has yet to do, or an empty string if it may rest.
  std::string unfinished() const;
  // Returns a group that could leave the group of its PreferApartFrom, or an empty string.
  std::string not_separated() const;

  // `node` selects the instance of a parallel group.
  std::string name_on(size_t group, int node) const;
  int owner(size_t group) const { return static_cast<int>(value(group, 0, "Owner")); }

 private:
  struct Seen {
    int programs = 0;
    Instant complete_until;  // When both programs last ran.
  };
  const core::Tree* tree() const;
  uint64_t value(size_t group, int node, const char* name) const;
  int programs(size_t group, int node) const;
  int node_running(size_t group, int least_programs) const;
  bool runs_for(size_t required, int node) const;
  bool should_run(size_t group, int node = 0) const;
  size_t root(size_t group) const;
  bool is_open(int node) const;
  bool is_blocked(size_t group) const;
  bool suits(size_t group, int node) const;
  bool is_free_for_all(size_t leader, int node) const;
  bool is_calm() const { return phase.events <= 1 && !phase.has_fault; }
  void check_start(size_t group, int node);
  void check_stop(size_t group, int node);
  std::string unfinished_instance(size_t group, int node) const;
  std::string unfinished_group(size_t group) const;
  void fail(size_t group, int node, const std::string& what);

  World& world_;
  std::map<std::pair<size_t, int>, Seen> seen_;  // by group and node
  std::map<size_t, std::vector<int>> owners_;    // in this phase, by group
  std::map<size_t, uint64_t> generations_;
  std::map<size_t, Instant> failing_over_since_;
};

}  // namespace holdfast::sim::relations
