// Evaluates this node's connectivity checks, and stores its report in the database. The result moves groups
// and delays arbitration. It never removes a member. See docs/internals/protocols/connectivity.md.
#pragma once
#include <map>
#include <set>
#include <string>
#include <vector>
#include "core/connectivity/damped_check.h"
#include "core/failover/placement/failover_host.h"
#include "core/membership/membership.h"
#include "model/state/connectivity.h"

namespace holdfast::core {

class Connectivity {
 public:
  // The name and the local address of each cluster network, in the order of the heartbeats' network numbers.
  using Networks = std::vector<std::pair<std::string, std::string>>;
  // All arguments must outlive this object. `networks` may change between calls.
  Connectivity(FailoverHost& host, const Membership& membership, const Networks& networks)
      : host_(host), membership_(membership), networks_(networks) {}

  void on_probed(const ConnectivityProbed& round, Instant now);
  void on_health_checked(const HealthChecked& result, Instant now);
  // Call after a change of the node keys.
  void look_again() { is_due_ = true; }
  // Call when a group is deleted. A new group with its name starts without results.
  void forget_group(const std::string& group);
  void on_time(Instant now);

  // The groups with a check that has neither passed nor stored its failure.
  std::set<std::string> undecided_groups() const;
  // True while an arbitration may follow soon.
  bool wants_quick_probes(Instant now) const;
  // True if one of the members `rivals` may serve clients better than this node. `has_link` is false if all
  // cluster networks are down.
  bool may_be_worse_than(NodeSet rivals, bool has_link, Instant now) const;

 private:
  struct Program {
    std::string command;
    DampedCheck check;
    Instant checked_at;
  };
  DampedCheck::Finding evaluate(const ProbeResult& result, Instant now);
  bool has_lost_gateway(const ProbeResult& result, Instant now);
  bool has_answered(const std::string& gateway) const;
  int count_silent_members(const std::string& network) const;
  ConnectivityReport make_report(Instant now) const;
  std::map<std::string, uint32_t> confirmed_severities(Instant now) const;
  void record_gateways(Edit* edit) const;

  FailoverHost& host_;
  const Membership& membership_;
  const Networks& networks_;
  std::map<std::string, DampedCheck> addresses_;  // by group; idle checks are omitted
  std::map<std::string, Program> programs_;       // by group
  std::set<std::string> probed_;                  // the groups of the last round
  Instant probed_at_;
  std::vector<std::string> gateways_;         // have answered this incarnation
  std::map<std::string, Instant> pinged_at_;  // the last answer of each gateway
  bool is_due_ = false, is_publishing_ = false;
};

}  // namespace holdfast::core
