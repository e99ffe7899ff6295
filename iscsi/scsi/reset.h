// LOGICAL UNIT RESET for callers that continue with the unit at once, and its substitute on storage without a
// reset (docs/internals/protocols/reservations.md, "Storage without a reset").
#pragma once

#include <functional>

#include "iscsi/scsi/lun.h"

namespace holdfast::scsi {

// Opens the unit if need be, and returns when it answers again, or with the last error after 10 s and the
// last command. `limit` is for each command. Blocks. What became of reservations meanwhile is for the caller
// to read.
Status come_back(Lun& lun, Duration limit);

// Returns false to end the wait for a reset. `is_pending` is true once the target has left a reset
// unanswered; until then, the reset only waits for its turn.
using KeepWaitingForReset = std::function<bool(bool is_pending)>;

// The explanation and the remedy for a pending reset.
inline constexpr const char* pending_reset_text =
    "The target has not finished the LUN reset, and is probably waiting for a write of the failed node. To "
    "shorten such waits, set shorter pings on the target (LIO: nopin_timeout and nopin_response_timeout). "
    "Show "
    "the command with: holdfast cluster check";

// Resets the unit, and keeps the session while the target delays the reset but answers other commands.
// Returns the last error after one minute, or when `keep_waiting` returns false. `limit` is for each command.
Status reset_and_wait(Lun& lun, bool is_linux_target, Duration limit,
                      const KeepWaitingForReset& keep_waiting = {});

// Like reset_and_wait(), followed by come_back(). Linux' initiator gives up its session if the answer to an
// aborted command arrives, and logs in again within seconds as the same nexus.
Status reset_and_come_back(Lun& lun, Duration limit);

// Like reset_and_come_back(), but returns false if the storage has no reset and PREEMPT AND ABORT can be used
// instead. Errors: unsupported if the storage has neither. A swallowed reset counts as none, except that it
// causes no error: the disk may be in use, and must still start.
Result<bool> reset_if_possible(Lun& lun, const Capabilities& can, Duration limit,
                               const KeepWaitingForReset& keep_waiting = {});

// The error for a target without a usable PREEMPT AND ABORT, if `adapter` swallows the reset.
Error swallowed_reset_error(const std::string& adapter);

// Fails with `unsupported` if a takeover depends on the reset, and the reset does not reach the target. May
// reset the LUN, so the LUN must not be in use. An adapter that refuses the reset passes: reset_if_possible() reports it.
Status check_reset_arrives(Lun& lun, const Capabilities& can, Duration limit);

// Reserves an unreserved LUN with `key`. The caller must know that no host has a write in flight, because
// storage without a reset cannot end such a write. Errors: conflict if the LUN is reserved.
Status reserve_idle(Lun& lun, ReservationKey key, ReservationType type, Duration limit);

}  // namespace holdfast::scsi
