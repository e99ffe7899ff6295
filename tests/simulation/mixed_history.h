// Plays a script, and applies each check wherever its assumptions hold.
#pragma once

#include <string>
#include <vector>

#include "simulation/driver.h"
#include "simulation/rule_promised.h"
#include "simulation/script.h"

namespace holdfast::sim {

struct Violation {
  std::string kind;  // See violation.h.
  std::string text, state;
};

struct MixedOutcome {
  Outcome outcome;
  // The first violation of each kind, in order. A broken invariant is the last entry.
  std::vector<Violation> violations;
  PromiseCounts promises;

  const Violation* find(const std::string& kind) const;
};

// If `last_kind` is given, the history ends at the first violation of that kind.
MixedOutcome play(const Script& script, bool keep_log, const std::string& last_kind = "");

// Removes the steps, settings and equipment that a violation of this kind does not need.
Script shrink(const Script& script, const std::string& kind);

}  // namespace holdfast::sim
