// The drill asks each node whether it could take a group now. It moves nothing.
#pragma once

#include <string>
#include <vector>

#include "holdfast/api_json.h"
#include "holdfast/client.h"
#include "ops/session/context.h"

namespace holdfast::ops {

struct Verdict {
  std::string node;
  bool owner = false, ready = false;
  bool barred = false;           // Placement excludes the node, whatever its own checks find.
  std::vector<std::string> why;  // The reasons why it is not ready.
  std::vector<std::string> notes = {};
  bool may_own = true;  // False if the settings keep the group away from the node.
};

struct DrillResult {
  std::vector<Verdict> nodes;
  api::Protection protection;  // The answer of holdfastd after the checks. Empty before release 0.5.0.

  // True if the service would survive, and each node that may own the group is ready.
  bool has_passed() const;
};

client::Json to_json(const DrillResult& result);

// Repeats the checks of all nodes, and then asks holdfastd whether the service would survive.
Result<DrillResult> drill(const Context& context, client::Client& client, const api::GroupStatus& group);

// Asks all members about the iSCSI targets of the quorum and of `group`, or of all groups if `group` is
// empty. A warning does not fail the drill.
std::vector<std::string> drill_targets(const Context& context, const api::Status& status,
                                       const std::string& group);

}  // namespace holdfast::ops
