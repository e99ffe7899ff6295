// Keeps the log on a majority of the witnesses. The rules are in docs/internals/protocols/witnesses.md.
// A write never fails: it waits until a majority has caught up, or until reset().
#pragma once

#include <deque>
#include <functional>
#include <utility>
#include <vector>

#include "core/log/witness_log.h"

namespace holdfast::core {

// The updates that the quorum owner has appended, for a witness that lacks them.
class LogSource {
 public:
  virtual ~LogSource() = default;
  // Returns the committed tree and all later updates. The updates up to `committed` are known to be
  // committed.
  virtual WitnessLog::Checkpoint logged_state(uint64_t committed) const = 0;
  // Returns the checkpointed files that updates after `sequence` have named, and that are still in use.
  virtual std::vector<StoredFile> files_after(uint64_t sequence) const = 0;
  // Returns the history of the committed updates, and of the later updates up to `sequence`.
  virtual Lineage lineage_until(uint64_t sequence) const = 0;
};

class MajorityLog final : public UpdateLog {
 public:
  MajorityLog(WitnessPool& pool, const LogSource& source, std::function<bool()> may_write)
      : pool_(pool), source_(source), may_write_(std::move(may_write)) {}

  void recover(const disk::Superblock& superblock, RecoverOptions options,
               std::function<void(RecoveredLog)> done) override;
  void append(uint64_t epoch, SerializedBatch batch, Done done) override;
  void checkpoint(disk::Checkpoint checkpoint, Done done, std::string_view more) override;
  void begin_new_log(uint64_t epoch, uint64_t sequence) override { last_ = {epoch, sequence}; }
  void reset() override;

  bool ready() const override { return phase_ >= Phase::adopted; }
  bool idle() const override { return durable_ == last_.second; }
  uint64_t last_sequence() const override { return last_.second; }
  uint64_t used_bytes() const override;
  uint64_t ring_bytes() const override { return superblock_.log_size_bytes(); }
  bool fits(uint64_t bytes, uint64_t records) const override;
  bool wants_checkpoint() const override;

  // Writes a checkpointed file. `done` gets ok if a majority has all of it.
  void write_file(uint64_t offset_bytes, std::string content, Done done);
  void read_file(StoredFile file, OnFileRead done) { read_stored_file(pool_, file, std::move(done)); }
  // Checks the files on each witness, and rewrites its log and both checkpoints before the next update.
  // Returns false, and does nothing, until the pending updates fit into a checkpoint.
  bool repair();
  // True if the witness is current, and has completed the last repair of this view.
  bool is_repaired(uint64_t witness_id) const;
  // True if no reachable witness had a valid copy of a file that is in use.
  bool has_lost_files() const;
  // True if the witness has caught up, and follows the log.
  bool is_current(uint64_t witness_id) const;
  // True if a witness answers, but its disk heartbeat does not name the last durable update yet.
  bool has_unmarked_witness() const;
  // Explains why the recovery waits for a witness that is ahead of the other witnesses. Otherwise empty.
  const std::string& refusal() const { return refusal_; }
  // Returns a new line for the journal once.
  std::string take_report() { return std::exchange(report_, {}); }
  // Epochs never decrease in a log. If this is not 0, only a view with a higher epoch can recover.
  uint64_t epoch_to_pass() const { return epoch_to_pass_; }
  // Call this after every event. It runs the callbacks.
  void on_time();

 private:
  enum class Phase : uint8_t { stopped, reading, adopted, appending };
  using Position = std::pair<uint64_t, uint64_t>;  // the epoch of the last record, and the last update
  struct Waiter {
    uint64_t serial = 0, sequence = 0;
    Done done;
  };

  template <typename Predicate>
  bool majority(const Predicate& counts) const;
  static Position position_of(WitnessLog& log);
  bool fits_slot(const WitnessLog::Checkpoint& checkpoint) const;
  bool has_completed(uint64_t witness_id, uint64_t serial) const;
  const WitnessLog* find_outside(const Lineage& history) const;
  std::string device_of(const WitnessLog& log) const;
  bool awaits_logs() const;
  WitnessLog* choose_log();
  std::string why_not_adopt(const Lineage& history) const;
  void adopt();
  bool keep_if_diverged(const WitnessLog& log);
  void catch_up(WitnessLog& log);
  void broadcast(const WitnessLog::Work& work, Done done);
  void write_chunks(const WitnessLog::Chunk& first, const Done& done);

  WitnessPool& pool_;
  const LogSource& source_;
  const std::function<bool()> may_write_;
  std::deque<WitnessLog> logs_;  // one for each slot of the pool
  Phase phase_ = Phase::stopped;
  disk::Superblock superblock_;
  RecoverOptions options_;
  std::function<void(RecoveredLog)> on_recovered_;
  Instant awaits_logs_until_;
  std::string refusal_, report_;
  uint64_t epoch_to_pass_ = 0;
  Position adopted_, last_;
  uint64_t committed_ = 0;  // according to the adopted log
  uint64_t durable_ = 0;
  // The records since `adopted_`, while they are few. They spare a slower witness the checkpoint.
  std::optional<SerializedBatch> since_adopted_;
  uint64_t serial_ = 0;
  uint64_t repair_serial_ = 0;  // of the last work of repair()
  std::deque<Waiter> waiters_;
};

}  // namespace holdfast::core
