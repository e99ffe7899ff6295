// Available: a wanted service runs, within a stated time, whenever some node could run it under the
// configured rules. It also returns to its preferred node, if failback is configured.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "simulation/rule_undisturbed.h"
#include "simulation/services.h"
#include "simulation/violation.h"

namespace holdfast::sim {

class AvailableRule {
 public:
  // The time that the cluster has for any reaction, in addition to the configured delays.
  static constexpr Duration reaction_max = Duration::seconds(120);

  AvailableRule(World& world, const Services& services, const UndisturbedRule& faults, ReportViolation report)
      : world_(world), services_(services), faults_(faults), report_(std::move(report)) {}

  // Call it regularly. `applies` is false while the cluster lacks its quorum or suffers from other faults.
  void observe(bool applies);
  // True if a service that could run is down, and has not been reported yet.
  bool is_waiting() const;
  // True if the group is down although it could run.
  bool must_start(const Services::Group& group) const;

 private:
  using Group = Services::Group;
  struct Outage {
    Instant since;
    std::set<int> tried;
    std::set<int> unsuitable;         // These nodes could not run the group at some time during the outage.
    bool has_failure = false;         // It stays set during a retry.
    std::optional<Instant> deadline;  // Set while the service could run.
    bool is_reported = false;
    uint64_t attempts = 0;  // failovers and retries
  };
  // The outages of a group since it last ran long enough to reset its retry pauses.
  struct EarlierOutages {
    Duration longest;
    Instant last_end;
  };
  struct Run {
    int node = 0;  // 0 while the group is down
    Instant since;
    uint64_t generation = 0;
    std::set<int> proven_on;  // The group has run well on these nodes, and has not failed there since.
  };
  struct Remedy {
    int node = 0;
    std::string resource;  // Set if only a part of the group could run.
  };

  std::optional<Remedy> find_remedy(const Group& group, const std::set<int>& tried) const;
  bool is_exempt(const Group& group) const;
  bool may_leave_owner(const Group& group) const;
  bool is_last_resort(const Group& group, int node) const;
  bool may_wait_for_dependencies(const Group& group) const;
  bool could_run(const Group& group, int node) const;
  bool could_take_unit(const Group& group, int node) const;
  Duration time_allowed(const Group& group, const Outage& outage, int node) const;
  void note_proven_nodes(const Group& group);
  bool has_failed_on(const Group& group, int node) const;
  void end_outage(const std::string& group);
  void allow_repeated_wait(const Group& group, Outage& outage) const;
  Duration retry_delay_by_clocks(const Outage& outage) const;
  std::string kind_of_failure(const Group& group, const Outage& outage, int node) const;
  std::string kind_of(const Group& group, const Outage& outage, const Remedy& remedy) const;

  World& world_;
  const Services& services_;
  const UndisturbedRule& faults_;
  const ReportViolation report_;
  std::map<std::string, Outage> outages_;
  std::map<std::string, EarlierOutages> earlier_outages_;
  std::map<std::string, Instant> running_since_;
  std::map<std::string, Run> runs_;
  std::set<std::string> has_run_;
};

// A group with AutoFailbackType=1 moves to its first preferred owner when that node returns and suits it.
class FailbackRule {
 public:
  FailbackRule(World& world, const Services& services, ReportViolation report)
      : world_(world), services_(services), report_(std::move(report)) {}

  // Call it regularly. `applies` is false while any node may lack the quorum or its connectivity.
  void observe(bool applies);
  // Call it when a command or a fault may cancel the failback of a group, or of all groups.
  void cancel(const std::string& group) { deadlines_.erase(group); }
  void cancel_all() { deadlines_.clear(); }
  // True if a failback is due, and has not been reported yet.
  bool is_waiting() const;

 private:
  using Group = Services::Group;

  int preferred_node(const Group& group) const;
  bool could_fail_back(const Group& group, int node) const;

  World& world_;
  const Services& services_;
  const ReportViolation report_;
  // The groups whose preferred node has been away. A deadline is set while the group could fail back.
  std::map<std::string, std::optional<Instant>> deadlines_;
  std::map<std::string, uint64_t> generations_;  // at the previous observation
  std::set<int> has_joined_;
};

}  // namespace holdfast::sim
