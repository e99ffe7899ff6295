// Measures the load of this machine, and compares its disks and networks with the database.
#pragma once
#include <memory>
#include <optional>
#include <vector>
#include "model/state/load.h"
#include "model/state/readiness.h"
#include "netaddr/netlink.h"
#include "service/host/load.h"
#include "service/host/probe_plan.h"

namespace holdfast {

// Not thread-safe. A sample can wait for a driver that holds the kernel's network lock.
class HostSampler {
 public:
  struct Sample {
    core::Load load;
    std::vector<core::ReadinessProblem> unreachable;
    uint64_t fingerprint = 0;         // see NodePreflight::fingerprint_of()
    std::optional<ProbePlan> probes;  // absent if the last plan still applies
  };
  // `sequence` is the newest update in `tree`.
  Sample sample(const core::Tree& tree, Sequence sequence, const NodeConfig& config);

 private:
  bool has_network_changed();

  LoadSampler load_;
  std::unique_ptr<netaddr::Watcher> network_;
  Sample last_;
  Sequence sequence_;
  bool has_disks_ = false;
  Instant expires_;
};

}  // namespace holdfast
