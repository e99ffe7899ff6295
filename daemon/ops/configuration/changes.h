// Changes the configuration in one update, for apply, rollback, restore and templates.
#pragma once
#include <string>
#include "holdfast/api_json.h"
#include "holdfast/client.h"
#include "model/configuration/configuration.h"
#include "model/configuration/effects.h"

namespace holdfast::ops {

struct ApplyOptions {
  std::string file;  // "-": standard input
  uint32_t confirm_s = 0;
  bool dry_run = false, force = false;
  bool merge = false;   // keep the objects and properties that the wanted configuration omits
  bool stored = false;  // the wanted configuration comes from a database, not from a person
};

// Each of these returns the commands for the database `present`, and changes nothing. The cluster refuses
// the commands with `conflict` if a value that they replace has changed since `present` was read.
Result<api::Apply> plan_changes(const core::Tree& present, core::Configuration wanted,
                                const ApplyOptions& options);
// Restores the configuration as of update `sequence`. Sets `warning` if a part of that state is missing or
// does not fit, and `lasting` to the later changes that stay.
Result<api::Apply> plan_rollback(client::Client& client, const core::Tree& present, uint64_t sequence,
                                 ApplyOptions options, std::string* warning, core::Effects* lasting);
// Creates the objects of a template, with the checks of `resource create`.
Result<api::Apply> plan_additions(const core::Tree& present, const core::Configuration& added);

// Commits the commands as one update. A dry run only has the cluster validate them.
Result<api::Response> submit_changes(client::Client& client, api::Apply changes, bool dry_run);
// `sequence` is the update that committed the changes, or 0 after a dry run.
client::Json changes_json(const api::Apply& changes, uint64_t sequence, const core::Effects& effects = {});

}  // namespace holdfast::ops
