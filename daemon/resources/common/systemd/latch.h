// At a shutdown systemd stops all units at once, and with them services of the cluster, while the cluster
// still wants to move them in an orderly way. A latch prevents that: an empty slice, of which systemd knows
// that it is stopped before the unit, and after a unit whose end is that of holdfastd. The cluster lifts it
// when it stops the unit itself. Unlike a drop-in it changes nothing of the unit and needs no daemon-reload.
//
// It has no order with holdfastd itself: the unit may have one too (After=multi-user.target), and systemd
// breaks a cycle by stopping something too early, or never.
#pragma once

#include <string>

#include "base/error.h"
#include "base/time/time.h"

namespace holdfast::units {

std::string latch_name(const std::string& unit);
// conflict: the machine is shutting down. A latch that is there already is no error.
Status set_latch(const std::string& unit, Duration limit);
// One that is not there is no error.
Status lift_latch(const std::string& unit, Duration limit);

}  // namespace holdfast::units
