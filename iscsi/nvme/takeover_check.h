// Tests the behaviour of an NVMe/TCP target on which arbitration depends, with three hosts in one process.
#pragma once

#include <vector>

#include "iscsi/scsi/lun.h"

namespace holdfast::nvme {

// Checks that a holder can change its key, that other hosts cannot write, and that a write in flight ends
// before its host's preempt completes. The last must also hold if a third host preempts the second in the
// meantime.
//
// The caller must have verified that no host uses the namespace. The test rewrites one block with its own
// content. An unreserved namespace is left without keys, and a reserved one is left reserved by an idle key
// with `tag`. `limit` applies to each command. Errors: unsupported names the behaviour that is wrong.
Status check_takeover(const std::vector<scsi::Attachment>& paths, uint16_t tag, Duration limit);

}  // namespace holdfast::nvme
