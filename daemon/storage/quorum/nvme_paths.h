// Chooses between connections of Holdfast's own and the kernel's device for a quorum on NVMe.
#pragma once

#include <string>
#include <vector>

#include "iscsi/nvme/records.h"
#include "iscsi/scsi/lun.h"

namespace holdfast {

// One object serves one device. The choice is made once, and saved in `records`. It changes afterwards only
// to the kernel's device, if a controller stops using plain TCP.
class NvmePaths {
 public:
  explicit NvmePaths(nvme::Records records) : records_(std::move(records)) {}

  // Returns the paths for sessions with a new host id, or nothing if the kernel's device must be used.
  // Errors: unreachable until a controller is connected, and those of scsi::Lun::open().
  Result<std::vector<scsi::Attachment>> find(const std::string& identity);

 private:
  enum class HostId : uint8_t { undecided, per_session, fixed };

  void load(const std::string& name);
  void choose(const std::string& name, HostId host_id);
  void update_paths(const std::vector<std::string>& devices);

  nvme::Records records_;
  HostId host_id_ = HostId::undecided;
  std::vector<scsi::Attachment> paths_;  // Each was seen connected over plain TCP.
};

}  // namespace holdfast
