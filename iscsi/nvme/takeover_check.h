// Tests the behaviour of an NVMe/TCP target on which a takeover depends, with two hosts in one process.
#pragma once

#include <vector>

#include "iscsi/scsi/lun.h"

namespace holdfast::nvme {

// Checks that a holder can change its key, that other hosts cannot write, and that a write in flight ends
// before the preempt of its host completes. Returns false if the last was not tested, because the target
// refused the write of the test when its data arrived.
//
// The caller must have verified that no host uses the namespace. The test rewrites one block with its own
// content. An unreserved namespace is left without keys, and a reserved one is left reserved by an idle key
// with `tag`. After a write without an answer, a marked key keeps the namespace. `limit` applies to each
// command. Errors: unsupported names the behaviour that is wrong.
Result<bool> check_takeover(const std::vector<scsi::Attachment>& paths, uint16_t tag, Duration limit);

}  // namespace holdfast::nvme
