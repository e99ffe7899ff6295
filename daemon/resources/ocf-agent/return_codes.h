// What the exit statuses of OCF resource agents mean.
#pragma once

#include <string>

#include "resources/common/process/action.h"

namespace holdfast::ocf {

// As program::Plan::judge has it. `action` is the agent's: "start", "stop", "monitor", "validate-all".
Status judge(const std::string& agent, const std::string& action, const program::ActionEnd& end);

}  // namespace holdfast::ocf
