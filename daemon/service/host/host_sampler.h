// Measures the load of this machine, and compares its disks and networks with the database.
#pragma once
#include <memory>
#include <optional>
#include <vector>
#include "model/condition/evidence.h"
#include "model/state/load.h"
#include "model/state/readiness.h"
#include "netaddr/netlink.h"
#include "service/host/load.h"
#include "service/host/probe_plan.h"
#include "service/logins/boot_logins.h"

namespace holdfast {

// Not thread-safe. A sample can wait for a driver that holds the kernel's network lock.
class HostSampler {
 public:
  struct Sample {
    core::Load load;
    std::vector<core::ReadinessProblem> unreachable;
    uint64_t fingerprint = 0;  // changes when the readiness checks must be repeated
    NodeSet unchecked_nodes;
    std::vector<core::GroupVersion> versions;  // empty unless this node is one of `unchecked_nodes`
    size_t groups = 0;
    std::optional<ProbePlan> probes;  // absent if the last plan still applies
    bool may_log_in = false;          // see storage_logins.h
    std::string absent_disk;          // "the quorum LUN"; only set with `may_log_in`
  };
  // `sequence` is the newest update in `tree`.
  Sample sample(const core::Tree& tree, Sequence sequence, const NodeConfig& config);

 private:
  bool has_network_changed();
  void find_absent_disk(const core::Tree& tree, const NodeConfig& config, Sample* sample);

  LoadSampler load_;
  std::unique_ptr<netaddr::Watcher> network_;
  Sample last_;
  Sequence sequence_;
  bool has_disks_ = false, has_url_disks_ = false, has_units_ = false;
  uint64_t stored_files_ = 0;  // resources with checkpointed files
  Instant expires_;
  std::optional<core::Tree> replica_;  // until the node has the database
  const bool is_started_by_boot_ = is_started_by_boot();
};

}  // namespace holdfast
