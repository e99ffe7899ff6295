// The log as UpdateManager sees it. LogManager keeps it on one device, and MajorityLog on several witnesses.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "model/lun/record.h"

namespace holdfast::core {

struct RecoveredLog {
  Status status;                      // An I/O error, or corrupt without a usable checkpoint.
  disk::Checkpoint checkpoint;        // Includes the tree.
  std::vector<wire::Update> updates;  // after the checkpoint, in order
  std::string remark;                 // Describes any damage that was found.
  bool renew = false;                 // The log is damaged, and must restart with a checkpoint.
  uint64_t committed = 0;             // The updates up to this one are known to be committed.
};

struct RecoverOptions {
  // Set if the node has no other source, so that damage must not be mistaken for the end of the log.
  bool thorough = false;
  std::shared_ptr<const disk::Checkpoint> archive;  // The replica, or null.
  uint64_t logged = 0;                              // The log is known to reach this update.
  bool may_be_behind = false;                       // A newer replica does not indicate damage.
};

class UpdateLog {
 public:
  using Done = std::function<void(const Status&)>;
  virtual ~UpdateLog() = default;

  // Reads the newest good checkpoint and every record after it. `superblock` gives the layout. `done` is
  // called once, also on failure.
  virtual void recover(const disk::Superblock& superblock, RecoverOptions options,
                       std::function<void(RecoveredLog)> done) = 0;
  // Appends updates for view `epoch`. They are durable when `done` gets ok. After an error, the outcome is
  // unknown.
  virtual void append(uint64_t epoch, SerializedBatch batch, Done done) = 0;
  // Stores a checkpoint of the tree after everything that was appended and completed so far. Call only when
  // idle(). `more`: as for encode_checkpoint().
  virtual void checkpoint(disk::Checkpoint checkpoint, Done done, std::string_view more = {}) = 0;
  // Restarts the log after update `sequence`, in the new `epoch`. Use it in a recovery, when the log is full
  // or disagrees with the committed history. A checkpoint of exactly that update must precede the next
  // append.
  virtual void begin_new_log(uint64_t epoch, uint64_t sequence) = 0;
  // Discards queued work and pending completions after a view change.
  virtual void reset() = 0;

  virtual bool ready() const = 0;
  virtual bool idle() const = 0;
  virtual uint64_t last_sequence() const = 0;
  virtual uint64_t used_bytes() const = 0;
  virtual uint64_t ring_bytes() const = 0;
  // Returns true if `bytes` in at most `records` records certainly fit.
  virtual bool fits(uint64_t bytes, uint64_t records) const = 0;
  virtual bool wants_checkpoint() const = 0;
  // True if the checkpoint can no longer wait for a pause between updates.
  bool filling() const { return wants_checkpoint() && used_bytes() > ring_bytes() / 4 * 3; }
};

}  // namespace holdfast::core
