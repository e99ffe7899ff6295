// Kills the programs of all resources together. Other nodes start them when the lease expires, so the time
// must not depend on their number.
#pragma once

#include <string>
#include <vector>

#include "base/process/process.h"
#include "resources/sdk/cxx/sdk/cleanup.h"

namespace holdfast::program {

class ProcessSweep {
 public:
  explicit ProcessSweep(const std::vector<LedgerEntry>& entries);
  // These handle "process" and "cgroup" records. The first call kills the processes of all records.
  Status end_processes(const LedgerEntry& entry);
  Status end_control_group(const LedgerEntry& entry);

 private:
  struct Found {
    ProcessInfo process;
    const LedgerEntry* entry;
  };
  void kill_all();
  std::vector<Found> find_all() const;

  std::vector<LedgerEntry> programs_;
  std::vector<std::string> control_groups_;
  bool killed_ = false;
  std::vector<Found> left_;
};

}  // namespace holdfast::program
