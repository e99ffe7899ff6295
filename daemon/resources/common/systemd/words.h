// What people write and read about units. Pure.
#pragma once

#include <string>
#include <vector>

#include "base/error.h"
#include "resources/common/systemd/unit.h"

namespace holdfast::units {

// "nginx" → "nginx.service". Fails for a template, and for a unit that is neither a service nor a timer.
Result<std::string> unit_name(const std::string& text);
// That the unit cannot be started at all, and what to do.
Status usable(const Unit& unit);
// That it would be started at boot too, beside the cluster. `chain`: by whom, from started_at_boot().
Status not_at_boot(const Unit& unit, const std::vector<std::string>& chain);
// Why a unit is not up, as a sentence with the exit status and where to read more.
std::string what_happened(const Unit& unit);

}  // namespace holdfast::units
