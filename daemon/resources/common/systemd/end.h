// The end of a unit by force.
#pragma once

#include <string>

#include "base/error.h"
#include "base/time/time.h"

namespace holdfast::units {

// Stops what could trigger the unit (sockets, timers), kills every process of it, its stop commands too, and
// returns when systemd agrees that it has ended and will not start it again. `control_group`: what it had, as
// systemd names it; may be empty. The processes are killed at once also when systemd does not answer; the
// error is then `busy`, since it may have a start in its queue. May be repeated.
Status end_at_once(const std::string& unit, const std::string& control_group, Duration limit);

}  // namespace holdfast::units
