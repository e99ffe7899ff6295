// LOGICAL UNIT RESET for callers that continue with the unit at once, and its substitute on storage without a
// reset (docs/internals/protocols/reservations.md, "Storage without a reset").
#pragma once

#include "iscsi/scsi/lun.h"

namespace holdfast::scsi {

// Opens the unit if need be, and returns when it answers again, or with the last error after 10 s and the
// last command. `limit` is for each command. Blocks. What became of reservations meanwhile is for the caller
// to read.
Status come_back(Lun& lun, Duration limit);

// Resets the unit and comes back to it. Linux' initiator gives its session up when a command was under way
// that the reset has ended and whose answer arrives all the same; it logs in again within seconds, as the
// same nexus.
Status reset_and_come_back(Lun& lun, Duration limit);

// Like reset_and_come_back(), but returns false if the storage has no reset and PREEMPT AND ABORT can be used
// instead. Errors: unsupported if the storage has neither.
Result<bool> reset_if_possible(Lun& lun, const Capabilities& can, Duration limit);

// Reserves an unreserved LUN with `key`. The caller must know that no host has a write in flight, because
// storage without a reset cannot end such a write. Errors: conflict if the LUN is reserved.
Status reserve_idle(Lun& lun, ReservationKey key, ReservationType type, Duration limit);

}  // namespace holdfast::scsi
