// The part of a physical-disk resource that only an NVMe disk has. One object serves one ownership.
#pragma once

#include <functional>
#include <memory>

#include "acquire.h"
#include "iscsi/block/disk.h"
#include "iscsi/nvme/event_watch.h"

namespace holdfast::disk {

class NvmeDisk {
 public:
  // Call this before acquire(). It prepares `claim`, and starts to call `on_event` from another thread when
  // the reservation may have changed. Returns null for a SCSI disk.
  static Result<std::unique_ptr<NvmeDisk>> prepare(const Device& device, nvme::Records records, Claim* claim,
                                                   std::function<void()> on_event);

  // A quorum has the same type of reservation as a data disk, so only its content identifies it.
  Status check_not_a_quorum(LunWorker& worker) const;

  // Call this after an orderly stop. If all writes are known to have completed, it records that in the key,
  // and the next start on this node needs no second host id.
  Status record_stop(LunWorker& worker, const Device& device) const;

 private:
  NvmeDisk(const Claim& claim, std::unique_ptr<nvme::EventWatch> events)
      : own_(claim.own), limit_(claim.command_limit), events_(std::move(events)) {}

  const ReservationKey own_;
  const Duration limit_;
  const std::unique_ptr<nvme::EventWatch> events_;
};

}  // namespace holdfast::disk
