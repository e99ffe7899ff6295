// The ledger: what could be active on this node because of this monitor, written to
// <state_dir>/resources.json *before* it is brought up, so that `holdfast-monitor --sweep` can remove it
// after the monitor was killed.
#pragma once

#include <cstdint>
#include <functional>
#include <mutex>
#include <string>
#include <vector>

#include "base/error.h"

namespace holdfast::monitor {

struct LedgerEntry {
  std::string resource;
  std::string kind;  // "address", "process", "cgroup", "command", "mount", "device"; see resource.h
  std::string key;
  std::string detail;
  std::string left;  // why it could not be ended, when a sweep has tried
};
inline bool same_thing(const LedgerEntry& a, const LedgerEntry& b) {
  return a.resource == b.resource && a.kind == b.kind && a.key == b.key;
}

// The entries of a file; empty when there is none or it was written before the last boot (nothing survived
// that).
Result<std::vector<LedgerEntry>> read_ledger(const std::string& path);
Status write_ledger(const std::string& path, const std::vector<LedgerEntry>& entries);

// Safe from any thread.
class Ledger {
 public:
  // Called with all entries when they have changed: once for all who changed them during the last call.
  using Keep = std::function<Status(const std::vector<LedgerEntry>&)>;
  Ledger(std::vector<LedgerEntry> entries, Keep keep)
      : keep_(std::move(keep)), entries_(std::move(entries)) {}
  // In a file; keeps what an unswept one already says.
  explicit Ledger(const std::string& path);
  // Replaces an entry of the same resource, kind and key.
  Status record(LedgerEntry entry);
  void forget(const std::string& resource, const std::string& kind, const std::string& key);

 private:
  Status keep_through(uint64_t change);

  const Keep keep_;
  std::mutex keeping_;  // guards the next two; taken before `mutex_`
  uint64_t kept_ = 0;
  // Used again and again: each thread that made a copy of its own would leave that much in its heap, locked.
  std::vector<LedgerEntry> copy_;
  std::mutex mutex_;  // guards what follows
  std::vector<LedgerEntry> entries_;
  uint64_t changes_ = 0;
};

}  // namespace holdfast::monitor
