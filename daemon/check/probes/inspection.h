// `holdfast-monitor --look QUESTION ANSWER` inspects the shared disks and networks. The process owns nothing,
// and can be killed safely.
#pragma once

#include <string>

namespace holdfast::monitor {

// Appends the results to `answer` one by one, so that they survive a timeout.
int look_main(const std::string& question, const std::string& answer);

}  // namespace holdfast::monitor
