// Describes the property table and the templates as JSON. See docs/reference/api.md for the fields.
#pragma once

#include "holdfast/api_json.h"

namespace holdfast::dbus {

// Returns the built-in resource types, and every property that `set` accepts.
client::Json property_schema();
// Returns the installed templates with their parameters. Reads files.
client::Json template_forms();

}  // namespace holdfast::dbus
