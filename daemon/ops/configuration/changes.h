// Changes the whole configuration in one update, for apply, rollback and restore.
#pragma once
#include <string>
#include "holdfast/api_json.h"
#include "holdfast/client.h"
#include "model/configuration/configuration.h"

namespace holdfast::ops {

struct ApplyOptions {
  std::string file;  // "-": standard input
  uint32_t confirm_s = 0;
  bool dry_run = false, force = false;
  bool merge = false;   // keep the objects and properties that the wanted configuration omits
  bool stored = false;  // the wanted configuration comes from a database, not from a person
};

// Returns the commands that turn the present configuration into `wanted`. Changes nothing.
Result<api::Apply> plan_changes(client::Client& client, core::Configuration wanted,
                                const ApplyOptions& options);
// Returns the commands that restore the configuration as of update `sequence`. Changes nothing.
Result<api::Apply> plan_rollback(client::Client& client, uint64_t sequence, ApplyOptions options);

// Commits the commands as one update. A dry run only has the cluster validate them.
Result<api::Response> submit_changes(client::Client& client, api::Apply changes, bool dry_run);
// `sequence` is the update that committed the changes, or 0 after a dry run.
client::Json changes_json(const api::Apply& changes, uint64_t sequence);

}  // namespace holdfast::ops
