// `holdfast-monitor --preflight QUESTION ANSWER`: asks the plug-ins what would keep this node from bringing
// resources online. A process of its own, which holds nothing and may be killed.
#pragma once

#include <string>

namespace holdfast::monitor {

// QUESTION: a file with a Preflight. A line "RESOURCE/WHY" is added to ANSWER for each obstacle.
int preflight_main(const std::string& question, const std::string& answer);

}  // namespace holdfast::monitor
