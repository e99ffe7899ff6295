// Finds past failovers in the replicated journal. Without a journal, it uses the recent events of holdfastd.
#pragma once

#include <string>
#include <vector>

#include "holdfast/api_json.h"
#include "holdfast/client.h"
#include "ops/history/postmortem.h"
#include "ops/session/context.h"

namespace holdfast::ops {

// Selects the event kinds to read.
enum class Detail {
  everything,  // the whole timeline
  steps,       // Only the events of failover steps, which is much faster with a busy database.
};
// Returns the oldest failover first. `client` may be unusable afterwards.
Result<std::vector<Failover>> known_failovers(const Context& context, client::Client& client, uint32_t days,
                                              Detail detail);

struct PostmortemOptions {
  std::string id;  // A failover id or a group. Empty selects the newest failover.
  uint32_t days = 7;
  bool list = false;
};
// Returns the matching failovers, oldest first. Fails with not_found if there are none.
Result<std::vector<Failover>> select_failovers(const Context& context, client::Client& client,
                                               const PostmortemOptions& options);
client::Json to_json(const Failover& failover);
client::Json summary_json(const std::vector<Failover>& failovers);

}  // namespace holdfast::ops
