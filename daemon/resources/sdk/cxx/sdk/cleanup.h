// Cleanup after the crash of a monitor. The cleanup.cc of each type is linked into holdfast-monitor, because
// the plug-in itself may have caused the crash.
#pragma once
#include <functional>
#include <map>
#include <string>
#include <vector>
#include "base/error.h"
#include "base/time/time.h"

namespace holdfast {

struct LedgerEntry {
  std::string resource;
  std::string kind;  // selects the Cleaner; see record() in resource.h
  std::string key;
  std::string detail;
  std::string left;  // why the last cleanup failed
};
inline bool same_thing(const LedgerEntry& a, const LedgerEntry& b) {
  return a.resource == b.resource && a.kind == b.kind && a.key == b.key;
}

// Addresses go first, so that clients turn elsewhere. Each later phase removes what the earlier phases used.
enum class CleanupPhase : uint8_t {
  addresses,
  processes,
  control_groups,
  services,
  mounts,
  volumes,
  gates,
  devices
};

struct Cleaner {
  CleanupPhase phase;
  // Must be idempotent, have a timeout, and accept the records of every released monitor.
  std::function<Status(const LedgerEntry&)> remove;
};
using Cleaners = std::map<std::string, Cleaner>;  // by kind of record

// The error of a Cleaner whose record has `defect`.
inline std::unexpected<Error> damaged_cleanup_record(const std::string& defect) {
  return fail(
      ErrorCode::corrupt,
      fmt::format("Cannot stop a resource after a crash of its monitor: its cleanup record has {}", defect),
      0, "Reboot the node, which stops the resource and removes the record");
}

struct CleanupContext {
  std::vector<LedgerEntry> entries;  // The records of all monitors.
  Duration command_timeout;
};

// Define a static object of this class in cleanup.cc. All factories run before the first record is removed,
// so a factory can do urgent work for all its records at once.
class CleanupRegistration {
 public:
  using Factory = Cleaners (*)(const CleanupContext&);
  explicit CleanupRegistration(Factory factory) noexcept { all().push_back(factory); }
  static std::vector<Factory>& all() {
    static std::vector<Factory> factories;
    return factories;
  }
};

}  // namespace holdfast
