// LOGICAL UNIT RESET for those who have to go on with the unit at once.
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

}  // namespace holdfast::scsi
