#include "core/log/majority_log.h"

#include "base/crc32c.h"
#include "build_config.h"

#include <utility>

namespace holdfast::core {
namespace {

using LogState = WitnessLog::State;

bool is_read(const WitnessLog& log) {
  return log.state() == LogState::read;
}

// Removes the pending updates after the last update that `logged` shares with them, and returns them.
disk::LogBatch take_missing_updates(const std::vector<wire::Update>& logged, disk::Checkpoint* state) {
  auto& pending = *state->mutable_pending();
  int shared = 0;
  for (const auto& update : logged) {
    if (update.sequence() <= state->sequence()) continue;
    const auto index = static_cast<int>(update.sequence() - state->sequence() - 1);
    if (index < pending.size() && pending[index].epoch() == update.epoch()) shared = index + 1;
  }
  disk::LogBatch missing;
  missing.set_epoch_start(true);
  missing.mutable_updates()->Add(pending.begin() + shared, pending.end());
  pending.DeleteSubrange(shared, pending.size() - shared);
  return missing;
}

}  // namespace

template <typename Predicate>
bool MajorityLog::majority(const Predicate& counts) const {
  return has_majority(superblock_.witnesses(), [&](const disk::Witness& member) {
    return std::any_of(logs_.begin(), logs_.end(), [&](const WitnessLog& log) {
      return log.witness().is_used && log.witness().id == member.id() && counts(log);
    });
  });
}

void MajorityLog::reset() {
  phase_ = Phase::stopped;
  for (WitnessLog& log : logs_) log.stop();
  for (Witness& witness : pool_.slots()) witness.is_ahead_of_majority = false;
  waiters_.clear();
  since_adopted_.reset();
  refusal_.clear();
  durable_ = repair_serial_ = epoch_to_pass_ = 0;
}

void MajorityLog::recover(const disk::Superblock& superblock, RecoverOptions options,
                          std::function<void(RecoveredLog)> done) {
  reset();
  phase_ = Phase::reading;
  superblock_ = superblock;
  options_ = std::move(options);
  on_recovered_ = std::move(done);
  awaits_logs_until_ = pool_.now() + all_witnesses_wait;
}

// A salvaged state can be newer than the last readable record.
auto MajorityLog::position_of(WitnessLog& log) -> Position {
  const RecordId& last = log.log().cursor().previous;
  const disk::Checkpoint& checkpoint = log.found().checkpoint;
  return {std::max(last.epoch, checkpoint.last_epoch()), std::max(last.sequence, checkpoint.sequence())};
}

// Returns a witness whose marked updates are not all in `history`, or null.
const WitnessLog* MajorityLog::find_outside(const Lineage& history) const {
  const auto found = std::ranges::find_if(
      logs_, [&](const WitnessLog& log) { return log.witness().is_used && !log.is_contained_in(history); });
  return found == logs_.end() ? nullptr : &*found;
}

// W16. An owner with a recovered database knows the history, and must not delay a failover.
bool MajorityLog::awaits_logs() const {
  return options_.thorough && pool_.now() < awaits_logs_until_ &&
         std::ranges::any_of(logs_, [](const WitnessLog& log) {
           return log.witness().is_used && log.witness().answers && !is_read(log);
         });
}

// W9, W17. Without a rollback, the log with the highest position contains all marked updates.
WitnessLog* MajorityLog::choose_log() {
  const Lineage own = options_.thorough ? Lineage() : source_.lineage_until(0);
  const auto rank = [&](WitnessLog& log) {
    return std::pair(find_outside(log.lineage()) == nullptr, position_of(log));
  };
  WitnessLog* best = nullptr;
  for (WitnessLog& log : logs_)
    if (is_read(log) && log.is_intact() && !have_forked(log.lineage(), own) &&
        (best == nullptr || rank(log) > rank(*best)))
      best = &log;
  return best;
}

std::string MajorityLog::device_of(const WitnessLog& log) const {
  return pool_.device_of(log.witness().id).value_or(log.witness().device);
}

// W17. An owner with a recovered database continues its own history, and W18 keeps the other history.
std::string MajorityLog::why_not_adopt(const Lineage& history) const {
  const WitnessLog* outside = options_.thorough ? find_outside(history) : nullptr;
  if (outside == nullptr) return {};
  const bool is_usable = is_read(*outside) && outside->is_intact();
  return fmt::format(
      "witness {} has updates up to {} that other witnesses lack, {}, stop holdfastd on all nodes and run "
      "'{}'. See " HOLDFAST_DOC_DIR "/troubleshooting/quorum-rolled-back.md",
      device_of(*outside), outside->marked(),
      is_usable           ? "and lacks their updates. To choose a database"
      : is_read(*outside) ? "but its log is damaged. To start without these updates"
                          : "but its log cannot be read. To start without these updates",
      is_usable ? "holdfast quorum rebuild --from-witness DEVICE" : "holdfast quorum rebuild");
}

// W9, W11
void MajorityLog::adopt() {
  const auto counts = [&](const WitnessLog& log) {
    return is_read(log) && (log.is_intact() || !options_.thorough);
  };
  RecoveredLog adopted;
  if (!majority(counts)) {
    // Another node may have a replica that repairs the damage, so this node must not keep the quorum.
    const auto may_count = [&](const WitnessLog& log) {
      return is_read(log) ? counts(log) : log.witness().answers;
    };
    if (!majority(is_read) || majority(may_count)) return;
    for (WitnessLog& log : logs_)
      if (!log.is_intact()) adopted.status = log.found().status;
    reset();
    return on_recovered_(std::move(adopted));
  }
  if (awaits_logs()) return;
  WitnessLog* best = choose_log();
  Position end = best == nullptr ? Position() : position_of(*best);
  Lineage history = best == nullptr ? Lineage() : best->lineage();
  // A replica has only committed updates, so it is ahead only after a rollback.
  const auto& replica = options_.archive;
  const bool uses_replica =
      replica && replica->sequence() > end.second && replica->last_epoch() >= end.first &&
      (find_outside(lineage_of(*replica)) == nullptr || find_outside(history) != nullptr);
  if (uses_replica) {
    end = {replica->last_epoch(), replica->sequence()};
    history = lineage_of(*replica);
  }
  const std::string refusal = options_.thorough ? why_not_adopt(history) : "";
  if (std::exchange(refusal_, refusal) != refusal && !refusal.empty())
    report_ = "Cannot start the cluster: " + refusal;
  epoch_to_pass_ = refusal.empty() && end.first >= superblock_.epoch() ? end.first : 0;
  if (!refusal.empty() || epoch_to_pass_ != 0) return;
  if (uses_replica)
    adopted = {.checkpoint = *replica, .remark = "the witnesses are older than the replica of this node"};
  else if (best != nullptr)
    adopted = best->found();
  last_ = end;
  if (best != nullptr)
    best->witness().is_ahead_of_majority = majority([&](const WitnessLog& log) {
      return is_read(log) && log.is_intact() && log.lineage().last_sequence < best->marked();
    });
  committed_ = adopted.committed;
  options_ = {};
  phase_ = Phase::adopted;
  on_recovered_(std::move(adopted));
}

void MajorityLog::append(uint64_t epoch, SerializedBatch batch, Done done) {
  if (!ready()) return done(fail(ErrorCode::no_quorum, "the log on the witnesses is not available"));
  if (std::exchange(phase_, Phase::appending) == Phase::adopted) {
    adopted_ = last_;
    since_adopted_ = batch;
  } else if (since_adopted_ && since_adopted_->bytes.size() + batch.bytes.size() <= log_read_bytes_max) {
    since_adopted_->append(batch);
  } else {
    since_adopted_.reset();
  }
  for (const StoredFile& file : source_.files_after(last_.second))  // W8
    for (WitnessLog& log : logs_)
      if (log.state() == LogState::following) log.add(file);
  last_ = {epoch, batch.updates ? batch.updates->last : last_.second};
  broadcast(WitnessLog::Record{std::move(batch)}, std::move(done));
}

void MajorityLog::checkpoint(disk::Checkpoint checkpoint, Done done, std::string_view more) {
  // After begin_new_log(), no witness has the position of the log. Each gets its checkpoint from catch_up().
  if (phase_ != Phase::appending) return done({});
  broadcast(WitnessLog::Checkpoint{std::move(checkpoint), std::make_shared<const std::string>(more)},
            std::move(done));
}

void MajorityLog::broadcast(const WitnessLog::Work& work, Done done) {
  waiters_.push_back({++serial_, last_.second, std::move(done)});
  for (WitnessLog& log : logs_) {
    if (log.state() != LogState::following) continue;
    log.add(work, serial_);
    log.run();
  }
}

bool MajorityLog::fits_slot(const WitnessLog::Checkpoint& checkpoint) const {
  return checkpoint.state.ByteSizeLong() + checkpoint.tree->size() + 2 * block_bytes <=
         superblock_.checkpoint_size_bytes();
}

// W18
bool MajorityLog::keep_if_diverged(const WitnessLog& log) {
  if (log.is_contained_in(source_.lineage_until(last_.second))) return false;
  report_ = fmt::format(
      "Witness {} has updates up to {} that the cluster lacks. Keeping its data, and continuing without it",
      device_of(log), log.marked());
  pool_.on_diverged(log.witness());
  return true;
}

// W10
void MajorityLog::catch_up(WitnessLog& log) {
  const Position has = position_of(log);
  const bool is_whole = log.is_intact() && !log.found().renew && has.second >= log.witness().logged;
  const auto add_files_after = [&](uint64_t sequence) {
    if (repair_serial_ != 0) sequence = 0;  // The witness may have missed the repair.
    for (const StoredFile& file : source_.files_after(sequence)) log.add(file);
  };
  if (is_whole && has == adopted_ && since_adopted_ && log.log().fits(since_adopted_->bytes.size(), 1)) {
    add_files_after(has.second);
    return log.add(WitnessLog::Record{*since_adopted_}, serial_);
  }
  if (is_whole) committed_ = std::max(committed_, std::min(log.found().committed, last_.second));
  WitnessLog::Checkpoint checkpoint = source_.logged_state(committed_);
  disk::Checkpoint& state = checkpoint.state;
  const uint64_t has_files = is_whole ? log.found().committed : 0;
  if (fits_slot(checkpoint)) {
    add_files_after(has_files);
    checkpoint.restart = RecordId{last_.first, last_.second, 0};
    return log.add(std::move(checkpoint), serial_);
  }
  // The witness keeps the pending updates that it may have acknowledged, and gets the others as a record.
  const disk::LogBatch missing = take_missing_updates(log.found().updates, &state);
  const uint64_t shared = state.sequence() + static_cast<uint64_t>(state.pending_size());
  const bool can_append =
      !state.pending().empty() && shared == has.second && log.log().fits(missing.ByteSizeLong(), 1);
  if (!is_whole || (!can_append && !fits_slot(checkpoint)))
    return log.witness().on_failure("the witness can catch up only after the pending updates have committed");
  add_files_after(has_files);
  // Only that record may show the new epoch.
  checkpoint.restart = RecordId{std::max(has.first, state.last_epoch()), shared, 0};
  if (!can_append) log.add(std::move(checkpoint));
  log.add(WitnessLog::Record{missing}, serial_);
}

bool MajorityLog::repair() {
  if (phase_ != Phase::appending) return false;
  auto state = source_.logged_state(committed_);
  if (!fits_slot(state)) return false;
  const Done ignored = [](const Status&) {};  // a write never fails
  for (const StoredFile& file : source_.files_after(0)) {
    for (WitnessLog& log : logs_) log.forget_write(file);
    broadcast(file, ignored);
  }
  state.restart = RecordId{last_.first, last_.second, 0};
  for (int slot = 0; slot < 2; ++slot) broadcast(state, ignored);
  repair_serial_ = serial_;
  return true;
}

bool MajorityLog::has_lost_files() const {
  return std::ranges::any_of(source_.files_after(0), [&](const StoredFile& file) {
    return std::ranges::any_of(logs_, [&](const WitnessLog& log) { return log.lacks(file); });
  });
}

void MajorityLog::write_file(uint64_t offset_bytes, std::string content, Done done) {
  const StoredFile file{{offset_bytes, content.size()}, crc32c(content.data(), content.size())};
  write_chunks({file, std::make_shared<const std::string>(std::move(content)), 0}, done);
}

// Only one chunk is in the backlog at a time, so that updates do not wait for a large file.
void MajorityLog::write_chunks(const WitnessLog::Chunk& first, const Done& done) {
  if (phase_ == Phase::appending && first.at < first.content->size())
    return broadcast(first, [this, first, done](const Status&) {
      write_chunks({first.file, first.content, first.at + log_read_bytes_max}, done);
    });
  if (majority([&](const WitnessLog& log) { return log.has_written(first.file); })) return done({});
  done(fail(ErrorCode::no_quorum, "the files did not reach a majority of the witnesses"));
}

void MajorityLog::on_time() {
  if (phase_ == Phase::stopped) return;
  // A later vote of this node belongs to the next view.
  const auto may_write = [this] { return may_write_() && pool_.newest().ballot() == superblock_.ballot(); };
  while (logs_.size() < pool_.slots().size())
    logs_.emplace_back(pool_, pool_.slots()[logs_.size()], may_write);
  for (WitnessLog& log : logs_) {
    log.run();
    if (log.state() == LogState::stopped && log.witness().is_writable() && may_write())
      log.start(superblock_, options_);
  }
  if (phase_ == Phase::reading) adopt();
  for (WitnessLog& log : logs_) {
    if (phase_ != Phase::appending || !is_read(log)) continue;
    if (!keep_if_diverged(log)) catch_up(log);
    log.run();
  }
  const auto has_first = [&](const WitnessLog& log) { return log.serial() >= waiters_.front().serial; };
  while (!waiters_.empty() && majority(has_first)) {  // W7
    const Waiter waiter = std::move(waiters_.front());
    waiters_.pop_front();
    durable_ = waiter.sequence;
    for (Witness& witness : pool_.slots()) witness.is_ahead_of_majority = false;
    waiter.done({});
  }
  // A later owner may discard updates that are not durable, and their absence must not look like damage.
  for (const WitnessLog& log : logs_)
    if (log.serial() != 0 && durable_ != 0)
      log.witness().logged = std::min(durable_, log.log().last_sequence());
}

bool MajorityLog::has_completed(uint64_t witness_id, uint64_t serial) const {
  return std::any_of(logs_.begin(), logs_.end(), [&](const WitnessLog& log) {
    return log.witness().id == witness_id && log.serial() >= serial;
  });
}

bool MajorityLog::is_current(uint64_t witness_id) const {
  return has_completed(witness_id, 1);
}

bool MajorityLog::has_unmarked_witness() const {
  return std::ranges::any_of(pool_.slots(), [&](const Witness& witness) {
    return witness.is_used && witness.answers && pool_.stored_mark(witness) < durable_;
  });
}

bool MajorityLog::is_repaired(uint64_t witness_id) const {
  return repair_serial_ != 0 && has_completed(witness_id, repair_serial_);
}

uint64_t MajorityLog::used_bytes() const {
  uint64_t bytes = 0;
  for (const WitnessLog& log : logs_)
    if (log.serial() != 0) bytes = std::max(bytes, log.log().used_bytes());
  return bytes;
}

// A witness whose log overflows catches up again. Without a majority, new requests wait and are then refused.
bool MajorityLog::fits(uint64_t bytes, uint64_t records) const {
  return phase_ != Phase::appending ||
         majority([&](const WitnessLog& log) { return log.serial() != 0 && log.log().fits(bytes, records); });
}

bool MajorityLog::wants_checkpoint() const {
  return std::any_of(logs_.begin(), logs_.end(),
                     [](const WitnessLog& log) { return log.is_idle() && log.log().wants_checkpoint(); });
}

}  // namespace holdfast::core
