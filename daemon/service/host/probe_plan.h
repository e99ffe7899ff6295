// Maps the connectivity checks of the database to the interfaces and routes of this machine.
#pragma once
#include <optional>
#include <string>
#include <vector>
#include "config/node_config.h"
#include "model/state/connectivity.h"
#include "netaddr/address.h"

namespace holdfast {

// One probe serves all addresses with the same interface and settings.
struct PlannedProbe {
  std::string interface;  // empty if the node has none for the address
  bool needs_carrier = true;
  std::vector<netaddr::Address> targets;   // the gateway, or the probe hosts
  std::optional<netaddr::Address> source;  // set if the target is the gateway
  core::ProbeResult result;                // lacks only the outcome
};
struct ProbePlan {
  std::vector<PlannedProbe> probes;
  std::vector<core::HealthCheck> programs;
};

// Reads the kernel's tables, which can block. Sends no packet.
ProbePlan plan_probes(const core::Tree& tree, const NodeConfig& config);

}  // namespace holdfast
