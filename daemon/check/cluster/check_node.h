// Collects and validates the state of each cluster node.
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
  std::string trouble, remedy;  // Set if the machine gave no answer.
  bool refused = false;         // The user lacks permission to ask.
  api::Status status;
  api::NodePreflight node_preflight;
  int64_t clock_ahead_ms = 0;  // Relative to the local clock.

  bool takes_part() const { return trouble.empty() && status.phase() == "member"; }
  // An earlier release does not inspect disks, space and links.
  bool looked_closely() const {
    return node_preflight.free_bytes() > 0 || node_preflight.disks_size() > 0 ||
           node_preflight.links_size() > 0;
  }
};

CheckedNode ask_node(const Context& context, const std::string& name);

// Uses only its arguments.
CheckReport validate_nodes(const std::vector<CheckedNode>& nodes);
// These validate the shared disks and the links between nodes.
void validate_disks(const std::vector<CheckedNode>& nodes, CheckReport* report);
void validate_networks(const std::vector<CheckedNode>& nodes, CheckReport* report);
void validate_fence_devices(const std::vector<CheckedNode>& nodes, CheckReport* report);
// Adds remarks on the longest gap between heartbeats, and on a timeout that would suit it.
void advise_on_timeout(const std::vector<CheckedNode>& nodes, CheckReport* report);

struct CheckedCluster {
  std::string name;
  std::vector<CheckedNode> nodes;
  CheckReport report;
};
// Asks every node, and compares the answers.
Result<CheckedCluster> check_cluster(const Context& context, client::Client& client);

}  // namespace holdfast::ops
