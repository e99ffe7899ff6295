#include "resources/common/systemd/end.h"

#include <unistd.h>

#include <algorithm>

#include "base/time/clock.h"
#include "resources/common/containers/control_group.h"
#include "resources/common/systemd/bus.h"
#include "resources/common/systemd/latch.h"
#include "resources/common/systemd/unit.h"

namespace holdfast::units {
namespace {

// At first, since processes have to be killed again and again meanwhile. A busy machine takes longer.
constexpr Duration first_patience = Duration::milliseconds(200);
constexpr Duration most_patience = Duration::milliseconds(2000);

// Now, whoever it has an order with; it takes back a start that waits, and a restart by systemd's own
// Restart=.
void stop_now(const Unit& unit, Duration time_limit) {
  if (!has_ended(unit))
    (void)Bus::shared().begin_job("StopUnit", unit.name, "ignore-dependencies", time_limit);
}

// True when none of them can start the unit again.
bool triggers_ended(const Unit& unit, Duration time_limit) {
  bool ended = true;
  for (const auto& name : unit.triggered_by) {
    auto trigger = read_state(name, time_limit);
    if (trigger) stop_now(*trigger, time_limit);
    // A failed transient trigger would keep its name.
    if (trigger && trigger->active == "failed") (void)reset_failed(name, time_limit);
    ended = ended && trigger && has_ended(*trigger);
  }
  return ended;
}

}  // namespace

Status end_at_once(const std::string& name, const std::string& control_group, Duration limit) {
  const Instant until = uptime_now() + limit;
  std::string known = control_group;
  for (Duration time_limit = first_patience;; time_limit = std::min(time_limit * 2, most_patience)) {
    ControlGroup group(known);
    group.kill_all();
    (void)group.freeze(false);  // only now: what is held must not run again on its way out
    auto unit = read_state(name, time_limit);
    if (unit && !unit->control_group.empty()) known = unit->control_group;
    if (unit && triggers_ended(*unit, time_limit) && has_ended(*unit) && !ControlGroup(known).populated()) {
      if (unit->active == "failed") (void)reset_failed(name, time_limit);
      return lift_latch(name, std::max(until - uptime_now(), time_limit));
    }
    if (unit) stop_now(*unit, time_limit);
    if (uptime_now() >= until)
      return fail(ErrorCode::busy, unit ? fmt::format("Cannot stop {}: the unit was killed but is still "
                                                      "{}/{}, because a process is blocked on a device",
                                                      name, unit->active, unit->sub)
                                        : fmt::format("Cannot confirm the stop of {}: its processes were "
                                                      "killed, but systemd does not answer: {}",
                                                      name, unit.error().text()));
    usleep(5000);
  }
}

}  // namespace holdfast::units
