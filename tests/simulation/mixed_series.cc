#include "simulation/mixed_series.h"

#include <cstdio>

namespace holdfast::sim {

Outcome MixedSeries::play(Script script, bool keep_log) {
  script_ = std::move(script);
  if (keep_log) fmt::print("{}", to_text(script_));
  MixedOutcome result = sim::play(script_, keep_log);
  failure_ = {};
  promises_.promised += result.promises.promised;
  promises_.refused += result.promises.refused;
  promises_.false_alarms += result.promises.false_alarms;
  for (const Violation& violation : result.violations) {
    ++counts_.try_emplace(violation.kind, Count{0, script_.seed}).first->second.histories;
    if (failure_.text.empty() && !expected_.contains(violation.kind)) failure_ = violation;
  }
  result.outcome.failure = failure_.text;
  return std::move(result.outcome);
}

void MixedSeries::print_failure(bool shrinks) {
  fmt::print("seed {}: {}\n", script_.seed, failure_.text);
  if (!printed_.insert(failure_.kind).second) return;
  fmt::print("{}", failure_.state);
  fflush(stdout);
  if (shrinks)
    fmt::print("--- script ---\n# expect: {}\n{}---\n", failure_.kind,
               to_text(shrink(script_, failure_.kind)));
}

void MixedSeries::print_counts() const {
  if (promises_.promised + promises_.refused != 0)
    fmt::print("Services that lost their owner: {} promised, {} refused, {} of these survived\n",
               promises_.promised, promises_.refused, promises_.false_alarms);
  for (const auto& [kind, count] : counts_)
    fmt::print("{:6} {} {} (first seed {})\n", count.histories,
               expected_.contains(kind) ? "expected" : "FAILED  ", kind, count.first_seed);
}

}  // namespace holdfast::sim
