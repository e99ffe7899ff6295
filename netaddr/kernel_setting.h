// Settings below /proc/sys/net, of this process's network namespace.
#pragma once

#include <string>

#include "base/error.h"

namespace holdfast::netaddr {

// `setting` is a path such as "ipv4/conf/eth0/rp_filter". A higher value from an administrator is kept.
Status set_at_least(const std::string& setting, int wanted);

}  // namespace holdfast::netaddr
