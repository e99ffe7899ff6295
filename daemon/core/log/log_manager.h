// Maintains the recovery log and the checkpoints on the quorum LUN for the quorum owner. Batches that arrive
// during a write share the next write.
//
// Invariants:
//   LOG1  A record is written only at the cursor that recover() or the previous durable record left.
//   LOG2  After a failed write, nothing is appended until recover() has read the log again.
//   LOG3  A checkpoint goes to the older slot, and the log space before it is reused only when it is durable.
//   LOG4  Nothing is written while may_write() is false.
#pragma once

#include <array>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "core/log/update_log.h"
#include "core/quorum/lun_queue.h"
#include "model/lun/layout.h"
#include "model/lun/record.h"
#include "model/properties/bounds.h"

namespace holdfast::core {

// The maximum size of one read.
constexpr uint64_t log_read_bytes_max = 256 * 1024;

class LogManager final : public UpdateLog {
 public:
  // `may_write` is checked before every write, because the node can lose the quorum while a job is queued.
  explicit LogManager(
      LunQueue& lane, std::function<bool()> may_write = [] { return true; })
      : lane_(lane), may_write_(std::move(may_write)) {}

  void recover(const disk::Superblock& superblock, RecoverOptions options,
               std::function<void(RecoveredLog)> done) override;
  void append(uint64_t epoch, SerializedBatch batch, Done done) override;
  void checkpoint(disk::Checkpoint checkpoint, Done done, std::string_view more = {}) override;
  void begin_new_log(uint64_t epoch, uint64_t sequence) override;
  // Like begin_new_log(), for a witness. Its log may be damaged, and may already have records of `epoch`.
  void restart_after(RecordId last, uint64_t epoch);
  void reset() override;

  uint64_t last_sequence() const override { return cursor_.previous.sequence; }
  bool ready() const override { return ready_; }
  bool idle() const override { return !writing_ && waiting_.empty(); }
  uint64_t used_bytes() const override { return cursor_.position_bytes - tail_bytes_; }
  uint64_t ring_bytes() const override { return ring_bytes_; }
  // Records are padded to blocks, and one may skip the end of the ring.
  bool fits(uint64_t bytes, uint64_t records) const override {
    return used_bytes() + 2 * (bytes + records * block_bytes) <= ring_bytes_;
  }
  // The next quorum owner must read the whole log before updates resume. The log is therefore kept to about
  // one read, but long enough that checkpoints are not most of the writes.
  bool wants_checkpoint() const override {
    const uint64_t due_bytes = std::max(log_read_bytes_max, 4 * checkpoint_bytes_);
    const bool old = used_bytes() > 0 && lane_.now() - checkpoint_at_ >= log_checkpoint_max;
    return ready_ && !checkpointing_ &&
           (slot_lost_ || old || used_bytes() > std::min(due_bytes, ring_bytes_ / 2));
  }
  const LogCursor& cursor() const { return cursor_; }

 private:
  struct Waiting {
    SerializedBatch batch;
    std::function<void(const Status&)> done;
  };
  using Headers = std::array<std::optional<CheckpointHeader>, 2>;
  Task<void> recover_job(disk::Superblock superblock, RecoverOptions options, uint64_t life,
                         std::function<void(RecoveredLog)> done);
  Task<Status> read_headers(Headers* headers);
  Task<Status> read_checkpoint(const Headers& headers, RecoveredLog* out);
  Task<Result<disk::Checkpoint>> read_slot(int slot, CheckpointHeader header);
  Task<Status> replay(RecoveredLog* out);
  Task<Result<bool>> ends_here(const RecoveredLog& log, const RecoverOptions& options);
  Task<Status> salvage_all(const Headers& headers, const RecoverOptions& options, RecoveredLog* out);
  Task<LunResult> read_range(uint64_t offset, uint64_t size);
  Task<void> write_job(uint64_t life);
  Task<void> checkpoint_job(disk::Checkpoint checkpoint, std::string bytes, uint64_t life,
                            std::function<void(const Status&)> done);

  LunQueue& lane_;
  std::function<bool()> may_write_;
  bool ready_ = false;
  bool writing_ = false;
  bool checkpointing_ = false;
  uint64_t life_ = 1;  // Incremented by reset(), which cancels older completions.
  uint64_t log_start_ = 0, ring_bytes_ = 0, checkpoint_start_ = 0, checkpoint_slot_ = 0;
  LogCursor cursor_;
  uint64_t tail_bytes_ = 0;  // position where the newest durable checkpoint's log begins
  uint64_t generation_ = 0;  // of the newest checkpoint
  int newest_slot_ = 0;
  bool slot_lost_ = false;         // One slot is unreadable and needs a new checkpoint.
  uint64_t checkpoint_bytes_ = 0;  // The size of the newest checkpoint.
  Instant checkpoint_at_;          // When this node wrote or recovered it.
  uint64_t epoch_ = 0;
  std::deque<Waiting> waiting_;
};

}  // namespace holdfast::core
