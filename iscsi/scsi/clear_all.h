// Ends whatever is registered or reserved on a LUN, whoever made it.
#pragma once

#include "iscsi/scsi/lun.h"

namespace holdfast::scsi {

// Writes of former holders are let through afterwards: the caller has made sure that nobody uses the LUN.
// `lun` must be open; `deadline` holds for each of up to three commands.
Status clear_all(Lun& lun, Duration deadline);

}  // namespace holdfast::scsi
