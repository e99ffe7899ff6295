// Leading the cluster to another configuration: what `apply`, `rollback` and `backup restore` have in common.
#pragma once

#include <functional>
#include <string>

#include "frontends/cli/common/cli.h"
#include "holdfast/client.h"
#include "model/configuration/configuration.h"
#include "ops/configuration/changes.h"
#include "ops/session/output.h"

namespace holdfast::cli {

// `lasting` receives the changes that a way back leaves as they are.
using PlanChanges = std::function<Result<api::Apply>(const core::Tree& present, core::Effects* lasting)>;

// Reads the database, shows the changes of `plan`, asks for confirmation and commits them. Starts again if
// another command has interfered. Returns the exit code.
// If `result` is not null, it receives the JSON instead of the output.
int confirm_and_apply(Context& context, client::Client& client, const PlanChanges& plan, bool dry_run,
                      const std::string& done, Json* result = nullptr);

void print_changes(Context& context, const api::Apply& changes);
// Prints the effects, unless the output is JSON. Returns ", and stops 'a', 'b'", or an empty string.
std::string print_effects(Context& context, const core::Effects& effects);

// Says on `err` what a file that was made of `tree` lacks, as who made it may not see it, and what comes of
// that.
void tell_withheld(Context& context, const core::Tree& tree,
                   const std::string& next =
                       "This cluster keeps the current values. For another cluster, ask an administrator to "
                       "create the file");

}  // namespace holdfast::cli
