// A snapshot of all processes. A scan takes milliseconds, so resources that start or stop together share
// scans.
#pragma once

#include <ctime>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/process/process.h"

namespace holdfast {

struct SeenProcess : ProcessInfo {
  using Marks = std::vector<std::string>;  // "HOLDFAST_...=..." and "INVOCATION_ID=..." of its environment
  std::shared_ptr<const Marks> marks;      // shared between snapshots; null if the process has exited
  std::optional<clockid_t> cpu_clock;      // of the process that now has this pid
  Duration cpu_time;                       // sampled just before the other fields; 0 if unknown
  bool has(const std::string& mark) const;
  bool ended() const { return state == 'Z' || state == 'X'; }
};
// Immutable: later scans do not change a table.
class ProcessTable {
 public:
  using Processes = std::vector<SeenProcess>;  // by pid
  using Some = std::vector<const SeenProcess*>;
  explicit ProcessTable(Processes processes = {});
  Processes::const_iterator begin() const { return shared_->processes.begin(); }
  Processes::const_iterator end() const { return shared_->processes.end(); }
  const SeenProcess* find_living(pid_t pid) const;  // or null
  Some marked(const std::string& mark) const;       // only living processes
  Some children(pid_t parent) const;

 private:
  using Index = std::vector<std::pair<size_t, const SeenProcess*>>;  // sorted
  struct Shared {
    Processes processes;
    Index by_parent, by_hash_of_mark;
  };
  static Some find(const Index& index, size_t key);

  std::shared_ptr<const Shared> shared_;
};

// Returns a snapshot that was taken after the call began, or at most `age` before. Calls `meanwhile`
// repeatedly while it waits. A process that woke after the last scheduler tick may be shown as sleeping.
ProcessTable scan_processes(const std::function<void()>& meanwhile = {}, Duration age = {});

}  // namespace holdfast
