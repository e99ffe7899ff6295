// The life of a node, from its start to its end: one state, with what belongs to it.
#pragma once

#include <string>
#include <variant>

#include "base/time/time.h"

namespace holdfast::core {

// It looks for its cluster, or takes part in it.
struct Serving {
  bool takes_back_stop = false;  // `Stopping` is left from an earlier life, and that is being corrected
};
// It was asked to stop: it hands over what it owns, then it leaves.
struct Stopping {
  std::string reason;
  Instant deadline;
  Instant notice_until;    // how long it waits for the others to learn of the stop
  bool told = false;       // the others: `Stopping` is in the database, or on the way there
  bool committed = false;  // `Stopping` of this incarnation is in the database
};
// It gives up its part and ends what it runs.
struct Leaving {
  std::string reason;
  Instant deadline;
  bool was_asked = false;    // to stop; else the node joins again
  bool wants_reset = false;  // by the watchdog of its machine
  bool hands_over = false;   // what it runs, to the next life
  enum class Quorum { held, being_resigned, resigned } quorum = Quorum::held;
};
struct Over {
  std::string reason;
};
using NodeLife = std::variant<Serving, Stopping, Leaving, Over>;

}  // namespace holdfast::core
