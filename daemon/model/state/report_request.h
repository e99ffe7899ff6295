// An owner does not publish the first 100 ms of a start, so a resource can run while the database says
// Offline. A command that stops such a resource sets ReportRequested in its group. The owner removes the
// value when it publishes its states, and the command waits for that.
#pragma once

#include "model/properties/fields.h"

namespace holdfast::core::group {

inline constexpr FlagField ReportRequested{"ReportRequested"};
inline constexpr uint64_t level_of_report_requests = 5;

}  // namespace holdfast::core::group
