// The conformance test of a plug-in: `holdfast-monitor --test FILE.so CYCLES LIMIT_MS [NAME=VALUE…]`, run by
// `holdfast resource-type test`. Everything happens in this process, which the plug-in may take down.
#pragma once

#include <string>
#include <vector>
#include "base/time/time.h"

namespace holdfast::monitor {

// Prints findings (findings.h). Exit status 0: nothing failed.
int conformance_main(const std::string& file, int cycles, Duration timeout,
                     const std::vector<std::string>& arguments);

}  // namespace holdfast::monitor
