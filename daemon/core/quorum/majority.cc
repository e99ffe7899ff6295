#include "core/quorum/majority.h"

#include "base/strings.h"

#include <utility>

namespace holdfast::core {

void Majority::arbitrate(ArbitrationRequest request, std::optional<SetChange> change, Instant now) {
  if (arbitration_) return;
  now_ = now;
  key_ = ReservationKey::make(tag_, request.view.epoch(), self_);
  const Instant begins_at = now + request.arbitration_delay, gives_up_at = begins_at + request.time_limit;
  arbitration_ = Arbitration{std::move(request), std::move(change), begins_at, gives_up_at, now >= begins_at};
  start_over();
  start_jobs();
}

void Majority::observe() {
  arbitration_.reset();
  preempted_rivals_ = 0;
  start_over();
  if (on_resigned_) std::exchange(on_resigned_, nullptr)();
}

void Majority::resign(NodeSet configured, std::function<void()> done, Instant now) {
  on_resigned_ = std::move(done);
  if (!is_owner()) return observe();
  resigns_until_ = now + forming_timeout;
  vote_.set_orderly_shutdown(true);
  if (!configured.empty()) vote_.set_configured_nodes(configured.bits());
  ++attempt_;
  for (Witness& witness : pool_.slots()) witness.progress = std::min(witness.progress, Progress::promised);
}

void Majority::on_regroup() {
  is_in_regroup_ = true;
  idle_until_ = {};
  for (Witness& witness : pool_.slots()) witness.yields_until = {};
  if (!is_owner()) next_tick_ = {};
  for (Witness& witness : pool_.slots()) witness.pause = arbitration_pause_quick;  // a takeover may follow
}

void Majority::start_over() {
  ++attempt_;
  goal_ = Progress::read;
  is_ballot_used_ = false;
  for (Witness& witness : pool_.slots()) witness.progress = Progress::none;
}

bool Majority::has_votes() const {
  return is_owner() && pool_.majority_of(vote_.witnesses(), std::mem_fn(&Witness::is_writable));
}

const disk::WitnessSet& Majority::wanted_set() const {
  const auto& change = arbitration_->change;
  return change && change->over_ballot == pool_.newest().ballot() ? change->set : pool_.newest().witnesses();
}

// W13
bool Majority::has_majorities(Progress progress) const {
  const auto is_done = [&](const Witness& witness) { return witness.progress >= progress; };
  return pool_.mismatch().empty() && pool_.majority(is_done) &&
         pool_.majority_of(goal_ == Progress::voted ? arbitration_->replaced : wanted_set(), is_done);
}

// The leases run out during a regroup, so a new set that fails before the vote must not hold up the old set.
void Majority::drop_stalled_change() {
  Instant& drops_at = arbitration_->drops_change_at;
  const bool is_stalled = arbitration_->change && goal_ < Progress::voted && !has_majorities(goal_) &&
                          pool_.majority([&](const Witness& witness) { return witness.progress >= goal_; });
  drops_at = is_stalled ? std::min(drops_at, now_ + arbitration_delay_step) : Instant::infinite();
  if (now_ >= drops_at) arbitration_->change.reset();
}

void Majority::advance() {
  using Outcome = ArbitrationResult::Outcome;
  if (now_ < arbitration_->begins_at) return;
  if (!std::exchange(arbitration_->has_begun, true)) start_over();
  if (goal_ >= Progress::promised && (is_ballot_used_ || pool_.highest_promise() > ballot_)) {
    ++arbitration_->retries;
    start_over();
  }
  drop_stalled_change();
  const bool has_reached = has_majorities(goal_);
  if (has_reached || goal_ > Progress::read)
    if (std::string why = claim().why_lost(*pool_.observation()); !why.empty())  // W3, W5
      return finish(Outcome::lost, std::move(why));
  if (!has_reached) {
    // A witness that has not failed is only slow. Each of its commands has a timeout.
    if (now_ >= arbitration_->gives_up_at && has_majorities(Progress::read))
      arbitration_->gives_up_at = now_ + arbitration_pause;
    if (now_ >= arbitration_->gives_up_at)
      finish(Outcome::unreachable,
             with_reason("no majority of the witnesses answers",
                         pool_.mismatch().empty() ? pool_.problems() : pool_.mismatch()));
    return;
  }
  if (goal_ == Progress::voted) return finish(Outcome::won, "");
  if (goal_ == Progress::read) {
    goal_ = Progress::taken;
  } else if (goal_ == Progress::taken) {
    goal_ = Progress::promised;
    ballot_ = pool_.next_ballot();
  } else {
    goal_ = Progress::voted;
    arbitration_->replaced = pool_.newest().witnesses();
    vote_ = claim().succeed(pool_.newest());
    *vote_.mutable_witnesses() = wanted_set();
    vote_.set_ballot(ballot_);
    vote_.set_promised(ballot_);
    // Removed witnesses get this vote too.
    if (!arbitration_->replaced.next().empty()) pool_.set_candidates(all_witnesses(arbitration_->replaced));
    pool_.learn(vote_);
  }
}

void Majority::finish(ArbitrationResult::Outcome outcome, std::string reason) {
  ArbitrationResult result;
  result.outcome = outcome;
  result.epoch = Epoch{arbitration_->request.view.epoch()};
  result.reason = std::move(reason);
  result.contest = now_ - arbitration_->begins_at;
  result.retries = arbitration_->retries;
  result.retry_reason = "a witness had promised the ballot to another attempt";
  arbitration_.reset();
  if (outcome == ArbitrationResult::Outcome::won) {
    is_in_regroup_ = false;
    preempted_rivals_ = 0;
    next_tick_ = now_ + disk_heartbeat_interval;
    proven_at_ = pool_.majority_time(&Witness::proven_at);
  } else {
    start_over();
  }
  on_result_(result);
}

Progress Majority::goal_of(const Witness& witness) const {
  const bool has_higher_promise = goal_ >= Progress::promised && witness.head.superblock.promised() > ballot_;
  return !witness.is_used || has_higher_promise ? Progress::read : goal_;  // W2, W12
}

// W12 needs disk heartbeats after each change, because a rollback shows only in their counter.
bool Majority::is_idle(const Witness& witness) const {
  return is_owner() && now_ < idle_until_ && witness.marked == witness.logged &&
         witness.proven_at >= witness.queue.used_at + witness_idle_after &&
         !witness.queue.writes.is_changing();
}

Instant Majority::next_job_at(const Witness& witness) const {
  if (witness.is_busy || witness.device.empty()) return Instant::infinite();
  if (witness.progress == Progress::none && !witness.failed_at.is_never()) {
    // A new session costs both sides a handshake, so only a node that needs this witness retries quickly.
    const bool is_spare = is_owner() ? has_votes() : pool_.reaches_majority();
    const Duration pause_max = arbitration_         ? regroup_tick * (witness.queue.open ? 2 : 10)
                               : is_spare           ? Witness::pause_max
                               : witness.queue.open ? disk_heartbeat_interval
                                                    : watch_interval;
    return witness.failed_at + std::min(witness.pause, pause_max);
  }
  if (witness.progress < goal_of(witness)) return now_;
  if (!witness.is_due) return Instant::infinite();
  if (witness.progress != Progress::voted)
    return witness.progress == Progress::read ? now_ : Instant::infinite();
  // On a slow disk, a heartbeat is due after every write, and would double the time of a recovery.
  if (!witness.queue.idle()) return witness.yields_until;
  return std::min(witness.yields_until, witness.queue.used_at + disk_heartbeat_interval);
}

void Majority::tick() {
  const auto can_wait = [&](const Witness& witness) {
    return witness.progress != Progress::voted || is_idle(witness);
  };
  const bool is_in_contact = now_ < idle_until_;
  const bool were_all_idle = std::exchange(
      are_all_idle_, is_owner() && is_in_contact && std::ranges::all_of(pool_.slots(), can_wait));
  if (were_all_idle && !are_all_idle_)
    next_tick_ = is_in_contact ? std::min(next_tick_, now_ + disk_heartbeat_interval) : now_;
  if (now_ < next_tick_) return;
  next_tick_ = now_ + (goal_ == Progress::voted && !are_all_idle_ ? disk_heartbeat_interval : watch_interval);
  for (Witness& witness : pool_.slots()) witness.is_due = true;
}

void Majority::start_jobs() {
  for (Witness& witness : pool_.slots()) {
    if (now_ < next_job_at(witness)) continue;
    witness.is_busy = true;
    witness.queue.push([this, witness = &witness] { return job(witness); });
  }
}

void Majority::on_time(Instant now) {
  now_ = now;
  if (arbitration_) advance();
  if (on_resigned_ && (has_votes() || now >= resigns_until_)) observe();
  tick();
  start_jobs();
}

Instant Majority::next_deadline() const {
  Instant next = are_all_idle_ ? std::min(next_tick_, idle_until_) : next_tick_;
  if (arbitration_)
    next = std::min({next, arbitration_->drops_change_at,
                     arbitration_->has_begun ? arbitration_->gives_up_at : arbitration_->begins_at});
  for (const Witness& witness : pool_.slots()) next = std::min(next, next_job_at(witness));
  return next;
}

}  // namespace holdfast::core
