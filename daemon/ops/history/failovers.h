// Which failovers there were, by what all nodes wrote into the journal of this one; without a journal by what
// its service remembers.
#pragma once

#include <string>
#include <vector>

#include "holdfast/api_json.h"
#include "holdfast/client.h"
#include "ops/history/postmortem.h"
#include "ops/session/context.h"

namespace holdfast::ops {

// Events of which kinds are read.
enum class Detail {
  everything,  // the whole timeline
  steps,       // what their steps are made of: much less where the database changes often
};
// `client` may be of no more use afterwards. Oldest first.
Result<std::vector<Failover>> known_failovers(const Context& context, client::Client& client, uint32_t days,
                                              Detail detail);

struct PostmortemOptions {
  std::string id;  // of a failover, or a group; empty: the newest
  uint32_t days = 7;
  bool list = false;
};
// Returns the matching failovers, oldest first. Fails with not_found if there are none.
Result<std::vector<Failover>> select_failovers(const Context& context, client::Client& client,
                                               const PostmortemOptions& options);
client::Json to_json(const Failover& failover);
client::Json summary_json(const std::vector<Failover>& failovers);

}  // namespace holdfast::ops
