// What the exit statuses of init scripts mean (Linux Standard Base).
#pragma once

#include <string>

#include "resources/common/process/action.h"

namespace holdfast::script {

// As program::Plan::judge has it. `is_status`: the answer is about the service, not about an action.
Status judge(const std::string& script, const std::string& verb, bool is_status, bool is_stop,
             const program::ActionEnd& end);

}  // namespace holdfast::script
