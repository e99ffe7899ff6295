// "UUID=…", "LABEL=…" and their like, as fstab has them.
#pragma once

#include <string>

#include "base/error.h"

namespace holdfast::fs {

// The device that has the tag on this machine; text that is no tag is returned as it is. not_found: nobody
// has it. `links`: where udev keeps its links.
Result<std::string> find_tagged_device(const std::string& text, const std::string& links = "/dev/disk");

}  // namespace holdfast::fs
