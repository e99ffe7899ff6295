// Sends every command that a cluster needs to an unused LUN, over each of its paths. The test writes only
// zeros that it has read under its own reservation, and removes its keys.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "iscsi/scsi/lun.h"

namespace holdfast::scsi {

struct ProbePath {
  std::string name;  // for messages, without a login
  Lun* lun = nullptr;
};

struct ExerciseStep {
  std::string name;
  bool passed = false;
  std::string detail;  // the error if it failed
  std::string path;
};

struct CommandTest {
  std::vector<ExerciseStep> steps;  // ends with the first failed step, or with a failed cleanup
  bool lacks_reset = false;         // PREEMPT AND ABORT replaces the LUN reset
  bool swallows_reset = false;      // the same, because an emulated adapter does not pass the reset on
  std::optional<bool> has_abort;    // unknown unless the target has answered PREEMPT AND ABORT
};

// The caller must have verified that the LUN is empty. A LUN with registrations fails the first step. Closed
// paths are opened. The keys have `tag` and the counter 0. `limit` applies to each command.
CommandTest test_commands(const std::vector<ProbePath>& paths, const Capabilities& can, uint16_t tag,
                          Duration limit);

// Reads the holder's key of the first path on the others, or else registers `key` for that time. Paths that
// do not answer are skipped. Errors: unsupported names a path that keeps reservations of its own.
Status check_shared_reservations(const std::vector<ProbePath>& paths, ReservationKey key, Duration limit);

}  // namespace holdfast::scsi
