// Stores the readiness problems of this node, together with the evidence that it has checked each group.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "core/failover/placement/failover_host.h"
#include "model/condition/evidence.h"
#include "model/state/readiness.h"

namespace holdfast::core {

class Connectivity;

// An event with the latest results of the readiness checks.
struct ReadinessChecked {
  std::vector<ReadinessProblem> readiness_problems;  // Sorted by resource.
  // Since the last event, the fence devices of these nodes have contradicted their recorded test.
  std::vector<std::string> devices_to_test = {};
  std::vector<ReadinessProblem> notes = {};
  // The groups that the results cover. It may be empty unless this node is one of `unchecked_nodes`.
  std::vector<GroupVersion> checked = {};
  NodeSet unchecked_nodes = {};
};

class ReadinessReport {
 public:
  // The arguments must outlive this object.
  ReadinessReport(FailoverHost& host, const Connectivity& connectivity)
      : host_(host), connectivity_(connectivity) {}

  // Stores nothing unless `is_member`.
  void on_checked(const ReadinessChecked& results, bool is_member, Instant now);
  // The members that have lacked evidence for so long that an administrator should know.
  NodeSet overdue_nodes(Instant now) const;

 private:
  void add_evidence(std::vector<GroupVersion> checked, Edit* edit) const;

  FailoverHost& host_;
  const Connectivity& connectivity_;
  std::vector<ReadinessProblem> problems_;  // from the last event
  std::map<NodeId, Instant> unchecked_since_;
  bool is_publishing_ = false;
};

}  // namespace holdfast::core
