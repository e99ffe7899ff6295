// `holdfast-monitor --exercise QUESTION ANSWER` runs this node's role in a fencing test. If a command hangs
// in the kernel, only this process hangs, and the disk stays reserved.
#pragma once

#include <string>

namespace holdfast::monitor {

// Reads an Exercise from `question`, and writes a holdfast.api.Exercise to `answer`.
int exercise_main(const std::string& question, const std::string& answer);

}  // namespace holdfast::monitor
