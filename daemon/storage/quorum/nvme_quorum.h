// Tests an NVMe target before a quorum is placed on it.
#pragma once

#include <string>

#include "base/error.h"

namespace holdfast {

// Does nothing for other devices. The caller must have verified that no host uses the device. Its content
// does not change. A reserved device may be left reserved by an idle key with `tag`.
Status check_nvme_quorum(const std::string& device, uint16_t tag);

// For `quorum replace`: runs check_nvme_quorum() on a blank device that is unreserved or has an idle key.
// The quorum owner decides about any other device.
Status check_new_nvme_quorum(const std::string& device, uint16_t tag);

}  // namespace holdfast
