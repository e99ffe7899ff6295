// Reachable: a running group leaves a node that fails its connectivity check, if a healthy node
// could run the group together with its leader and followers.
#pragma once

#include <map>
#include <string>
#include <utility>

#include "simulation/rule_undisturbed.h"
#include "simulation/services.h"
#include "simulation/violation.h"

namespace holdfast::sim {

class ReachableRule {
 public:
  ReachableRule(World& world, const Services& services, const UndisturbedRule& faults, ReportViolation report)
      : world_(world), services_(services), faults_(faults), report_(std::move(report)) {}

  // A dead uplink is certain to be detected only while the gateway answers the other nodes.
  void set_gateway(bool answers) { has_gateway_ = answers; }
  // Call it regularly. `applies` is false while the cluster lacks its quorum or suffers from other faults.
  void observe(bool applies);
  // True if a move is due, and has not been reported yet.
  bool is_waiting() const;

 private:
  using Group = Services::Group;
  struct Stay {
    Instant deadline;
    uint64_t generation = 0;
    bool is_reported = false;
  };

  bool must_leave(const Group& group) const;
  bool could_take_unit(const Group& leader, int node) const;
  bool spares_rival(const Group& group, int node) const;
  int better_node(const Group& group) const;

  World& world_;
  const Services& services_;
  const UndisturbedRule& faults_;
  const ReportViolation report_;
  bool has_gateway_ = false;
  std::map<std::string, Stay> stays_;  // by group
};

}  // namespace holdfast::sim
