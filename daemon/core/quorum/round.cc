#include "core/quorum/round.h"
#include <algorithm>
#include <array>
#include "base/assert.h"

namespace holdfast::core {

QuorumManager::Round::Round(QuorumManager& quorum, ArbitrationRequest& request, ArbitrationResult& result)
    : quorum_(quorum),
      request_(request),
      result_(result),
      own_(quorum.key_of(result.epoch, quorum.config_.self)) {
  HOLDFAST_ASSERT(quorum.arbitrating_ && !request.predecessors.empty());
  HOLDFAST_ASSERT(result.epoch.value == request.view.epoch());
}

auto QuorumManager::Round::run() -> Task<Outcome> {
  static constexpr std::array steps{&Round::check_superblock, &Round::take_reservation,
                                    &Round::verify_reservation, &Round::write_view, &Round::confirm};
  for (const auto step : steps) {
    const Outcome outcome = co_await (this->*step)();
    if (outcome != Outcome::passed) co_return outcome;
  }
  co_return Outcome::passed;
}

// Step 1: the LUN belongs to this cluster, and no other view has won it.
auto QuorumManager::Round::check_superblock() -> Task<Outcome> {
  const auto read = co_await quorum_.read_head(&head_, &disk_heartbeat_);
  if (!read.ok()) co_return Outcome::retry;
  if (!head_.valid) co_return lose("the quorum LUN holds no valid superblock");
  if (head_.superblock.cluster_id() != quorum_.config_.cluster_id)
    co_return lose(fmt::format("the quorum LUN belongs to cluster '{}'", head_.superblock.cluster_name()));
  std::string outdated =
      quorum_.find_mismatch(head_, disk_heartbeat_, {quorum_.config_.expected().created_ms, 0});
  if (!outdated.empty()) {
    quorum_.lane_.last_error = std::move(outdated);
    co_return Outcome::retry;
  }
  wanted_ = quorum_.succeed(head_.superblock, request_);
  co_return check_for_winner();
}

// Step 2: the present holder of the reservation decides how this node takes it (R1).
auto QuorumManager::Round::take_reservation() -> Task<Outcome> {
  const auto read = co_await quorum_.simple(LunOp::Kind::read_reservation);
  if (!read.ok()) co_return Outcome::retry;
  const ReservationKey holder = read.holder;
  const bool of_this_cluster = holder.tag() == quorum_.config_.tag;
  bool nominated = false;
  for (const auto& [epoch, node] : request_.predecessors)
    nominated = nominated || holder == quorum_.key_of(epoch, node);
  replaces_abandoned_key_ = !nominated && entitles_us() && !holder.is_none() && holder == request_.abandoned;
  // A target that restarts can bring back a reservation that was replaced long ago (APTPL).
  const bool stale = of_this_cluster && holder.counter() < head_.superblock.epoch() && entitles_us();
  const bool of_this_session = holder == quorum_.key_ && quorum_.key_session_ == quorum_.lane_.session;

  if (holder == own_) co_return co_await resume();
  if (holder.is_none()) co_return co_await reserve();
  if (nominated && of_this_session) co_return co_await defend();
  if (nominated || replaces_abandoned_key_ || stale) co_return co_await challenge(holder);
  co_return yield_to(holder);
}

// Step 3: no other node can write any more, so the superblock is final. It may name a view that won between
// steps 1 and 2, or that won and left before the target lost its key.
auto QuorumManager::Round::verify_reservation() -> Task<Outcome> {
  const auto reservation = co_await quorum_.simple(LunOp::Kind::read_reservation);
  if (!reservation.ok() || reservation.holder != own_ || !reservation.write_exclusive)
    co_return Outcome::retry;
  head_ = {};
  const auto read = co_await quorum_.read_head(&head_, &disk_heartbeat_);
  if (!read.ok() || !head_.valid) co_return Outcome::retry;
  if (check_for_winner() == Outcome::lost) co_return Outcome::lost;
  if (replaces_abandoned_key_ && !is_predecessor())
    co_return lose(fmt::format("another node won the quorum first (epoch {})", head_.superblock.epoch()));
  request_.still_since = {};  // later rounds will see this node's own disk heartbeat
  co_return Outcome::passed;
}

// Step 4: both copies of the superblock and a disk heartbeat become durable.
auto QuorumManager::Round::write_view() -> Task<Outcome> {
  HOLDFAST_ASSERT(wanted_.epoch() == result_.epoch.value && wanted_.holder() == own_.node().value);
  const bool written = co_await quorum_.write_superblock(wanted_);
  if (!written) co_return Outcome::retry;
  disk_heartbeat_ordered_at_ = quorum_.lane_.now();
  const auto disk_heartbeat = co_await quorum_.lane_.run(quorum_.disk_heartbeat_write(result_.epoch));
  co_return disk_heartbeat.ok() ? Outcome::passed : Outcome::retry;
}

// Step 5: the superblock and the reservation both name this node (R2).
auto QuorumManager::Round::confirm() -> Task<Outcome> {
  head_ = {};
  const auto read = co_await quorum_.read_head(&head_, &disk_heartbeat_);
  if (!read.ok()) co_return Outcome::retry;
  const auto reservation = co_await quorum_.simple(LunOp::Kind::read_reservation);
  if (!reservation.ok() || reservation.holder != own_ || !head_.valid || !is_ours()) co_return Outcome::retry;
  quorum_.proven_at_ = disk_heartbeat_ordered_at_;  // the node may have been paused and replaced since then
  co_return Outcome::passed;
}

// An earlier round took the reservation, perhaps through a session that has died. Moves it to this session.
auto QuorumManager::Round::resume() -> Task<Outcome> {
  const auto registered = co_await quorum_.simple(LunOp::Kind::register_ignore, own_);
  if (!registered.ok()) co_return Outcome::retry;
  co_await quorum_.simple(LunOp::Kind::preempt, own_, own_);
  co_return co_await end_own_writes();
}

// The target has lost its reservations.
auto QuorumManager::Round::reserve() -> Task<Outcome> {
  if (!entitles_us())
    co_return lose("the target forgot its reservations, and the quorum LUN names another owner");
  // PREEMPT AND ABORT cannot end the writes of a nexus that has lost its registration. Without a reset the
  // LUN must stay unreserved, because the next challenger would trust the reservation.
  if (quorum_.lane_.preempt_and_abort) {
    const auto reset = co_await quorum_.simple(LunOp::Kind::lun_reset);
    if (reset.code == ErrorCode::unsupported)
      quorum_.lane_.last_error =
          "the quorum LUN has lost its reservation, and the storage has no LUN reset to stop earlier writes. "
          "When no write is pending on the array, run: holdfast disk reserve DEVICE";
    if (!reset.ok()) co_return Outcome::retry;
  }
  const auto registered = co_await quorum_.simple(LunOp::Kind::register_ignore, own_);
  if (!registered.ok()) co_return Outcome::retry;
  const auto reserved = co_await quorum_.simple(LunOp::Kind::reserve, own_);
  if (!reserved.ok()) co_return Outcome::retry;
  co_return co_await reset_lun();
}

// This session holds the reservation. Removes stale registrations of its key, then changes the key.
auto QuorumManager::Round::defend() -> Task<Outcome> {
  const ReservationKey old = quorum_.key_;
  co_await quorum_.simple(LunOp::Kind::preempt, old, old);
  const auto changed = co_await quorum_.simple(LunOp::Kind::register_key, old, own_);
  if (changed.ok()) co_return Outcome::passed;
  quorum_.key_ = {};
  co_return Outcome::retry;
}

// PREEMPT is an atomic compare-and-set: it fails if `victim` is no longer registered.
auto QuorumManager::Round::challenge(ReservationKey victim) -> Task<Outcome> {
  HOLDFAST_ASSERT(victim.tag() == own_.tag() && victim != own_);
  const auto registered = co_await quorum_.simple(LunOp::Kind::register_ignore, own_);
  if (!registered.ok()) co_return Outcome::retry;
  const auto taken = co_await quorum_.simple(LunOp::Kind::preempt, own_, victim);
  if (!taken.ok()) co_return Outcome::retry;
  // A plain PREEMPT does not stop writes in flight. An abort of this node's own earlier key misses the writes
  // of this nexus, which has the new key by now. A stale registration of the key lets the command succeed.
  const bool aborted = quorum_.lane_.preempt_and_abort && victim.node() != own_.node();
  if (aborted) co_return Outcome::passed;
  co_return co_await end_own_writes();
}

auto QuorumManager::Round::reset_lun() -> Task<Outcome> {
  const auto reset = co_await quorum_.simple(LunOp::Kind::lun_reset);
  co_return reset.ok() ? Outcome::passed : Outcome::retry;
}

// Ends the writes in flight on a LUN that this node's key holds. Without a reset, all of them belong to a
// nexus with that key: docs/internals/protocols/reservations.md, "Storage without a reset".
auto QuorumManager::Round::end_own_writes() -> Task<Outcome> {
  const auto reset = co_await quorum_.simple(LunOp::Kind::lun_reset);
  if (reset.code != ErrorCode::unsupported || !quorum_.lane_.preempt_and_abort)
    co_return reset.ok() ? Outcome::passed : Outcome::retry;
  const auto aborted = co_await quorum_.simple(LunOp::Kind::preempt, own_, own_);
  co_return aborted.ok() ? Outcome::passed : Outcome::retry;
}

// Unregistering the holder releases the LUN, and only a reset makes it safe to reserve it again. Without a
// reset, the holder changes to an idle key (epoch 0) instead, which the rightful owner can preempt.
Task<void> QuorumManager::Round::withdraw() {
  const ReservationKey key = quorum_.key_;
  ReservationKey next;
  if (quorum_.lane_.preempt_and_abort) {
    const auto read = co_await quorum_.simple(LunOp::Kind::read_reservation);
    if (quorum_.keyed() && (!read.ok() || read.holder == key)) {
      const auto reset = co_await quorum_.simple(LunOp::Kind::lun_reset);
      if (reset.code == ErrorCode::unsupported) next = quorum_.key_of(Epoch{0}, quorum_.config_.self);
    }
  }
  if (quorum_.keyed()) co_await quorum_.simple(LunOp::Kind::register_key, key, next);
  quorum_.key_ = {};
}

auto QuorumManager::Round::yield_to(ReservationKey holder) -> Outcome {
  // This node's key of an unwanted epoch stays registered. Removing it would release the reservation, and the
  // LUN would accept writes from the nodes that were replaced.
  if (holder == quorum_.key_) quorum_.key_ = {};
  if (holder.tag() != own_.tag())
    return lose(
        fmt::format("the quorum LUN is reserved by key {}, which is not of this cluster", to_string(holder)));
  if (entitles_us()) result_.holder = holder;
  return lose(fmt::format("the quorum LUN is reserved by node {} (key {}, epoch {})", holder.node().value,
                          to_string(holder), holder.counter()));
}

bool QuorumManager::Round::is_ours() const {
  const auto& superblock = head_.superblock;
  return superblock.epoch() == result_.epoch.value && superblock.holder() == own_.node().value &&
         quorum_.lists_us(superblock);
}

bool QuorumManager::Round::is_predecessor() const {
  const Predecessor named{Epoch{head_.superblock.epoch()}, NodeId{head_.superblock.holder()}};
  return std::ranges::count(request_.predecessors, named) != 0;
}

bool QuorumManager::Round::entitles_us() const {
  return is_ours() || is_predecessor();
}

// Loses if the LUN shows that another view has won, or is still alive.
auto QuorumManager::Round::check_for_winner() -> Outcome {
  const auto& superblock = head_.superblock;
  const uint64_t base = request_.predecessors.front().epoch.value,
                 newest = request_.predecessors.back().epoch.value;
  const std::string owned =
      fmt::format("node {} owns the quorum LUN (epoch {})", superblock.holder(), superblock.epoch());
  if (!entitles_us() && superblock.epoch() >= newest) return lose(owned);

  // A nominated key may have won with other members, in a partition that never heard of the nomination.
  const bool removed = superblock.epoch() > base && !quorum_.lists_us(superblock);
  if (removed) return lose(fmt::format("{}, and continues without this node", owned));

  // A winner writes a disk heartbeat before it knows that it has won. So a new disk heartbeat reveals a
  // holder that was paused during its arbitration, and runs again.
  const bool alive =
      !request_.still_since.is_never() && quorum_.observation_->changed_at != request_.still_since;
  if (alive)
    return lose(
        fmt::format("the quorum owner is alive and still writes its disk heartbeat (epoch {})", newest));
  return Outcome::passed;
}

auto QuorumManager::Round::lose(std::string reason) -> Outcome {
  result_.reason = std::move(reason);
  return Outcome::lost;
}

}  // namespace holdfast::core
