// The log and the checkpointed files on one witness. The backlog is written strictly in order (W8).
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <variant>

#include "core/log/file_reads.h"
#include "core/log/log_manager.h"
#include "model/lun/lineage.h"

namespace holdfast::core {

class WitnessLog {
 public:
  using Bytes = std::shared_ptr<const std::string>;
  struct Record {
    SerializedBatch batch;
  };
  struct Checkpoint {
    disk::Checkpoint state;
    Bytes tree;                            // see encode_checkpoint()
    std::optional<RecordId> restart = {};  // set if the checkpoint replaces the log (W10)
  };
  struct Chunk {
    StoredFile file;
    Bytes content;
    uint64_t at = 0;
  };
  // A StoredFile is checked, and copied from another witness if necessary.
  using Work = std::variant<Record, Checkpoint, Chunk, StoredFile>;
  enum class State : uint8_t { stopped, reading, read, following };

  WitnessLog(WitnessPool& pool, Witness& witness, std::function<bool()> may_write);

  // Reads the log of a writable witness for view `superblock.epoch()`.
  void start(const disk::Superblock& superblock, RecoverOptions options);
  void stop();
  // Appends work to the backlog. serial() reaches `serial` when the work is durable.
  void add(Work work, uint64_t serial = 0);
  // Continues the backlog, or stops if the witness has failed. Call it after every event.
  void run();

  Witness& witness() const { return witness_; }
  State state() const { return state_; }
  RecoveredLog& found() { return found_; }  // in the state `read`
  bool is_intact() const { return found_.status.has_value(); }
  const Lineage& lineage() const { return lineage_; }  // of found()
  // The last update that this witness knows to have been durable on a majority.
  uint64_t marked() const { return std::max(witness_.logged, found_.committed); }
  // True if `history` has the updates up to marked(). Only its length counts until the log was read.
  bool is_contained_in(const Lineage& history) const;
  const LogManager& log() const { return log_; }
  uint64_t serial() const { return serial_; }
  bool is_idle() const { return state_ == State::following && !is_busy_ && backlog_.empty(); }
  // True if all chunks of the file were written since the start.
  bool has_written(const StoredFile& file) const;
  // Makes the next check of the file read it.
  void forget_write(const StoredFile& file) { written_.erase(file.place.offset_bytes); }
  // True if the last check of the file found no valid copy.
  bool lacks(const StoredFile& file) const { return lacking_.contains({file.place.offset_bytes, file.crc}); }

 private:
  struct Item {
    Work work;
    uint64_t serial = 0;
    uint64_t bytes = 0;
  };
  bool may_write() const { return witness_.is_writable() && witness_.votes == votes_ && may_write_(); }
  Item pop();
  UpdateLog::Done completion(uint64_t serial);
  void begin(Record& record, uint64_t serial);
  void begin(Checkpoint& checkpoint, uint64_t serial);
  void begin(Chunk& chunk, uint64_t serial);
  void begin(StoredFile& file, uint64_t serial);
  Task<void> write_chunk(Chunk chunk, uint64_t start, UpdateLog::Done done);

  WitnessPool& pool_;
  Witness& witness_;
  const std::function<bool()> may_write_;
  LogManager log_;
  State state_ = State::stopped;
  uint64_t starts_ = 0;  // cancels the completions of an earlier start
  uint64_t votes_ = 0, epoch_ = 0, serial_ = 0;
  RecoveredLog found_;
  Lineage lineage_;
  std::deque<Item> backlog_;
  uint64_t backlog_bytes_ = 0;
  bool is_busy_ = false;
  std::map<uint64_t, StoredFile>
      written_;  // by offset: the part of each file that was written since the start
  std::set<std::pair<uint64_t, uint32_t>> lacking_;  // offsets and checksums
};

}  // namespace holdfast::core
