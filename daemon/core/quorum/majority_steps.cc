// The steps of Majority on one witness. Each returns false if the witness must start over.
#include "core/quorum/majority.h"

#include <utility>

namespace holdfast::core {
namespace {

// A write goes to the older copy, so that a torn write leaves the last promise and the last vote.
int choose_copy(HeadView& head, int if_equal) {
  head.copy = std::exchange(head.has_equal_copies, false) ? if_equal : 1 - head.copy;
  return head.copy;
}

Task<bool> write_second_copy(Witness& witness, disk::Superblock superblock) {
  const auto written = co_await witness.session.write_copy(superblock, 1 - witness.head.copy);
  witness.head.has_equal_copies = written.ok();
  co_return written.ok();
}

}  // namespace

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
    ok = co_await keep(witness);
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

Task<bool> Majority::promise(Witness& witness) {
  disk::Superblock superblock = witness.head.superblock;
  if (superblock.promised() >= ballot_) {  // W1
    is_ballot_used_ = true;
    co_return true;
  }
  superblock.set_promised(ballot_);
  const auto written = co_await witness.session.write_copy(superblock, choose_copy(witness.head, 0));
  co_return written.ok();
}

disk::Superblock Majority::vote_for(const Witness& witness) const {
  disk::Superblock superblock = vote_;
  superblock.set_witness_id(witness.id);
  return superblock;
}

// Copy 1 and the disk heartbeat are adjacent, so that one write, and one sync, serves both.
Task<bool> Majority::vote(Witness& witness) {
  static_assert(superblock_offset_bytes + 2 * block_bytes == disk_heartbeat_offset_bytes);
  const uint64_t attempt = attempt_;
  const disk::Superblock superblock = vote_for(witness);
  ++witness.votes;
  witness.is_swept = false;
  std::string adjacent_copy;
  if (choose_copy(witness.head, 1) == 1) {
    adjacent_copy = encode_superblock(superblock, 1);
  } else {
    const auto written = co_await witness.session.write_copy(superblock, 0);
    if (!written.ok() || attempt != attempt_) co_return written.ok();
  }
  const bool ok = co_await write_disk_heartbeat(witness, std::move(adjacent_copy));
  if (!ok || attempt != attempt_) co_return ok;
  if (!arbitration_) co_return co_await write_second_copy(witness, superblock);
  witness.yields_until = witness.queue.now() + arbitration_->request.yield_max;
  co_return true;
}

// The periodic step of the quorum owner. It also completes the work that an arbitration has put off.
Task<bool> Majority::keep(Witness& witness) {
  const uint64_t attempt = attempt_;
  bool ok = co_await read(witness);  // W12: an array can replace the data and keep the session
  ok = ok && witness.session.keyed();
  if (!ok || attempt != attempt_) co_return ok;
  const HeadView& head = witness.head;
  if (!witness.is_used || head.bad_copies != 0 || head.superblock.promised() != ballot_) co_return false;
  // Commands such as `quorum rebuild` watch the head for a second, to find out whether the cluster runs. The
  // disk heartbeats can pause only on a witness that reports their sessions.
  const bool may_pause = is_idle(witness) && witness.queue.open_count != 0;
  if (!may_pause || witness.queue.now() >= witness.proven_at + idle_disk_heartbeat_interval)
    ok = co_await write_disk_heartbeat(witness);
  if (ok && attempt == attempt_ && !head.has_equal_copies)
    ok = co_await write_second_copy(witness, vote_for(witness));
  if (ok && attempt == attempt_ && !std::exchange(witness.is_swept, true))
    co_await witness.session.sweep_losers();
  co_return ok;
}

// The same write puts `preceding` directly before the disk heartbeat.
Task<bool> Majority::write_disk_heartbeat(Witness& witness, std::string preceding) {
  const Instant asked = witness.queue.now();
  const WitnessAge age{
      ballot_, DiskHeartbeat{Epoch{vote_.epoch()}, self_, incarnation_, ++disk_heartbeats_, witness.logged}};
  LunOp op = witness.session.disk_heartbeat_write(*age.disk_heartbeat);
  op.offset_bytes -= preceding.size();
  op.data.insert(0, preceding);
  op.then_read_reservation = true;
  const auto written = co_await witness.queue.run(std::move(op));
  if (!written.ok() || !written.holder_known || written.holder != witness.session.key()) co_return false;
  pool_.on_written(witness, age);
  witness.proven_at = asked;
  witness.marked = age.disk_heartbeat->logged;
  if (is_owner()) proven_at_ = std::max(proven_at_, pool_.majority_time(&Witness::proven_at));  // W4
  co_return true;
}

}  // namespace holdfast::core
