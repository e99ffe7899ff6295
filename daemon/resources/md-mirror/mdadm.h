// Runs mdadm on explicit devices, so that it never scans for disks.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/process/process.h"
#include "resources/md-mirror/halves.h"

namespace holdfast::mirror {

class Mdadm {
 public:
  Mdadm(Duration timeout, KeepWaiting keep_waiting)
      : timeout_(timeout), keep_waiting_(std::move(keep_waiting)) {}

  // The error includes the output of mdadm.
  Status run(std::vector<std::string> arguments) const;
  // Returns nothing if the disk has no superblock, and an error if the disk cannot be read.
  Result<std::optional<Superblock>> examine(const std::string& device) const;

 private:
  Duration timeout_;
  KeepWaiting keep_waiting_;
};

// Stops the array with this UUID, if there is one. Fails if the array stays in use or its disks hang.
Status stop_mirror(const std::string& uuid, Duration timeout, const KeepWaiting& keep_waiting = {});

}  // namespace holdfast::mirror
