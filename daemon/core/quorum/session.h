// The command sequences on one quorum device. They serve the single quorum LUN and each witness.
#pragma once

#include <optional>
#include <vector>

#include "core/quorum/lun_queue.h"
#include "model/lun/layout.h"

namespace holdfast::core {

// Only a job of the queue may await the tasks. A task returns false if a command has failed.
class QuorumSession {
 public:
  explicit QuorumSession(LunQueue& queue, Duration command_limit = lun_command_max)
      : queue_(queue), command_limit_(command_limit) {}

  Task<LunResult> simple(LunOp::Kind kind, ReservationKey own = {}, ReservationKey other = {});
  Task<LunResult> read_head(HeadView* head, std::optional<DiskHeartbeat>* disk_heartbeat);
  Task<LunResult> write_copy(const disk::Superblock& superblock, int copy);
  // Writes both copies, one after the other.
  Task<bool> write_superblock(const disk::Superblock& superblock, int first_copy = 0);
  LunOp disk_heartbeat_write(const DiskHeartbeat& disk_heartbeat) const;

  // The ways to get the reservation for `own`, and to end the writes in flight. The caller must read the
  // reservation back.
  Task<bool> resume(ReservationKey own);
  Task<bool> reserve(ReservationKey own);
  Task<bool> defend(ReservationKey own);
  Task<bool> challenge(ReservationKey own, ReservationKey victim);
  Task<bool> is_reserved_by(ReservationKey own);
  // Removes the key of this session after an arbitration that was not won.
  Task<void> withdraw();
  // Removes the registrations of earlier epochs.
  Task<void> sweep_losers();

  ReservationKey key() const { return key_; }
  // True if the open session has registered key().
  bool keyed() const { return queue_.open && key_session_ == queue_.session && !key_.is_none(); }
  void forget_key() { key_ = {}; }
  const std::vector<ReservationKey>& registered() const { return registered_; }

 private:
  Task<bool> end_own_writes(ReservationKey own);

  LunQueue& queue_;
  const Duration command_limit_;
  ReservationKey key_;
  uint64_t key_session_ = 0;
  std::vector<ReservationKey> registered_;  // after the last sweep_losers()
};

}  // namespace holdfast::core
