// Evaluates the rules and patterns of location constraints.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/error.h"
#include "ops/pacemaker/cib/cib.h"

namespace holdfast::pacemaker {

// Returns the value of a node attribute, or nothing if the node lacks the attribute. Fails if the value is
// known only at run time.
using AttributeLookup = std::function<Result<std::optional<std::string>>(const std::string& name)>;

// Returns the score that the rule gives to a node, or nothing if the rule does not match. The message of an
// error is a sentence for the report.
Result<std::optional<int>> score_of_rule(Cib& cib, const Element& rule, const AttributeLookup& lookup);

// Returns the ids that match an rsc-pattern. Fails for a pattern that is invalid, or that could take
// exponential time or memory.
Result<std::vector<std::string>> ids_matching(Cib& cib, const std::string& pattern,
                                              const std::vector<std::string>& ids);

}  // namespace holdfast::pacemaker
