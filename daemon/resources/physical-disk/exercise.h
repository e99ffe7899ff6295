// Two nodes try on an empty disk what a takeover does: one holds it and writes, the other one is refused,
// takes it from under those writes, and the first one may write no more. Both use acquire(), as the resource
// does. They know of each other by the reservation alone, so either may die at any moment.
//
// No content changes. What is written are zeros, where zeros were read under the exclusive reservation. It
// is given back when the node that lost it has said, by registering again, that it writes no more: whoever
// uses the disk next cannot meet a write that was held up.
//
// Keys have the cluster's tag and the counter 0, which no owner has. What a part that was cut off leaves is
// cleared by the next exercise, and counts as an older owner for every resource that takes the disk.
#pragma once

#include <string>
#include <vector>

#include "acquire.h"

namespace holdfast::disk {

constexpr ReservationKey exercise_key(uint16_t tag, NodeId node) {
  return ReservationKey::make(tag, 0, node);
}
constexpr bool is_exercise_key(ReservationKey key, uint16_t tag) {
  return key.tag() == tag && key.counter() == 0;
}

struct ExerciseOrder {
  uint16_t tag = 0;  // of the cluster
  NodeId self, other;
  std::string identity;                           // as of Claim
  Duration command_limit = Duration::seconds(2);  // of one SCSI command
  Duration patience = Duration::seconds(20);      // with the disk and the other node, at each step
};

struct ExerciseStep {
  std::string name;
  Status result;
  std::string remark;
};
using ExerciseSteps = std::vector<ExerciseStep>;  // up to the first one that failed

// Why nobody may try anything on the disk: it holds data, or is reserved. Empty: it is free. Reads only.
Result<std::string> why_not_free(scsi::Lun& lun, uint16_t tag, Duration limit);

// `luns`: one for each path. Both block until they have ended and taken back what they registered.
ExerciseSteps hold_and_lose(Luns& luns, const ExerciseOrder& order);
ExerciseSteps take_from_other(Luns& luns, const ExerciseOrder& order);

}  // namespace holdfast::disk
