// The fire drill: each node looks, now, whether it could take a group, and nothing moves.
#pragma once

#include <string>
#include <vector>

#include "holdfast/client.h"
#include "ops/session/context.h"

namespace holdfast::cli {

struct Verdict {
  std::string node;
  bool owner = false, ready = false;
  bool barred = false;           // the cluster would not give it the group, whatever it finds itself
  std::vector<std::string> why;  // it is not ready
};

Result<std::vector<Verdict>> drill(const Context& context, client::Client& client,
                                   const api::GroupStatus& group);

struct DrillOptions {
  std::string group;       // empty: all
  bool scheduled = false;  // scheduled_drill()
};
int group_drill(Context&, const DrillOptions&);

// Looks at every group that is wanted online, and tells what it found: the journal, and whoever gets alerts.
// Only on the node that owns the quorum, so that of a timer on every node one speaks; elsewhere, and without
// a cluster, it is quiet.
int scheduled_drill(Context& context);

}  // namespace holdfast::cli
