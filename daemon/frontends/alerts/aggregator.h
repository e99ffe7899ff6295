// Story: compares one status with the next, and makes of a failover one alert, when it has ended. Pure.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/time/time.h"
#include "frontends/alerts/alert.h"
#include "proto/api.pb.h"

namespace holdfast::alerts {

class Aggregator {
 public:
  // Returns the alerts that are ready to send. The first status is only the baseline.
  std::vector<Alert> look(const api::Status& status, Instant now);
  // Something is under way: look again soon.
  bool unfinished() const { return !lost_.empty(); }

 private:
  struct Loss {  // of a node
    Instant since;
    std::map<std::string, std::string> groups;  // that it had, and the state that each is in now
  };
  void look_at_nodes(const api::Status& status, Instant now, std::vector<Alert>* out);
  void look_at_groups(const api::Status& status, std::vector<Alert>* out);
  void look_at_warnings(const api::Status& status, Instant now, std::vector<Alert>* out);
  static Alert report_loss(const api::Status& status, const api::NodeStatus& node, const Loss& loss,
                           Instant now);

  std::optional<api::Status> before_;
  std::map<std::string, Loss> lost_;
  std::set<std::string> down_;             // nodes that were reported as down
  std::map<std::string, Instant> warned_;  // since when
  std::set<std::string> told_;             // of them
};

}  // namespace holdfast::alerts
