#include "monitor/cleanup/ledger.h"

#include <algorithm>

#include "monitor/cleanup/sweep_file.h"

namespace holdfast::monitor {

Ledger::Ledger(const std::string& path) : keep_(SweepFile(path)) {
  auto entries = read_ledger(path);
  if (entries) entries_ = std::move(*entries);
  // After a read error, a new record would overwrite the records that are in the file.
  if (!entries && entries.error().code != ErrorCode::corrupt)
    keep_ = [error = entries.error()](const std::vector<LedgerEntry>&, LedgerChange) -> Status {
      return fail(error);
    };
}

bool Ledger::erase(const LedgerEntry& entry) {
  return std::erase_if(entries_, [&](const LedgerEntry& e) { return same_thing(e, entry); }) > 0;
}

Status Ledger::record(LedgerEntry entry) {
  const std::lock_guard lock(mutex_);
  erase(entry);
  entries_.push_back(std::move(entry));
  return keep_(entries_, {.entry = &entries_.back()});
}

void Ledger::forget(const std::string& resource, const std::string& kind, const std::string& key) {
  const LedgerEntry entry{resource, kind, key, {}, {}};
  const std::lock_guard lock(mutex_);
  // A stale entry is harmless: the sweep checks identities before it acts.
  if (erase(entry)) (void)keep_(entries_, {.entry = &entry, .gone = true});
}

bool Ledger::has_records(const std::string& resource) {
  const std::lock_guard lock(mutex_);
  return std::ranges::find(entries_, resource, &LedgerEntry::resource) != entries_.end();
}

}  // namespace holdfast::monitor
