// A violation of a general rule. Unlike a broken invariant, it does not end a history.
#pragma once

#include <functional>
#include <string>

namespace holdfast::sim {

// `kind` names the rule and the circumstances, but no object, so that equal faults have equal kinds.
using ReportViolation = std::function<void(const std::string& kind, const std::string& details)>;

}  // namespace holdfast::sim
