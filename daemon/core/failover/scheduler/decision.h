// Decides what happens next to a group. The functions are pure, so a new quorum owner, `why` and `whatif` get
// the same decisions from the same input. See docs/internals/protocols/failover.md.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/failover/placement/situation.h"
#include "model/state/facts.h"

namespace holdfast::core {

struct Decision {
  // The changes to the instances of all parallel groups share one update.
  enum class Batch : uint8_t { none, instance_updates, instance_deletions };
  struct Event {
    std::string kind, old_value, new_value, cause;
  };

  std::string group;
  Edit edit;          // Its preconditions make a repetition harmless. Empty if nothing is due now.
  std::string cause;  // of the edit
  Batch batch = Batch::none;
  std::optional<Event> event;
  std::map<std::string, NodeId> destinations;  // The groups that the edit moves.
  std::vector<std::string> waits;              // Why the group stays as it is.
  std::optional<Duration> again_after;         // When the decision can change without an update.
  bool is_at_rest = true;  // Only a change of the group or of a related group can change the decision.
};

Decision decide(const Situation& now, const std::string& group);

// Decides for each group, leaders and high priorities first. Each decision counts the earlier ones. A
// decision that would change a `busy` group, or a group for the second time, is returned without its edit.
std::vector<Decision> decide(Situation& now, const failover::GroupIndex& groups, std::set<std::string> busy);

// The update that counts each incarnation of a member once as a return, for failbacks and retries. `joined`
// has the members that are known to have joined, which the database of an earlier release does not show.
Edit record_returns(const Tree& tree, NodeSet members, NodeSet joined);

}  // namespace holdfast::core
