// Leading the cluster to another configuration: what `apply`, `rollback` and `backup restore` have in common.
#pragma once

#include <string>

#include "cli/context.h"
#include "cli/output.h"
#include "core/configuration/configuration.h"
#include "holdfast/client.h"

namespace holdfast::cli {

struct ApplyOptions {
  std::string file;  // "-": standard input
  uint32_t confirm_s = 0;
  bool dry_run = false, force = false;
  bool stored = false;  // what is wanted comes out of a database, nobody typed it
};

// Shows what leads to `wanted`, asks, and does it as one update; returns the exit code.
int lead_to(Context& context, client::Client& client, const core::Configuration& wanted,
            const ApplyOptions& options, const std::string& done);
// The same for who has more to tell: with --json, `result` gets what else would be printed.
int lead_to(Context& context, client::Client& client, const core::Configuration& wanted,
            const ApplyOptions& options, const std::string& done, Json* result);

// Says on `err` what a file that was made of `tree` lacks, as who made it may not see it, and what comes of
// that.
void tell_withheld(Context& context, const core::Tree& tree,
                   const std::string& next =
                       "in this cluster it stays as it is; for another one, have an "
                       "administrator make the file");

}  // namespace holdfast::cli
