#include "core/quorum/session.h"

#include "base/assert.h"
#include "base/strings.h"

namespace holdfast::core {

bool QuorumSession::keyed() const {
  return queue_.open && key_session_ == queue_.session && !key_.is_none();
}

Task<LunResult> QuorumSession::simple(LunOp::Kind kind, ReservationKey own, ReservationKey other) {
  LunOp op;
  op.kind = kind;
  op.own = own;
  op.other = other;
  op.abort = kind == LunOp::Kind::preempt && queue_.preempt_and_abort;
  op.deadline = command_limit_;
  auto result = co_await queue_.run(std::move(op));
  if (result.ok() && kind == LunOp::Kind::register_key) key_ = other, key_session_ = queue_.session;
  if (result.ok() && kind == LunOp::Kind::register_ignore) key_ = own, key_session_ = queue_.session;
  co_return result;
}

Task<LunResult> QuorumSession::read_head(HeadView* head, std::optional<DiskHeartbeat>* disk_heartbeat) {
  LunOp op;
  op.kind = LunOp::Kind::read;
  op.size_bytes = head_bytes;
  op.deadline = command_limit_;
  auto result = co_await queue_.run(std::move(op));
  if (result.ok() && result.data.size() == head_bytes) {
    *head = decode_superblocks(result.data);
    const auto decoded = decode_disk_heartbeat(result.data.data() + disk_heartbeat_offset_bytes);
    *disk_heartbeat = decoded ? std::optional(*decoded) : std::nullopt;
  }
  co_return result;
}

Task<LunResult> QuorumSession::write_copy(const disk::Superblock& superblock, int copy) {
  LunOp op;
  op.kind = LunOp::Kind::write;
  op.offset_bytes = superblock_offset_bytes + copy * block_bytes;
  op.data = encode_superblock(superblock, copy);
  op.deadline = command_limit_;
  auto result = co_await queue_.run(std::move(op));
  co_return result;
}

Task<bool> QuorumSession::write_superblock(const disk::Superblock& superblock, int first_copy) {
  for (int i = 0; i < 2; ++i) {
    const auto result = co_await write_copy(superblock, (first_copy + i) % 2);
    if (!result.ok()) co_return false;
  }
  co_return true;
}

LunOp QuorumSession::disk_heartbeat_write(const DiskHeartbeat& disk_heartbeat) const {
  LunOp op;
  op.kind = LunOp::Kind::write;
  op.offset_bytes = disk_heartbeat_offset_bytes;
  op.data = encode_disk_heartbeat(disk_heartbeat);
  op.deadline = command_limit_;
  return op;
}

Task<bool> QuorumSession::is_reserved_by(ReservationKey own) {
  const auto reservation = co_await simple(LunOp::Kind::read_reservation);
  co_return reservation.ok() && reservation.holder == own&& reservation.write_exclusive;
}

// An earlier round took the reservation, perhaps through a session that has died. Moves it to this session.
Task<bool> QuorumSession::resume(ReservationKey own) {
  const auto registered = co_await simple(LunOp::Kind::register_ignore, own);
  if (!registered.ok()) co_return false;
  co_await simple(LunOp::Kind::preempt, own, own);
  co_return co_await end_own_writes(own);
}

// The target has lost its reservations.
Task<bool> QuorumSession::reserve(ReservationKey own) {
  // PREEMPT AND ABORT cannot end the writes of a nexus that has lost its registration. Without a reset the
  // LUN must stay unreserved, because the next challenger would trust the reservation. Behind an adapter that
  // swallows the reset, releases up to 0.4.0 reserve the LUN by themselves, and clusters rely on that.
  if (queue_.preempt_and_abort && !queue_.swallows_reset) {
    const auto reset = co_await simple(LunOp::Kind::lun_reset);
    if (reset.code == ErrorCode::unsupported)
      queue_.last_error =
          "the quorum LUN has lost its reservation, and the storage has no LUN reset to stop earlier writes. "
          "When no write is pending on the array, run: holdfast disk reserve DEVICE";
    if (!reset.ok()) co_return false;
  }
  const auto registered = co_await simple(LunOp::Kind::register_ignore, own);
  if (!registered.ok()) co_return false;
  const auto reserved = co_await simple(LunOp::Kind::reserve, own);
  if (!reserved.ok()) co_return false;
  if (queue_.swallows_reset) co_return co_await end_own_writes(own);
  const auto ended = co_await simple(LunOp::Kind::lun_reset);
  co_return ended.ok();
}

// This session holds the reservation. Removes stale registrations of its key, then changes the key.
Task<bool> QuorumSession::defend(ReservationKey own) {
  const ReservationKey old = key_;
  co_await simple(LunOp::Kind::preempt, old, old);
  const auto changed = co_await simple(LunOp::Kind::register_key, old, own);
  if (changed.ok()) co_return true;
  key_ = {};
  co_return false;
}

// PREEMPT is an atomic compare-and-set: it fails if `victim` is no longer registered.
Task<bool> QuorumSession::challenge(ReservationKey own, ReservationKey victim) {
  HOLDFAST_ASSERT(victim.tag() == own.tag() && victim != own);
  const auto registered = co_await simple(LunOp::Kind::register_ignore, own);
  if (!registered.ok()) co_return false;
  const auto taken = co_await simple(LunOp::Kind::preempt, own, victim);
  if (!taken.ok()) co_return false;
  // A plain PREEMPT does not stop writes in flight. An abort of this node's own earlier key misses the writes
  // of this nexus, which has the new key by now. A stale registration of the key lets the command succeed.
  const bool aborted = queue_.preempt_and_abort && victim.node() != own.node();
  if (aborted) co_return true;
  co_return co_await end_own_writes(own);
}

// Ends the writes in flight on a LUN that this node's key holds. Without a reset, all of them belong to a
// nexus with that key: docs/internals/protocols/reservations.md, "Storage without a reset".
Task<bool> QuorumSession::end_own_writes(ReservationKey own) {
  const auto reset = co_await simple(LunOp::Kind::lun_reset);
  if (reset.code != ErrorCode::unsupported || !queue_.preempt_and_abort) co_return reset.ok();
  const auto aborted = co_await simple(LunOp::Kind::preempt, own, own);
  co_return aborted.ok();
}

// Unregistering the holder releases the LUN, and only a reset makes it safe to reserve it again. Without a
// reset, the holder changes to an idle key (epoch 0) instead, which the rightful owner can preempt.
Task<void> QuorumSession::withdraw() {
  const ReservationKey key = key_;
  ReservationKey next;
  if (queue_.preempt_and_abort) {
    const auto read = co_await simple(LunOp::Kind::read_reservation);
    if (keyed() && (!read.ok() || read.holder == key)) {
      const auto reset = co_await simple(LunOp::Kind::lun_reset);
      if (reset.code == ErrorCode::unsupported) next = ReservationKey::make(key.tag(), 0, key.node());
    }
  }
  if (keyed()) co_await simple(LunOp::Kind::register_key, key, next);
  key_ = {};
}

Task<void> QuorumSession::sweep_losers() {
  const ReservationKey own = key_;
  auto keys = co_await simple(LunOp::Kind::read_keys);
  if (!keys.ok()) co_return;
  std::vector<ReservationKey> losers;
  for (auto key : keys.keys)
    if (key != own && key.tag() == own.tag() && key.counter() < own.counter() && !is_in(key, losers))
      losers.push_back(key);
  for (auto key : losers) {
    const LunResult swept = co_await simple(LunOp::Kind::preempt, own, key);
    if (swept.session_lost()) co_return;  // The next winner removes these keys.
  }
  if (!losers.empty()) keys = co_await simple(LunOp::Kind::read_keys);
  if (keys.ok()) registered_ = keys.keys;
}

}  // namespace holdfast::core
