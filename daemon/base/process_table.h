// All processes at one moment. To look at them takes some milliseconds; hundreds of resources that start or
// end side by side share their looks.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/process.h"

namespace holdfast {

struct SeenProcess : ProcessInfo {
  std::vector<std::string> marks;  // "HOLDFAST_...=..." and "INVOCATION_ID=..." of its environment
  bool has(const std::string& mark) const;
  bool ended() const { return state == 'Z' || state == 'X'; }
};
// Keeps what it shows, however many looks follow.
class ProcessTable {
 public:
  using Processes = std::vector<SeenProcess>;  // by pid
  explicit ProcessTable(std::shared_ptr<const Processes> processes) : processes_(std::move(processes)) {}
  Processes::const_iterator begin() const { return processes_->begin(); }
  Processes::const_iterator end() const { return processes_->end(); }
  const SeenProcess* find_living(pid_t pid) const;  // or null

 private:
  std::shared_ptr<const Processes> processes_;
};

// As they are after the call has begun, or were at most `age` before. `meanwhile` is called again and again
// until it is known.
ProcessTable look_at_processes(const std::function<void()>& meanwhile = {}, Duration age = {});

}  // namespace holdfast
