// Some warnings exist only in the status of one node. Each node therefore stores a report of its lasting
// warnings, and the sender adds the reports to its own problems. Pure.
#pragma once

#include <map>
#include <string>

#include "frontends/alerts/state/alert_state.h"

namespace holdfast::alerts {

inline constexpr size_t report_warnings_max = 50;

inline bool is_member(const api::NodeStatus& node) {
  return node.state_text() == "Up" || node.state_text() == "Paused";
}

// Returns the report of the node that gave `status`. If it has too many warnings, the report prefers the
// warnings that name this node, because only these are likely to be unknown elsewhere.
Problems report_of(const api::Status& status, const Problems& problems, const AlertState& state);

// Adds the warnings that other members of the cluster have reported.
void add_reports(const api::Status& status, const std::map<std::string, Problems>& reports,
                 Problems* problems);

}  // namespace holdfast::alerts
