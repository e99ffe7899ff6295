// Reads and changes the configuration for a form. All functions block, and hide secrets in their results
// unless stated otherwise.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "holdfast/api_json.h"
#include "holdfast/client.h"
#include "ops/session/context.h"

namespace holdfast::dbus {

// Returns the properties that are set on the "cluster", a "group" or a "resource", without defaults.
Result<client::Json> read_settings(client::Client& client, const std::string& kind, const std::string& name);

// Previews or runs a command that creates an object or sets properties. In a list, the item
// core::secret_shown stands for the current items. `seen` is empty, or the result of read_settings() from
// which the caller derived the command. The command then fails with `conflict` if one of its properties has
// changed. With `seen`, kept_item() stands for one current item. A preview needs root.
Result<client::Json> configure(const ops::Context& context, client::Client& client, api::Command command,
                               const std::string& seen, bool dry_run);

// Previews or runs a rollback. If `seen` has a value, fails with `conflict` unless the changes are these.
Result<client::Json> roll_back(client::Client& client, uint64_t sequence, bool redacted,
                               const std::optional<std::vector<std::string>>& seen, bool dry_run);

struct TemplateUse {
  std::string name;  // of an installed template, never a path
  std::string group;
  std::vector<std::string> parameters;  // "Name=Value"
};
// Previews or creates an offline group with its resources, as one update. A preview needs root.
Result<client::Json> create_from_template(const ops::Context& context, client::Client& client,
                                          const TemplateUse& use, bool dry_run);

}  // namespace holdfast::dbus
