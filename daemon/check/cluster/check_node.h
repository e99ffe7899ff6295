// What each node of a cluster says of itself, and what is wrong with it.
#pragma once

#include <string>
#include <vector>

#include "check/report/report.h"
#include "holdfast/client.h"
#include "ops/session/context.h"
#include "proto/api.pb.h"

namespace holdfast::ops {

struct CheckedNode {
  std::string name;
  std::string trouble, remedy;  // it says nothing
  bool refused = false;         // since this user may not ask it
  api::Status status;
  api::Foresight foresight;
  int64_t clock_ahead_ms = 0;  // of this machine's

  bool takes_part() const { return trouble.empty() && status.phase() == "member"; }
  // An earlier release does not look at disks, space and the way to the others.
  bool looked_closely() const {
    return foresight.free_bytes() > 0 || foresight.disks_size() > 0 || foresight.links_size() > 0;
  }
};

CheckedNode ask_node(const Context& context, const std::string& name);

// Asks nobody, and knows no clock.
CheckReport judge_nodes(const std::vector<CheckedNode>& nodes);
// Its parts: the disks that the cluster shares, and the way from each node to each other.
void judge_disks(const std::vector<CheckedNode>& nodes, CheckReport* report);
void judge_networks(const std::vector<CheckedNode>& nodes, CheckReport* report);

struct CheckedCluster {
  std::string name;
  std::vector<CheckedNode> nodes;
  CheckReport report;
};
// Asks every node, and compares the answers.
Result<CheckedCluster> check_cluster(const Context& context, client::Client& client);

}  // namespace holdfast::ops
