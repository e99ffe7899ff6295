// How far `holdfast cluster patch` is, in the cluster's database: any node can go on with it, and nobody
// begins a second one meanwhile. Only administrators read it, since the command may hold a secret.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/error.h"
#include "holdfast/client.h"

namespace holdfast::ops {

struct PatchRecord {
  std::string run;                   // who works on it; whoever goes on with it writes another
  std::string begun;                 // "on n1, 2026-12-24 03:00:00.000"
  std::vector<std::string> command;  // words
  std::vector<std::string> ssh;      // options
  std::string reboot;                // "needed", "always" or "never"
  uint64_t limit_s = 0;              // for each step
  std::vector<std::string> done;     // nodes
  std::string away;                  // the node that is taken out for it; empty: none
  std::string boot_id;  // the boot that has to be over before it goes on; empty: its command is not done
  std::vector<std::string> obstacles;  // that it had before
};

Result<std::optional<PatchRecord>> read_patch(client::Client& client);
// conflict: there is one already.
Status begin_patch(client::Client& client, const PatchRecord& record);
// conflict: it is no longer that of `run`, since somebody else goes on with it.
Status write_patch(client::Client& client, const PatchRecord& record, const std::string& run);
Status forget_patch(client::Client& client, const std::string& run);

}  // namespace holdfast::ops
