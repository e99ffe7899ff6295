#include "core/quorum/quorum_manager.h"
#include "base/assert.h"

#include <algorithm>
#include <utility>

namespace holdfast::core {

QuorumManager::QuorumManager(Config config, LunQueue& lane, QuorumEvents& events)
    : config_(std::move(config)),
      lane_(lane),
      events_(events),
      session_(lane, config_.op_deadline),
      pool_(config_.cluster_id, lane, config_.locations),
      majority_(pool_, config_.tag, config_.self, config_.incarnation,
                [this](const auto& result) { on_majority_result(result); }) {}

void QuorumManager::start(Instant now) {
  now_ = now;
  started_ = true;
  next_watch_ = now;
}

void QuorumManager::arbitrate(ArbitrationRequest request) {
  HOLDFAST_ASSERT(!request.predecessors.empty());
  HOLDFAST_ASSERT(request.view.epoch() > request.predecessors.front().epoch.value);  // I1
  if (arbitrating_) return;
  if (has_witnesses()) {
    std::optional<Majority::SetChange> change;
    if (wanted_set_) change = {superblock_.ballot(), *wanted_set_};
    return majority_.arbitrate(std::move(request), std::move(change), now_);
  }
  arbitrating_ = true;
  lane_.push([this, request = std::move(request)] { return arbitration_job(request); }, /*urgent=*/true);
}

void QuorumManager::hold(Epoch epoch) {
  epoch_ = epoch;
  wanted_set_.reset();
  next_disk_heartbeat_ = now_;
}

void QuorumManager::observe() {
  holding_ = false;
  wanted_set_.reset();
  majority_.observe();
  arbitrating_since_ = {};
  degraded_ = false;
  rekey_reported_ = false;
  next_disk_heartbeat_ = Instant::infinite();
  next_watch_ = now_;
}

void QuorumManager::resign(NodeSet configured, std::function<void()> done) {
  if (has_witnesses()) {
    holding_ = false;
    return majority_.resign(configured, std::move(done), now_);
  }
  bool was_holding = holding_;
  observe();
  if (!was_holding) {
    done();
    return;
  }
  lane_.push([this, configured, done = std::move(done)] { return resign_job(configured, done); },
             /*urgent=*/true);
}

Task<void> QuorumManager::resign_job(NodeSet configured, std::function<void()> done) {
  const bool ours = co_await proves_ownership();
  if (ours) {
    superblock_.set_orderly_shutdown(true);
    if (!configured.empty()) superblock_.set_configured_nodes(configured.bits());
    co_await session_.write_superblock(superblock_);
  }
  done();
}

void QuorumManager::hand_over(std::string device, uint64_t log_id, ReservationKey key,
                              std::function<void(const Status&)> done) {
  lane_.push([this, device = std::move(device), log_id, key,
              done = std::move(done)] { return hand_over_job(device, log_id, key, done); },
             /*urgent=*/true);
}

Task<void> QuorumManager::hand_over_job(std::string device, uint64_t log_id, ReservationKey key,
                                        std::function<void(const Status&)> done) {
  bool ours = may_write() && session_.key() == key;
  if (ours) ours = co_await proves_ownership();
  if (!ours || !may_write()) {
    done(fail(ErrorCode::no_quorum, "this node cannot prove that it still owns the quorum"));
    co_return;
  }
  disk::Superblock last = superblock_;
  last.set_moved_to(device);
  last.set_moved_log_id(log_id);
  Status status;
  for (int copy = 0; copy < 2; ++copy) {
    const auto written = co_await session_.write_copy(last, copy);
    if (written.ok()) continue;
    // One copy is enough (decode_superblocks), and the second is written only after the first.
    if (copy == 0)
      status = fail(written.code, fmt::format("writing the superblock failed: {}", written.message));
    if (copy == 0 && written.session_lost()) degrade(written.message);
    break;
  }
  if (status) {
    HeadView head;
    head.valid = true;
    head.superblock = last;
    follow(head);
  }
  done(status);
}

// Follows a redirect, and forgets all state of this LUN. Only the original LUN can say whether a copy is
// valid.
bool QuorumManager::follow(const HeadView& head) {
  const disk::Superblock& s = head.superblock;
  if (!head.valid || s.cluster_id() != config_.cluster_id) return false;
  const bool named = named_log_id_ != 0 && s.log_id() == named_log_id_;
  const std::string device = !s.moved_to().empty() ? s.moved_to() : named ? "" : s.copy_of();
  if (device.empty()) return false;
  named_log_id_ = s.moved_log_id();
  lane_.turn_to(device);
  lane_.last_error = fmt::format("the quorum is now on {}", device);
  session_.forget_key();
  observation_.reset();
  if (holding_) degrade(lane_.last_error);
  (holding_ ? next_disk_heartbeat_ : next_watch_) = lane_.now();
  events_.on_device_replaced(device);
  return true;
}

void QuorumManager::remember_head(const HeadView& head, const std::optional<DiskHeartbeat>& disk_heartbeat) {
  HeadObservation fresh{head, disk_heartbeat, lane_.now(), lane_.now()};
  if (disk_heartbeat) logged_mark_ = disk_heartbeat->logged;
  if (observation_ && observation_->disk_heartbeat == disk_heartbeat &&
      observation_->head.valid == head.valid &&
      observation_->head.superblock.epoch() == head.superblock.epoch())
    fresh.changed_at = observation_->changed_at;
  observation_ = std::move(fresh);
}

void QuorumManager::degrade(const std::string& reason) {
  if (!degraded_) {
    degraded_ = true;
    degraded_reason_ = reason;
  }
  reaches_ = false;
}

bool QuorumManager::lists_us(const disk::Superblock& superblock) const {
  return lists_member(superblock, config_.self, config_.incarnation);
}

// A newer superblock may be from our own arbitration, whose last answers were lost. The next arbitration
// decides.
bool QuorumManager::is_anothers(const HeadView& head) const {
  const disk::Superblock& s = head.superblock;
  return head.valid && s.epoch() > epoch_.value && !(s.holder() == config_.self.value && lists_us(s));
}

// A superblock that lists this incarnation belongs to a view that will be announced soon.
bool QuorumManager::replaced_by(const HeadView& head) {
  const disk::Superblock& s = head.superblock;
  if (!is_anothers(head) || lists_us(s)) return false;
  events_.on_superseded(fmt::format("node {} owns the quorum LUN (epoch {})", s.holder(), s.epoch()));
  return true;
}

// A paused node may have been replaced. A restarted target may have lost its reservations or restored old
// ones, so the superblock must confirm the owner.
Task<bool> QuorumManager::proves_ownership() {
  if (!session_.keyed()) co_return false;
  auto held = co_await session_.simple(LunOp::Kind::read_reservation);
  if (!held.ok() || held.holder != session_.key()) co_return false;
  HeadView head;
  std::optional<DiskHeartbeat> disk_heartbeat;
  auto read = co_await read_head(&head, &disk_heartbeat);
  co_return read.ok() && session_.keyed() && !is_anothers(head);
}

void QuorumManager::on_io_failed(const std::string& reason) {
  if (holding_) degrade(reason);
}

LunOp QuorumManager::disk_heartbeat_write(Epoch epoch) {
  return session_.disk_heartbeat_write({epoch, config_.self, config_.incarnation, ++disk_heartbeat_counter_,
                                        config_.logged().value_or(logged_mark_)});
}

// The LUN answers again, but needs a view change before the next write.
void QuorumManager::ask_for_rekey() {
  reaches_ = true;
  if (std::exchange(rekey_reported_, true)) return;
  events_.on_rekey_needed(degraded_reason_);
}

Task<void> QuorumManager::disk_heartbeat_job() {
  job_waiting_ = false;
  if (!holding_ || arbitrating_ || has_witnesses()) co_return;
  if (!session_.keyed()) {
    // Q3: a new session may only read. Once the LUN answers, a view change re-keys.
    degrade(lane_.last_error.empty() ? "the session to the quorum device broke" : lane_.last_error);
    bool open = co_await lane_.ensure_open(config_.open_deadline);
    if (!open) co_return;
    HeadView head;
    std::optional<DiskHeartbeat> disk_heartbeat;
    auto read = co_await read_head(&head, &disk_heartbeat);
    if (!read.ok() || !holding_) co_return;
    if (replaced_by(head)) co_return;
    if (is_anothers(head)) {
      if (arbitrating_since_.is_never()) arbitrating_since_ = lane_.now();
      if (lane_.now() - arbitrating_since_ >= arbitration_known_within)
        events_.on_superseded(fmt::format("an unreachable part of the cluster owns the quorum LUN (epoch {})",
                                          head.superblock.epoch()));
      co_return;
    }
    ask_for_rekey();
    co_return;
  }
  const Instant asked = lane_.now();
  LunOp op = disk_heartbeat_write(epoch_);
  op.then_read_reservation = true;
  auto written = co_await lane_.run(std::move(op));
  if (!written.holder_known) {
    degrade(written.message);
    co_return;
  }
  const auto prove = [&] {
    proven_at_ = asked;
    arbitrating_since_ = {};
    reaches_ = true;
    if (degraded_) ask_for_rekey();  // a log write failed meanwhile
  };
  // A write that got a unit attention was not executed. The target may have restarted with old reservations,
  // so check the superblock.
  const bool attention = written.code == ErrorCode::unit_attention;
  const bool ours = (written.ok() || attention) && written.holder == session_.key() &&
                    session_.key() == key_of(epoch_, config_.self);
  if (ours && !attention) {
    prove();
    co_return;
  }
  // The reservation is lost. The superblock shows whether a newer view took it or the target forgot it.
  HeadView head;
  std::optional<DiskHeartbeat> disk_heartbeat;
  auto read = co_await read_head(&head, &disk_heartbeat);
  if (!read.ok()) {
    degrade(read.message);
    co_return;
  }
  if (replaced_by(head)) co_return;
  // A new view with this node is coming. Stop writing, because a target that forgets its reservations would
  // accept the writes.
  if (is_anothers(head)) session_.forget_key();
  if (ours && !is_anothers(head)) {
    prove();
    co_return;
  }
  const bool own = head.valid && written.holder == key_of(Epoch{head.superblock.epoch()}, config_.self);
  const bool idle = written.holder.tag() == config_.tag && written.holder.counter() == 0;
  if (written.holder.is_none() || idle || own) {
    degrade(own ? "an arbitration of this node is unfinished" : "the target forgot the reservation");
    ask_for_rekey();
    co_return;
  }
  // Another node is arbitrating, possibly for a view that includes this node.
  const bool contested = written.holder.tag() == config_.tag && written.holder.counter() >= epoch_.value;
  if (arbitrating_since_.is_never()) arbitrating_since_ = lane_.now();
  if (contested && lane_.now() - arbitrating_since_ < arbitration_known_within) {
    degrade(fmt::format("node {} is taking over the quorum LUN", written.holder.node().value));
    co_return;
  }
  events_.on_superseded(
      fmt::format("key {} took the reservation of the quorum LUN", to_string(written.holder)));
}

uint64_t QuorumManager::created_ms() const {
  const auto& seen = observation();
  const bool ours = seen && seen->head.valid && seen->head.superblock.cluster_id() == config_.cluster_id;
  return ours ? seen->head.superblock.created_wall_ms() : 0;
}

// `expected` must be known before the read starts, because a view can change during the read.
std::string QuorumManager::find_mismatch(const HeadView& head,
                                         const std::optional<DiskHeartbeat>& disk_heartbeat,
                                         LunVersion expected) const {
  const disk::Superblock& found = head.superblock;
  if (!head.valid) return head.blank ? "the quorum LUN is blank" : "the quorum LUN holds no valid superblock";
  if (found.cluster_id() != config_.cluster_id)
    return fmt::format("the quorum LUN belongs to cluster '{}'", found.cluster_name());
  if (found.created_wall_ms() < expected.created_ms)
    return "the witness of this node is older than the last 'holdfast quorum rebuild'";
  if (expected.created_ms != 0 && found.created_wall_ms() > expected.created_ms) return {};
  // After a rollback under a running cluster, only the disk heartbeat is current until the next view.
  const uint64_t epoch = std::max(found.epoch(), disk_heartbeat ? disk_heartbeat->epoch.value : 0);
  if (epoch >= expected.epoch) return {};
  return fmt::format("the witness of this node is an outdated copy (epoch {}, expected {})", epoch,
                     expected.epoch);
}

Task<void> QuorumManager::watch_job() {
  job_waiting_ = false;
  if (holding_ || arbitrating_) co_return;
  bool open = co_await lane_.ensure_open(config_.open_deadline);
  if (!open) {
    reaches_ = false;
    mismatch_.clear();
    events_.on_head_read();
    co_return;
  }
  const LunVersion expected = config_.expected();
  const Instant asked = lane_.now();
  HeadView head;
  std::optional<DiskHeartbeat> disk_heartbeat;
  auto read = co_await read_head(&head, &disk_heartbeat);
  mismatch_ = read.ok() ? find_mismatch(head, disk_heartbeat, expected) : std::string();
  reaches_ = read.ok() && mismatch_.empty();
  if (reaches_) proven_at_ = asked;
  events_.on_head_read();
}

void QuorumManager::on_regroup() {
  next_watch_ = Instant{1};
  majority_.on_regroup();
}

void QuorumManager::on_majority_result(const ArbitrationResult& result) {
  last_arbitration_ = result.contest;
  if (result.outcome == ArbitrationResult::Outcome::won) {
    holding_ = true;
    epoch_ = result.epoch;
    superblock_ = pool_.newest();
  }
  events_.on_arbitrated(result);
}

void QuorumManager::run_witnesses() {
  pool_.expect_created(config_.expected().created_ms);
  majority_.on_time(now_);
  const disk::Superblock& newest = pool_.newest();
  if (const auto device = pool_.take_rebuilt_device()) {
    events_.on_device_replaced(*device);
    events_.on_superseded(fmt::format("the quorum was rebuilt on {}", *device));
  } else if (holding_ && newest.ballot() > superblock_.ballot() && !lists_us(newest)) {
    events_.on_superseded(fmt::format("node {} owns the quorum (epoch {})", newest.holder(), newest.epoch()));
  }
}

Instant QuorumManager::proven_at() const {
  if (!has_witnesses()) return proven_at_;
  if (holding_) return majority_.proven_at();
  return observation() ? observation()->read_at : Instant();
}

std::string QuorumManager::degraded_reason() const {
  if (!has_witnesses()) return degraded_reason_;
  return majority_.is_outbid() ? "another node has tried to take the witnesses" : pool_.problems();
}

void QuorumManager::on_time(Instant now) {
  now_ = now;
  if (started_ && has_witnesses()) return run_witnesses();
  if (!started_ || arbitrating_ || job_waiting_) return;
  if (holding_ && now >= next_disk_heartbeat_) {
    next_disk_heartbeat_ = now + config_.disk_heartbeat_interval;
    job_waiting_ = true;
    lane_.push([this] { return disk_heartbeat_job(); });
  } else if (!holding_ && now >= next_watch_) {
    next_watch_ = now + config_.watch_interval;
    job_waiting_ = true;
    lane_.push([this] { return watch_job(); });
  }
}

Instant QuorumManager::next_deadline() const {
  if (started_ && has_witnesses()) return majority_.next_deadline();
  if (!started_ || arbitrating_ || job_waiting_) return Instant::infinite();
  return holding_ ? next_disk_heartbeat_ : next_watch_;
}

}  // namespace holdfast::core
