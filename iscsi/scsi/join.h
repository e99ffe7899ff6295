// One more path to a unit that this node holds already: a cable that was added, a port that came back.
#pragma once

#include "iscsi/scsi/lun.h"

namespace holdfast::scsi {

// Registers this nexus with the key that holds the unit, if that key is of this cluster and this node; with
// any other holder nothing is registered. True: writes by this path are taken. Opens the unit if need be.
//
// Should another node take the unit between the look at the holder and the registration, that is taken back
// at once; what keeps this node from writing meanwhile is its write gate, which closed before anybody could
// take the unit.
Result<bool> join_own(Lun& lun, uint16_t tag, NodeId node, Duration limit);

}  // namespace holdfast::scsi
