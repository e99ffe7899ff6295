// The fencing test imitates a takeover on an empty disk. One node reserves it and writes. The other node
// takes it over, after which the first node's writes must fail. Both use acquire(), and communicate only
// through the reservation, so either may die at any time.
//
// The test only writes zeros where it has read zeros. The disk is released after the first node has
// signalled, by registering again, that it has stopped writing. A delayed write therefore cannot reach the
// next user.
//
// The keys have the cluster's tag and the counter 0. Keys left by an interrupted test are cleared by the next
// test, and any resource treats them as those of an older owner.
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
  uint16_t tag = 0;  // The tag of the cluster.
  NodeId self, other;
  std::string identity;                           // See Claim.
  Duration command_limit = Duration::seconds(2);  // The timeout of one SCSI command.
  Duration time_limit = Duration::seconds(20);    // The timeout of each step.
};

struct ExerciseStep {
  std::string name;
  Status result;
  std::string remark;
};
using ExerciseSteps = std::vector<ExerciseStep>;  // Ends with the first failed step.

// If the takeover depends on the LUN reset, a step of hold_and_lose() has one of these remarks.
inline constexpr const char* reset_seen_remark = "saw the LUN reset";
inline constexpr const char* reset_unseen_remark = "saw no LUN reset";

// Returns why the disk must not be tested, or an empty string if it is free. It only reads.
Result<std::string> why_not_free(scsi::Lun& lun, uint16_t tag, Duration limit);

// `luns` has one entry per path. Both functions block until they have removed their registrations.
ExerciseSteps hold_and_lose(Luns& luns, const ExerciseOrder& order);
ExerciseSteps take_from_other(Luns& luns, const ExerciseOrder& order);
// Runs scsi::test_commands() on this node alone. `names` has the name of each path, without a login.
ExerciseSteps test_alone(Luns& luns, const std::vector<std::string>& names, const ExerciseOrder& order);

}  // namespace holdfast::disk
