// Makes the owner of a group read its files and needs again, so that a standby compares itself with the present.
#pragma once

#include <string>
#include <vector>

#include "holdfast/client.h"
#include "model/database/tree.h"
#include "ops/session/context.h"

namespace holdfast::ops {

class Recheck {
 public:
  // Sends the request. Without a running owner of this release, the last results count as current.
  Recheck(const Context& context, const api::GroupStatus& group);

  // Why the request has failed, or an empty string.
  const std::string& problem() const { return problem_; }
  // Reads a resource of the group as soon as the node of `client` has the new results, or else after 20 s.
  Result<core::Tree> await(client::Client& client, const std::string& resource) const;
  // `tree` is a result of await().
  bool is_answered(const core::Tree& tree, const std::string& resource) const;

 private:
  uint64_t number_ = 0;
  Instant deadline_;
  std::string problem_;
};

// Repeats the owner's checks of the services in a group, and returns the causes for which they would fail to start
// again. When it returns, the node of `client` has the new results, unless the checks have timed out.
Result<std::vector<std::string>> current_start_problems(Context& context, client::Client& client,
                                                        const api::GroupStatus& group);

}  // namespace holdfast::ops
