// The states of one incarnation of a node.
#pragma once

#include <string>
#include <variant>

#include "base/time/time.h"

namespace holdfast::core {

// The node is joining, or is a member.
struct Serving {
  bool takes_back_stop = false;  // A `Stopping` flag of an earlier incarnation is being cleared.
};
// The node was asked to stop, and is moving its groups away.
struct Stopping {
  std::string reason;
  Instant deadline;
  Instant notice_until;    // The deadline for the other nodes to learn of the stop.
  Instant join_until;      // The deadline for a node in maintenance to join.
  bool told = false;       // `Stopping` has been proposed.
  bool committed = false;  // `Stopping` of this incarnation is in the database
  Instant marks_until =
      Instant::infinite();  // The last member waits for the marks of the witnesses until then.
};
// The node has given up its membership, and is stopping its resources.
struct Leaving {
  std::string reason;
  Instant deadline;
  bool was_asked = false;    // Otherwise the node rejoins.
  bool wants_reset = false;  // The watchdog must reset the machine.
  bool hands_over = false;   // The next incarnation adopts the resources.
  enum class Quorum { held, being_resigned, resigned } quorum = Quorum::held;
};
struct Over {
  std::string reason;
};
using NodeLife = std::variant<Serving, Stopping, Leaving, Over>;

}  // namespace holdfast::core
