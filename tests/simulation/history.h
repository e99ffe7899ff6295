// History: a plan played to its end, with everything that must hold: during it, after it has healed, and
// after a cold start from what is on the quorum LUN.
#pragma once

#include <algorithm>
#include <functional>
#include <string>
#include <vector>

#include "simulation/driver.h"
#include "simulation/plan.h"

namespace holdfast::sim {

Outcome play(const Plan& plan);

// Repairs and starts everything; then a cold start. "" = the cluster came back each time, with everything.
// `services_run` replaces the condition that every wanted group is online.
std::string heal_and_settle(World& world, const std::function<bool()>& services_run = {});

// Leaves out what is not needed for the failure, in at most so many attempts.
Plan shrink(const Plan& plan, int attempts);

// Returns the failure without its time and its numbers. A shorter history must fail in the same way.
std::string kind_of(const std::string& failure);

// Drops halves, quarters, … of the steps while `still_fails` accepts the rest (ddmin).
template <typename Step, typename Predicate>
std::vector<Step> minimize(std::vector<Step> best, int attempts, const Predicate& still_fails) {
  size_t chunk = std::max<size_t>(1, best.size() / 2);
  while (attempts > 0) {
    bool smaller = false;
    for (size_t from = 0; from < best.size() && attempts > 0; --attempts) {
      std::vector<Step> candidate = best;
      const size_t to = std::min(from + chunk, candidate.size());
      candidate.erase(candidate.begin() + static_cast<ptrdiff_t>(from),
                      candidate.begin() + static_cast<ptrdiff_t>(to));
      if (still_fails(candidate)) {
        best = std::move(candidate);
        smaller = true;
      } else {
        from = to;
      }
    }
    if (chunk == 1 && !smaller) break;
    chunk = std::max<size_t>(1, chunk / 2);
  }
  return best;
}

}  // namespace holdfast::sim
