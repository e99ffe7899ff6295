// Asks all nodes whether they could run resources. The functions block, and need root's node certificate.
#pragma once

#include <string>

#include "holdfast/api_json.h"
#include "holdfast/client.h"
#include "ops/session/context.h"

namespace holdfast::dbus {

// Returns the readiness problems of the resources that `changes` would create, each with its nodes. A node
// that cannot be checked is reported as a problem.
Result<client::Json> planned_readiness(const ops::Context& context, client::Client& client,
                                       const api::Apply& changes);

Result<client::Json> drill_group(const ops::Context& context, client::Client& client,
                                 const std::string& name);

}  // namespace holdfast::dbus
