// Promised: a service survives a lone power cut if `status`, `why`, `whatif` or the drill has said so, and
// these four answers agree.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "simulation/services.h"
#include "simulation/violation.h"

namespace holdfast::sim {

// Counts the running services whose owner lost its power.
struct PromiseCounts {
  uint64_t promised = 0;      // `whatif` said "survives".
  uint64_t refused = 0;       // `whatif` did not.
  uint64_t false_alarms = 0;  // The service was refused, but survived.
};

class PromisedRule {
 public:
  // Returns nothing if no member answers.
  using Query = std::function<std::optional<api::Response>(api::Request)>;

  PromisedRule(World& world, const Services& services, Query query, ReportViolation report)
      : world_(world), services_(services), query_(std::move(query)), report_(std::move(report)) {}

  // Call it directly before the power cut of a cluster at rest.
  void record(int victim);
  // Call it when another event or fault intervenes.
  void cancel() { promises_.clear(); }
  // True while a promised service is down, and its time is not up.
  bool is_waiting() const;
  // Call it at the next rest, once is_waiting() is false.
  void check();
  // Call it at each rest. The cluster must know the failed starts since the last rest, except those on the
  // `disturbed` nodes.
  void note_failed_starts(const std::function<bool(int)>& disturbed);
  // Call it before each event. A new resource does not inherit the failures of a deleted one with its name.
  void forget_ended_faults();

  PromiseCounts counts;

 private:
  struct Promise {
    std::set<std::string> sources;  // The answers that said "survives".
    bool loses_owner = false;
    Instant deadline;
  };

  bool runs(const std::string& service) const;
  bool is_missing_everywhere(const std::string& resource) const;
  bool has_unseen_fault(const std::string& service) const;
  bool is_unseen(const Services::Group& group, const Services::Resource& resource, int node) const;
  std::map<int, api::Forecast> previews() const;

  World& world_;
  const Services& services_;
  const Query query_;
  const ReportViolation report_;
  int victim_ = 0;
  std::map<std::string, Promise> promises_;  // by service
  std::set<std::pair<int, std::string>> failed_starts_;
};

}  // namespace holdfast::sim
