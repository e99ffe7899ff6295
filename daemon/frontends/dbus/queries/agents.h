// Describes the OCF resource agents of this node for a form. See docs/reference/api.md for the fields.
#pragma once

#include <string>
#include <vector>

#include "holdfast/api_json.h"

namespace holdfast::dbus {

// Returns the names of the installed agents. Runs none of them.
client::Json installed_agents();

// Runs the action meta-data of `agent`, and combines its parameters with `stored`, the Parameters of a
// resource. Only administrators may see the result, because the test for secrets is a heuristic.
client::Json agent_form(const std::string& agent, const std::vector<std::string>& stored);

// Returns the list item with which a form keeps item `index` of the stored list.
std::string kept_item(size_t index);

}  // namespace holdfast::dbus
