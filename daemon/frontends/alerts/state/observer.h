// Adds the facts that one status lacks: how long a problem has lasted, and how a failover went. Pure.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/time/time.h"
#include "frontends/alerts/state/problems.h"
#include "proto/api.pb.h"

namespace holdfast::alerts {

class Observer {
 public:
  struct Observation {
    Problems problems;
    std::vector<Alert> events;  // since the previous status; their ids are the same on every node
  };

  explicit Observer(Duration warning_delay) : warning_delay_(warning_delay) {}

  // `status` must come from a member of the cluster.
  Observation observe(const api::Status& status, Instant now);
  // True while the duration of a failover is being measured.
  bool measures_failover() const;
  // The time at which the next problem becomes due, if the status stays the same.
  Instant next_due() const { return next_due_; }

 private:
  struct Loss {  // of a node
    Instant since;
    std::set<std::string> groups;  // that ran on the node
    std::optional<Alert> report;   // set when the failover has finished
  };
  void track_losses(const api::Status& status, const Problems& problems, Instant now);
  void mark_due(Problems* problems, Instant now);

  const Duration warning_delay_;
  std::optional<api::Status> before_;
  std::map<std::string, Loss> losses_;                // by node
  std::map<std::string, std::vector<Instant>> seen_;  // by problem: the start of each of its warnings
  Instant next_due_ = Instant::infinite();
};

}  // namespace holdfast::alerts
