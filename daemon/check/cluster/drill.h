// The drill asks each node whether it could take a group now. It moves nothing.
#pragma once

#include <string>
#include <vector>

#include "holdfast/client.h"
#include "ops/session/context.h"

namespace holdfast::ops {

struct Verdict {
  std::string node;
  bool owner = false, ready = false;
  bool barred = false;           // Placement excludes the node, whatever its own checks find.
  std::vector<std::string> why;  // The reasons why it is not ready.
};

Result<std::vector<Verdict>> drill(const Context& context, client::Client& client,
                                   const api::GroupStatus& group);

}  // namespace holdfast::ops
