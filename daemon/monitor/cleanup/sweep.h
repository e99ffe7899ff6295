// The sweep: ends what monitors that are gone have left active, as their ledgers name it, and says what it
// could not end. How one kind of entry is ended comes from outside, so that the simulation runs this very
// code. It may be repeated, and be killed at any moment.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "monitor/cleanup/ledger.h"

namespace holdfast::monitor {

struct LedgerToSweep {
  std::vector<LedgerEntry> entries;  // in the order in which they came up; afterwards what is left
  // Notes what is left, after each entry that was dealt with.
  std::function<void(const std::vector<LedgerEntry>&, LedgerChange)> keep;
};

// All in one order, since what one monitor ran may hold what another one mounted. What could not be ended
// stays, with the reason in `left`. True: nothing stays. An entry without a cleaner is only dropped.
bool sweep(std::vector<LedgerToSweep>& ledgers, const Cleaners& ends);

}  // namespace holdfast::monitor
