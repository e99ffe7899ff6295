// The ledger: what could be active on this node because of this monitor, written to
// <state_dir>/resources.json *before* it is brought up, so that `holdfast-monitor --sweep` can remove it
// after the monitor was killed.
#pragma once

#include <functional>
#include <mutex>
#include <string>
#include <vector>

#include "base/error.h"
#include "resources/sdk/cxx/sdk/cleanup.h"

namespace holdfast::monitor {

struct LedgerChange {
  const LedgerEntry* entry = nullptr;  // the only one that differs; null: any may
  bool gone = false;                   // otherwise it is the last one now
};

// Safe from any thread.
class Ledger {
 public:
  // Called with all entries after each change.
  using Keep = std::function<Status(const std::vector<LedgerEntry>&, LedgerChange)>;
  Ledger(std::vector<LedgerEntry> entries, Keep keep)
      : keep_(std::move(keep)), entries_(std::move(entries)) {}
  // In a file; keeps what an unswept one already says.
  explicit Ledger(const std::string& path);
  // Replaces an entry of the same resource, kind and key.
  Status record(LedgerEntry entry);
  void forget(const std::string& resource, const std::string& kind, const std::string& key);
  bool has_records(const std::string& resource);

 private:
  bool erase(const LedgerEntry& entry);

  std::mutex mutex_;  // guards what follows
  Keep keep_;
  std::vector<LedgerEntry> entries_;
};

}  // namespace holdfast::monitor
