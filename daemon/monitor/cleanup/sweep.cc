#include "monitor/cleanup/sweep.h"

#include <algorithm>

namespace holdfast::monitor {
namespace {

// Addresses first (clients go elsewhere at once), then who may hold files, then what they used.
int rank(const LedgerEntry& entry) {
  static const std::map<std::string, int> order = {
      {"address", 0}, {"interface", 0}, {"process", 1}, {"cgroup", 2}, {"unit", 2},    {"request", 3},
      {"command", 3}, {"target", 3},    {"export", 3},  {"mount", 4},  {"volumes", 5}, {"gate", 6}};
  auto it = order.find(entry.kind);
  return it == order.end() ? 7 : it->second;
}

struct Step {
  LedgerToSweep* ledger;
  LedgerEntry entry;
};

// Later things lie on top of earlier ones.
std::vector<Step> steps_of(std::vector<LedgerToSweep>& ledgers) {
  std::vector<Step> all;
  for (auto& ledger : ledgers)
    for (auto entry = ledger.entries.rbegin(); entry != ledger.entries.rend(); ++entry)
      all.push_back({&ledger, *entry});
  std::stable_sort(all.begin(), all.end(),
                   [](const Step& a, const Step& b) { return rank(a.entry) < rank(b.entry); });
  return all;
}

}  // namespace

bool sweep(std::vector<LedgerToSweep>& ledgers, const EntryEnds& ends) {
  bool all = true;
  for (const auto& [ledger, entry] : steps_of(ledgers)) {
    const auto end = ends.find(entry.kind);
    const Status ended = end == ends.end() ? Status() : end->second(entry);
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
