// The fire drill: each node looks, now, whether it could take a group, and nothing moves.
#pragma once

#include <string>
#include <vector>

#include "holdfast/client.h"
#include "ops/session/context.h"

namespace holdfast::ops {

struct Verdict {
  std::string node;
  bool owner = false, ready = false;
  bool barred = false;           // the cluster would not give it the group, whatever it finds itself
  std::vector<std::string> why;  // it is not ready
};

Result<std::vector<Verdict>> drill(const Context& context, client::Client& client,
                                   const api::GroupStatus& group);

}  // namespace holdfast::ops
