// Checks, reserves and writes a device that is about to hold the quorum: a replacement LUN, or a new witness.
#pragma once

#include <string>

#include "core/quorum/lun_queue.h"
#include "model/database/tree.h"
#include "model/lun/layout.h"

namespace holdfast::core {

// Only a job of the queue may await the tasks. Arguments that are references must outlive the task.
class NewQuorumDevice {
 public:
  explicit NewQuorumDevice(LunQueue& queue) : queue_(queue) {}

  Task<Status> open(std::string device);
  Task<void> close();
  // Fails unless the device is large enough, and is blank or has a superblock that is not newer than `now`.
  // Returns that superblock, which is empty for a blank device.
  Task<Result<disk::Superblock>> check_unused(const Tree& tree, const disk::Superblock& now);
  // Fences any earlier quorum owner that started the same change and was paused. A key of a later epoch is
  // replaced only with `of_any_epoch`.
  Task<Status> take(ReservationKey own, bool of_any_epoch = false);
  Task<Status> write(uint64_t offset_bytes, std::string data);
  // Makes the log ring read as zeros. It writes only where the ring has data.
  Task<Status> erase_log(const disk::Superblock& superblock);
  Task<Status> write_superblock(const disk::Superblock& superblock);

 private:
  Task<Result<std::string>> read(uint64_t offset_bytes, uint64_t size_bytes);

  Task<Result<ReservationKey>> holder();
  Task<Status> simple(LunOp::Kind kind, ReservationKey own = {}, ReservationKey other = {});

  LunQueue& queue_;
};

// True if `found` was read from the format 1 quorum that has the superblock `now`.
bool is_same_quorum_lun(const disk::Superblock& found, const disk::Superblock& now);

}  // namespace holdfast::core
