// Changes the witness set on the quorum owner, and copies its state to the database. See
// docs/internals/protocols/witnesses.md, "Changing the set".
#pragma once

#include <map>
#include <string>
#include <vector>

#include "core/cluster/new_quorum_device.h"
#include "core/failover/placement/failover_host.h"
#include "core/log/majority_log.h"
#include "core/membership/membership.h"

namespace holdfast::core {

class WitnessChange {
 public:
  struct Parts {
    FailoverHost& host;
    const LunQueue& first;  // for the quorum in format 1
    LunQueue& successor;    // for new devices
    QuorumManager& quorum;
    MajorityLog& log;
    const Membership& membership;
  };
  explicit WitnessChange(Parts parts) : parts_(parts), device_(parts.successor) {}

  // Call this after every event, and at least once in a heartbeat interval.
  void on_time(Instant now);
  // Cancels the preparation. The owner of the new view starts again.
  void on_view();
  void look_again() { next_check_ = {}; }

 private:
  using Devices = std::vector<std::string>;
  WitnessPool& pool() const { return parts_.quorum.witnesses(); }
  void write_set(disk::WitnessSet set) const;
  bool mark_lost_witnesses() const;
  const disk::Witness* usable_member(const std::string& device) const;
  bool is_reached(const Devices& wanted) const;
  void finish(Instant now, const Devices& wanted);
  // Ends the change to `finished`, if it is not empty.
  void publish(Instant now, const Devices& finished = {}, const std::string& problem = {});

  Task<void> job(Devices wanted, uint64_t view);
  Task<Status> convert(const Devices& wanted, uint64_t view);
  Task<Status> prepare(const Devices& wanted, uint64_t view);
  Task<Status> inspect(std::string device, const disk::Superblock& own);
  Task<Result<disk::Witness>> format(std::string device, const disk::Superblock& own);
  std::string why_not_ready(const disk::WitnessSet& set) const;

  Parts parts_;
  NewQuorumDevice device_;
  uint64_t views_ = 0, formats_ = 0;
  bool is_running_ = false, is_proposing_ = false;
  int joins_ = 0;  // attempts at step 3 of the present change
  Instant next_check_;
  Instant reached_at_;                            // when this view first had the wanted set
  std::map<std::string, Instant> failing_since_;  // by device or path
};

}  // namespace holdfast::core
