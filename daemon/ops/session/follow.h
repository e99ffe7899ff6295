// Runs programs and streams their output.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "base/time/time.h"

namespace holdfast::ops {

struct ProgramEnd {
  int exit_code = 0;  // 127 if the program is missing, and 128 + n after signal n.
  bool late = false;  // True if the program was killed at its timeout.
};
// Passes stdout and stderr to `take` as they arrive. Does not wait for background processes.
ProgramEnd run_to(const std::vector<std::string>& argv, Duration limit,
                  const std::function<void(std::string_view)>& take, const std::string& input = {});
// Like run_to(), but passes whole lines.
ProgramEnd follow(const std::vector<std::string>& argv, Duration limit,
                  const std::function<void(const std::string& line)>& tell);

}  // namespace holdfast::ops
