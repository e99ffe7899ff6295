// Time zones by name, as people give them, to the rules that the cluster keeps (docs/reference/properties.md,
// TimeZone).
#pragma once

#include <string>

#include "base/error.h"

namespace holdfast::ops {

// The rule for dates to come of "Europe/Berlin"; of this host when `name` is empty. A text that names no zone
// of this host is returned as it is: it may be a rule already, which the service judges. Empty: unknown, or
// UTC.
std::string time_zone_rule(const std::string& name);

}  // namespace holdfast::ops
