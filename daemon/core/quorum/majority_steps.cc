// The steps of Majority on one witness. Each returns false if the witness must start over.
#include "core/quorum/majority.h"

namespace holdfast::core {

Task<void> Majority::job(Witness* slot) {
  Witness& witness = *slot;
  const uint64_t attempt = attempt_;
  const Progress from = witness.progress, goal = goal_of(witness);
  Progress to = from;
  bool ok = true;
  witness.is_due = false;
  witness.queue.last_error.clear();
  if (witness.device.empty()) {
    to = Progress::none;
  } else if (from == Progress::none || goal == Progress::read) {
    to = Progress::read;
    ok = co_await read(witness);
  } else if (from == Progress::read) {
    to = Progress::taken;
    ok = co_await take(witness);
  } else if (!witness.session.keyed()) {
    ok = false;
  } else if (from == Progress::voted) {
    ok = co_await read(witness);  // W12: an array can replace the data and keep the session
    ok = ok && witness.session.keyed();
    if (ok && attempt == attempt_)
      ok = witness.is_used && witness.head.bad_copies == 0 && witness.head.superblock.promised() == ballot_;
    if (ok && attempt == attempt_) ok = co_await write_disk_heartbeat(witness);
    if (ok && attempt == attempt_ && !std::exchange(witness.is_swept, true))
      co_await witness.session.sweep_losers();
  } else if (goal == Progress::voted) {
    to = Progress::voted;
    ok = co_await vote(witness);
  } else if (from < goal) {
    to = Progress::promised;
    ok = co_await promise(witness);
  }
  witness.is_busy = false;
  if (!ok) {
    const std::string& error = witness.queue.last_error;
    witness.on_failure(error.empty() ? "this node has lost the reservation" : error);
  } else if (attempt == attempt_ && witness.progress == from) {
    witness.progress = goal_of(witness) == Progress::read ? std::min(to, Progress::read) : to;
    if (to >= goal_of(witness)) witness.problem.clear();
  }
}

Task<bool> Majority::read(Witness& witness) {
  const bool is_open = co_await witness.queue.ensure_open(lun_open_max);
  if (!is_open) co_return false;
  HeadView head;
  std::optional<DiskHeartbeat> disk_heartbeat;
  const auto result = co_await witness.session.read_head(&head, &disk_heartbeat);
  if (result.ok())
    pool_.on_read(witness, std::move(head), disk_heartbeat);
  else
    witness.answers = false;
  co_return result.ok();
}

Task<bool> Majority::take(Witness& witness) {
  QuorumSession& session = witness.session;
  const uint64_t attempt = attempt_;
  const ReservationKey own = key_;
  const auto reservation = co_await session.simple(LunOp::Kind::read_reservation);
  if (!reservation.ok() || attempt != attempt_) co_return reservation.ok();
  const ReservationKey holder = reservation.holder;
  const bool is_held = session.keyed() && holder == session.key();
  bool ok = true;
  if (is_held && witness.is_fenced) {
    if (holder != own) ok = co_await session.defend(own);
  } else if (holder == own) {
    ok = co_await session.resume(own);
  } else if (holder.is_none()) {
    ok = co_await session.reserve(own);
  } else if (reservation.write_exclusive && may_preempt(witness, holder)) {
    ok = co_await session.challenge(own, holder);
  } else {
    witness.queue.last_error = fmt::format("key {} has the reservation", to_string(holder));
    ok = false;
  }
  if (ok) ok = co_await session.is_reserved_by(own);
  if (ok) ok = co_await read(witness);  // no other node can write now, so this superblock is final
  witness.is_fenced = ok;
  co_return ok;
}

// Safety does not depend on this choice. The waits let one of several rivals finish.
bool Majority::may_preempt(Witness& witness, ReservationKey holder) {
  if (holder.tag() != tag_) return false;
  const uint64_t decided =
      arbitration_ ? std::min(pool_.newest().epoch(), key_.counter() - 1) : vote_.epoch();
  if (holder.node() == self_ || holder.counter() <= decided || (arbitration_ && claim().is_nominated(holder)))
    return true;
  const Instant now = witness.queue.now();
  if (std::exchange(witness.rival, holder) != holder) witness.rival_since = now;
  Duration wait = arbitration_allowance;
  if (arbitration_) {
    const auto members = all_witnesses(pool_.newest().witnesses());
    const auto first_taken = std::find_if(members.begin(), members.end(), [&](const disk::Witness& member) {
      const Witness* other = pool_.find(member.id());
      return other != nullptr && other->progress >= Progress::taken;
    });
    constexpr int doublings_max = 4;
    wait = arbitration_delay_step *
           ((first_taken - members.begin() + 1) << std::min(preempted_rivals_, doublings_max));
  } else if (is_in_regroup_) {
    return false;
  }
  if (now - witness.rival_since < wait) return false;
  witness.rival = {};
  // A rival that has died leaves its key on several witnesses. Only a rival that fights back extends the
  // wait.
  if (std::exchange(witness.preempted, holder) == holder) ++preempted_rivals_;
  return true;
}

// The older copy is written first, so that a torn write leaves the last promise and the last vote.
Task<bool> Majority::promise(Witness& witness) {
  disk::Superblock superblock = witness.head.superblock;
  if (superblock.promised() >= ballot_) {  // W1
    is_ballot_used_ = true;
    co_return true;
  }
  superblock.set_promised(ballot_);
  witness.head.copy = 1 - witness.head.copy;
  const auto written = co_await witness.session.write_copy(superblock, witness.head.copy);
  co_return written.ok();
}

Task<bool> Majority::vote(Witness& witness) {
  const uint64_t attempt = attempt_;
  disk::Superblock superblock = vote_;
  superblock.set_witness_id(witness.id);
  ++witness.votes;
  witness.is_swept = false;
  bool ok = co_await witness.session.write_superblock(superblock, 1 - witness.head.copy);
  if (ok && attempt == attempt_) ok = co_await write_disk_heartbeat(witness);
  co_return ok;
}

Task<bool> Majority::write_disk_heartbeat(Witness& witness) {
  const Instant asked = witness.queue.now();
  const WitnessAge age{
      ballot_, DiskHeartbeat{Epoch{vote_.epoch()}, self_, incarnation_, ++disk_heartbeats_, witness.logged}};
  LunOp op = witness.session.disk_heartbeat_write(*age.disk_heartbeat);
  op.then_read_reservation = true;
  const auto written = co_await witness.queue.run(std::move(op));
  if (!written.ok() || !written.holder_known || written.holder != witness.session.key()) co_return false;
  pool_.on_written(witness, age);
  witness.proven_at = asked;
  if (is_owner()) proven_at_ = std::max(proven_at_, pool_.majority_time(&Witness::proven_at));  // W4
  co_return true;
}

}  // namespace holdfast::core
