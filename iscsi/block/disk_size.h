// How large the kernel takes a disk to be. It looks again only when it is told to.
#pragma once

#include <cstdint>
#include <string>

#include "base/error.h"
#include "base/time/time.h"

namespace holdfast::disk {

// `node`: "/dev/sdb", "/dev/dm-2"; 0: there is no such disk.
uint64_t bytes_of(const std::string& node);
// Asks the disk behind a path, "/dev/sdb".
Status rescan_size(const std::string& path, Duration limit);

}  // namespace holdfast::disk
