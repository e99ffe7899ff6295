// Programs whose output is needed while they run.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "base/time/time.h"

namespace holdfast::ops {

struct ProgramEnd {
  int exit_code = 0;  // 127: there is no such program; 128 + n: killed by signal n
  bool late = false;  // it was killed, since it had not ended in time
};
// `take` gets what it writes to stdout and stderr, as it comes. What it leaves running holds nobody up.
ProgramEnd run_to(const std::vector<std::string>& argv, Duration limit,
                  const std::function<void(std::string_view)>& take);
// The same line by line.
ProgramEnd follow(const std::vector<std::string>& argv, Duration limit,
                  const std::function<void(const std::string& line)>& tell);

}  // namespace holdfast::ops
