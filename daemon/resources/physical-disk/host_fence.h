// Takes a reserved NVMe disk from its holder. NVMe has no reset, so only a completed Preempt and Abort proves
// that the writes of a host have ended. See docs/internals/protocols/nvme.md.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "iscsi/scsi/lun.h"

namespace holdfast::disk {

// One object serves all attempts of one start, because it remembers the victim of an unfinished preempt.
class HostFence {
 public:
  // Opens another connection to the disk, as the given host. An empty host id selects a new one.
  using Connect = std::function<Result<std::unique_ptr<scsi::Lun>>(const std::string& host_id)>;
  explicit HostFence(Connect connect = {}) : connect_(std::move(connect)) {}

  struct Order {
    std::string host_id;    // of this node
    ReservationKey holder;  // which the caller has accepted as a previous owner
    ReservationKey own;
    std::string identity;  // for messages
    Duration command_limit;
  };
  // After success, `own` has held the reservation while no earlier write was in flight. Errors: unsupported
  // if another node or an administrator must act, and those of scsi::Lun.
  Status take(scsi::Lun& lun, const Order& order);

 private:
  Result<std::unique_ptr<scsi::Lun>> connect(const std::string& host_id, const Order& order) const;
  Status try_take(scsi::Lun& lun, const Order& order);
  Status drain(scsi::Lun& lun, scsi::Lun& second, const Order& order);

  const Connect connect_;
  bool has_marked_ = false;  // This object has registered the key with Writes::unknown.
  std::string victim_;       // the host whose writes may be in flight, besides those of this host
};

// Records that the stopped owner of an NVMe disk has no write in flight, which the caller must have proved.
Status mark_drained(scsi::Lun& lun, ReservationKey own, Duration limit);

}  // namespace holdfast::disk
