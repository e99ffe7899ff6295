// Whether a unit is started at boot.
#pragma once

#include <string>
#include <vector>

#include "base/error.h"
#include "base/time/time.h"
#include "resources/common/systemd/unit.h"

namespace holdfast::units {

// Who starts the unit at boot: each started by the next, the last one is the target that the machine boots
// into. Empty: nobody does. `limit`: for each question to systemd.
Result<std::vector<std::string>> started_at_boot(const Unit& unit, Duration limit);

}  // namespace holdfast::units
