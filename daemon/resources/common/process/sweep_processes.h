// The sweep's end of programs: all together, since other nodes start them when this one's lease is over,
// however many there are.
#pragma once

#include <string>
#include <vector>

#include "base/process/process.h"
#include "resources/sdk/cxx/sdk/cleanup.h"

namespace holdfast::program {

class ProcessSweep {
 public:
  explicit ProcessSweep(const std::vector<LedgerEntry>& entries);
  // Of an entry "process" and "cgroup". The first call of either kills those of all entries.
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
