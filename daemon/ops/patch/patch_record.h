// The progress of `holdfast cluster patch` is stored in the database, so any node can resume it and no second
// run can start. Only administrators can read it, because the command may contain a secret.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/error.h"
#include "holdfast/client.h"

namespace holdfast::ops {

struct PatchRecord {
  std::string run;                   // Identifies the active command. A resumed run gets a new id.
  std::string begun;                 // "on n1, 2026-12-24 03:00:00.000"
  std::vector<std::string> command;  // words
  std::vector<std::string> ssh;      // options
  std::string reboot;                // "needed", "always" or "never"
  uint64_t limit_s = 0;              // for each step
  std::vector<std::string> done;     // nodes
  std::string away;                  // The node that is being patched, if any.
  std::string boot_id;  // The boot that must end before the run continues. Empty until the command is done.
  std::vector<std::string> readiness_problems;  // The problems that the node had before the patch.
  std::vector<std::string> running;             // The resources that were online before the last drain.
};

Result<std::optional<PatchRecord>> read_patch(client::Client& client);
// Returns conflict if a run exists.
Status begin_patch(client::Client& client, const PatchRecord& record);
// Returns conflict if another command has taken the run over.
Status write_patch(client::Client& client, const PatchRecord& record, const std::string& run);
Status forget_patch(client::Client& client, const std::string& run);

}  // namespace holdfast::ops
