// Checks that no other machine has the virtual IPs that a command adds. A resource would take such an address over.
#pragma once

#include <vector>

#include "holdfast/client.h"
#include "ops/session/context.h"

namespace holdfast::ops {

// Fails if a machine answers for a new IPv4 address in the commands. Only root can probe, and only in a subnet of
// this machine or on the Network of the same command. Other addresses pass, and the drill checks them later.
Status refuse_used_addresses(Context& context, const std::vector<api::Command>& commands);

}  // namespace holdfast::ops
