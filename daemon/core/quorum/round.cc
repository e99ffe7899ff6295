#include "core/quorum/round.h"
#include <array>
#include <functional>
#include "base/assert.h"

namespace holdfast::core {

QuorumManager::Round::Round(QuorumManager& quorum, ArbitrationRequest& request, ArbitrationResult& result)
    : quorum_(quorum),
      request_(request),
      result_(result),
      session_(quorum.session_),
      claim_(request, quorum.config_.self, quorum.config_.incarnation),
      own_(quorum.key_of(result.epoch, quorum.config_.self)) {
  HOLDFAST_ASSERT(quorum.arbitrating_ && !request.predecessors.empty());
  HOLDFAST_ASSERT(result.epoch.value == request.view.epoch());
}

auto QuorumManager::Round::run() -> Task<Outcome> {
  static constexpr std::array steps{&Round::check_superblock, &Round::take_reservation,
                                    &Round::verify_reservation, &Round::write_view, &Round::confirm};
  for (const auto step : steps) {
    // GCC 15 for arm64 crashes on `co_await (this->*step)()`.
    const Outcome outcome = co_await std::invoke(step, this);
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
  wanted_ = claim_.succeed(head_.superblock);
  if (quorum_.wanted_set_) {  // The next read finds format 2, and Majority finishes the arbitration.
    *wanted_.mutable_witnesses() = *quorum_.wanted_set_;
    wanted_.set_format_version(witness_format_version);
    wanted_.set_witness_id(first_witness_id);
    wanted_.set_ballot(1);
    wanted_.set_promised(1);
  }
  co_return check_for_winner();
}

// Step 2: the present holder of the reservation decides how this node takes it (Q1).
auto QuorumManager::Round::take_reservation() -> Task<Outcome> {
  const auto read = co_await session_.simple(LunOp::Kind::read_reservation);
  if (!read.ok()) co_return Outcome::retry;
  const ReservationKey holder = read.holder;
  const bool of_this_cluster = holder.tag() == quorum_.config_.tag;
  const bool nominated = of_this_cluster && claim_.is_nominated(holder);
  replaces_abandoned_key_ = !nominated && entitles_us() && !holder.is_none() && holder == request_.abandoned;
  // A target that restarts can bring back a reservation that was replaced long ago (APTPL).
  const bool stale = of_this_cluster && holder.counter() < head_.superblock.epoch() && entitles_us();
  const bool of_this_session = session_.keyed() && holder == session_.key();
  if (holder.is_none() && !entitles_us())
    co_return lose("the target forgot its reservations, and the quorum LUN names another owner");

  bool taken = false;
  if (holder == own_)
    taken = co_await session_.resume(own_);
  else if (holder.is_none())
    taken = co_await session_.reserve(own_);
  else if (nominated && of_this_session)
    taken = co_await session_.defend(own_);
  else if (nominated || replaces_abandoned_key_ || stale)
    taken = co_await session_.challenge(own_, holder);
  else
    co_return yield_to(holder);
  co_return taken ? Outcome::passed : Outcome::retry;
}

// Step 3: no other node can write any more, so the superblock is final. It may name a view that won between
// steps 1 and 2, or that won and left before the target lost its key.
auto QuorumManager::Round::verify_reservation() -> Task<Outcome> {
  const bool reserved = co_await session_.is_reserved_by(own_);
  if (!reserved) co_return Outcome::retry;
  head_ = {};
  const auto read = co_await quorum_.read_head(&head_, &disk_heartbeat_);
  if (!read.ok() || !head_.valid) co_return Outcome::retry;
  if (check_for_winner() == Outcome::lost) co_return Outcome::lost;
  if (replaces_abandoned_key_ && !claim_.is_predecessor(head_.superblock))
    co_return lose(fmt::format("another node won the quorum first (epoch {})", head_.superblock.epoch()));
  request_.still_since = {};  // later rounds will see this node's own disk heartbeat
  co_return Outcome::passed;
}

// Step 4: both copies of the superblock and a disk heartbeat become durable.
auto QuorumManager::Round::write_view() -> Task<Outcome> {
  HOLDFAST_ASSERT(wanted_.epoch() == result_.epoch.value && wanted_.holder() == own_.node().value);
  const bool written = co_await session_.write_superblock(wanted_);
  if (!written) co_return Outcome::retry;
  disk_heartbeat_ordered_at_ = quorum_.lane_.now();
  const auto disk_heartbeat = co_await quorum_.lane_.run(quorum_.disk_heartbeat_write(result_.epoch));
  co_return disk_heartbeat.ok() ? Outcome::passed : Outcome::retry;
}

// Step 5: the superblock and the reservation both name this node (Q2).
auto QuorumManager::Round::confirm() -> Task<Outcome> {
  head_ = {};
  const auto read = co_await quorum_.read_head(&head_, &disk_heartbeat_);
  if (!read.ok()) co_return Outcome::retry;
  const auto reservation = co_await session_.simple(LunOp::Kind::read_reservation);
  if (!reservation.ok() || reservation.holder != own_ || !head_.valid || !claim_.is_ours(head_.superblock))
    co_return Outcome::retry;
  quorum_.proven_at_ = disk_heartbeat_ordered_at_;  // the node may have been paused and replaced since then
  co_return Outcome::passed;
}

auto QuorumManager::Round::yield_to(ReservationKey holder) -> Outcome {
  // This node's key of an unwanted epoch stays registered. Removing it would release the reservation, and the
  // LUN would accept writes from the nodes that were replaced.
  if (holder == session_.key()) session_.forget_key();
  if (holder.tag() != own_.tag())
    return lose(
        fmt::format("the quorum LUN is reserved by key {}, which is not of this cluster", to_string(holder)));
  if (entitles_us()) result_.holder = holder;
  return lose(fmt::format("the quorum LUN is reserved by node {} (key {}, epoch {})", holder.node().value,
                          to_string(holder), holder.counter()));
}

auto QuorumManager::Round::check_for_winner() -> Outcome {
  std::string reason = claim_.why_lost(*quorum_.observation_);
  return reason.empty() ? Outcome::passed : lose(std::move(reason));
}

auto QuorumManager::Round::lose(std::string reason) -> Outcome {
  result_.reason = std::move(reason);
  return Outcome::lost;
}

}  // namespace holdfast::core
