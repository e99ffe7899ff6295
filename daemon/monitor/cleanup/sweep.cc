#include "monitor/cleanup/sweep.h"

#include <algorithm>

namespace holdfast::monitor {
namespace {

struct Step {
  LedgerToSweep* ledger;
  LedgerEntry entry;
};

// Later things lie on top of earlier ones.
std::vector<Step> steps_of(std::vector<LedgerToSweep>& ledgers, const Cleaners& cleaners) {
  const auto rank = [&](const LedgerEntry& entry) {
    const auto cleaner = cleaners.find(entry.kind);
    return cleaner == cleaners.end() ? CleanupPhase::devices : cleaner->second.phase;
  };
  std::vector<Step> all;
  for (auto& ledger : ledgers)
    for (auto entry = ledger.entries.rbegin(); entry != ledger.entries.rend(); ++entry)
      all.push_back({&ledger, *entry});
  std::stable_sort(all.begin(), all.end(),
                   [&](const Step& a, const Step& b) { return rank(a.entry) < rank(b.entry); });
  return all;
}

}  // namespace

bool sweep(std::vector<LedgerToSweep>& ledgers, const Cleaners& ends) {
  bool all = true;
  for (const auto& [ledger, entry] : steps_of(ledgers, ends)) {
    const auto end = ends.find(entry.kind);
    const Status ended = end == ends.end() ? Status() : end->second.remove(entry);
    auto noted = std::find_if(ledger->entries.begin(), ledger->entries.end(),
                              [&entry = entry](const LedgerEntry& e) { return same_thing(e, entry); });
    if (ended) {
      ledger->entries.erase(noted);
    } else {
      noted->left = ended.error().text();
      all = false;
    }
    ledger->keep(ledger->entries, ended ? LedgerChange{.entry = &entry, .gone = true} : LedgerChange{});
  }
  return all;
}

}  // namespace holdfast::monitor
