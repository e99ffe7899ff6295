// Moves the checkpointed files of a resource with it. See docs/internals/protocols/checkpoints.md.
//
// The owner captures the files when they change and after the resource stops, and restores the newest version
// before it starts. The locker writes each capture to the quorum LUN, and then commits an update that makes
// it a version. A version is therefore always complete, and a lost capture is sent again.
//
// Invariants:
//   CP1  A resource starts only on its newest version, possibly with the unstored changes that it left on
//        this node.
//   CP2  The space of a version on the LUN is not overwritten while the database refers to it.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/quorum/lun_queue.h"
#include "model/lun/files.h"
#include "model/lun/store.h"
#include "proto/wire.pb.h"

namespace holdfast::core {

class MajorityLog;

class CheckpointHost {
 public:
  virtual ~CheckpointHost() = default;
  virtual const Tree& database() const = 0;
  virtual NodeId self() const = 0;
  virtual NodeSet members() const = 0;
  virtual bool is_locker() const = 0;
  virtual bool ready() const = 0;
  virtual uint64_t wall_time_ms() const = 0;
  virtual bool may_write_lun() const = 0;
  virtual Extent file_region() const = 0;  // The region on the quorum LUN.
  // Returns null unless the files are on a witness set.
  virtual MajorityLog* majority_log() { return nullptr; }
  virtual void propose(const Transaction& transaction, std::string cause,
                       std::function<void(const Status&)> done) = 0;
  virtual void event(std::string kind, std::string object, std::string old_value, std::string new_value,
                     std::string cause) = 0;
  virtual void send_to_locker(const wire::CheckpointPut& put) = 0;  // never called on the locker
  virtual void order_files(FileOrder order) = 0;
  virtual void files_changed() = 0;  // may_start() or may_leave() may have changed.
};

class CheckpointManager {
 public:
  CheckpointManager(CheckpointHost& host, LunQueue& lane, Incarnation incarnation)
      : host_(host), lane_(lane), next_token_(incarnation.value) {}

  // Returns true if the files are ready. Otherwise it starts the restore.
  bool may_start(const std::string& resource, Instant now);
  // Returns a lasting reason why the resource cannot start, or an empty string.
  std::string readiness_problem(const std::string& resource) const;
  // Returns true once after a restore has failed in a way that counts as a failed start.
  bool take_start_failure(const std::string& resource);
  bool may_leave(const std::string& resource) const;
  void used(const std::string& resource, bool runs, Instant now);
  void lost(const std::string& resource);
  // Forgets everything about the resource, so that a new resource with its name inherits nothing.
  void deleted(const std::string& resource);

  // Reads a version for a client, or the newest for 0. `done` is called once, possibly within this call.
  void read(const std::string& resource, uint64_t version, std::function<void(Result<std::string>)> done);

  // True on the locker while a written capture is not committed yet.
  bool storing() const { return !taken_.empty(); }
  // Stores an administrator's files as the newest version of an offline resource. `done` is called once,
  // possibly within this call. It gets busy if the resource runs. After a timeout, the files may still be
  // stored.
  void give(wire::CheckpointPut put, Instant now, std::function<void(const Status&)> done);

  void on_captured(FilesCaptured captured, Instant now);
  void on_restored(const FilesRestored& restored, Instant now);
  void on_put(NodeId from, wire::CheckpointPut put);  // on the locker
  void on_view();                                     // Pending work may have been lost.
  void look_again() { wake(Instant{1}); }             // Call when versions or paths have changed.
  void on_time(Instant now);
  Instant next_deadline() const { return wake_at_; }

 private:
  static constexpr char no_room[] = "the quorum has no room for the files";
  static constexpr uint64_t chunk_bytes = 256 * 1024;  // Log writes and disk heartbeats run between chunks.
  enum class Files : uint8_t { unknown, reading, restoring, right };
  struct Local {
    Files files = Files::unknown;
    bool runs = false;
    uint64_t token = 0;              // The token of the newest order.
    uint64_t watched = 0;            // After a stop, the token of the previous order.
    std::string version;             // Identifies the last restored version.
    std::vector<std::string> paths;  // As of the last start or stop on this node.
    uint64_t generation = 0;         // As of the last start or stop on this node.
    bool capturing = false;          // The final capture is pending.
    Instant time_limit;              // The deadline for storing the final capture.
    std::optional<wire::CheckpointPut> unstored;
    Instant send_at;
    Instant read_at;                // When to retry a failed restore.
    std::string problem;            // The last reported problem.
    std::string readiness_problem;  // Why the restore failed.
    bool start_failed = false;
    std::optional<std::string> capture_problem;  // of the last capture; none before the first capture
    std::string unusable_paths;                  // of capture_problem, one in each line
    std::string store_problem;                   // why the last capture is not stored
    uint64_t newest = 0;                         // the newest version when `overdue_at` was set
    Instant overdue_at;                          // when a missing new version becomes a store_problem
    Instant publish_at;                          // the earliest time of the next report to the database
    bool stopping = false;  // the resource has stopped, and its files are not settled yet
  };
  struct Taken {
    Extent place;
    std::string resource;
  };
  struct Given {
    wire::CheckpointPut put;
    Instant time_limit, send_at;
    std::function<void(const Status&)> done;
  };
  struct Reading {
    std::string resource;
    uint64_t token = 0;
    FileVersion version;
    std::function<void(Result<std::string>)> done;  // Set for a client, not for a start.
    std::string data;
  };
  struct Writing {
    NodeId from;
    wire::CheckpointPut put;
    uint64_t offset_bytes = 0, done_bytes = 0;
  };

  std::vector<std::string> paths_of(const std::string& resource) const {
    return core::paths_of(host_.database(), resource);
  }
  uint64_t generation_of(const std::string& resource) const;
  void follow_paths(const std::string& resource, Local& local);
  void watch(const std::string& resource, Local& local);
  void follow_capture(const std::string& resource, Local& local, Instant now);
  void publish_capture(const std::string& resource, Local& local, Instant now);
  bool can_fit(const wire::CheckpointPut& put) const;
  void drop_versions(const Room& room, std::shared_ptr<Writing> writing);
  void cannot_restore(const std::string& resource, Local& local, const std::string& why, Instant now);
  void complain(const std::string& resource, Local& local, const std::string& problem);
  void send(const wire::CheckpointPut& put, Instant* again, Instant now);
  std::optional<FileVersion> version_made_of(const wire::CheckpointPut& put) const;
  bool is_named(const wire::CheckpointPut& put) const { return version_made_of(put).has_value(); }
  // Returns the paths of the capture that the resource still checkpoints.
  std::vector<std::string> wanted_paths(const wire::CheckpointPut& put) const;
  bool is_free(const std::string& resource) const;  // True if the resource does not use its files.
  bool may_store(NodeId from, const wire::CheckpointPut& put) const;
  void follow_gifts(Instant now);
  void read_on(std::shared_ptr<Reading> reading);
  Task<void> read_job(std::shared_ptr<Reading> reading);
  Local* reader(const Reading& reading);
  void read_done(Reading& reading, const std::string& problem);
  void on_damaged(const Reading& reading, const std::string& problem);
  void write_on(std::shared_ptr<Writing> writing);
  Task<void> write_job(std::shared_ptr<Writing> writing);
  void name(const Writing& writing);
  void forget(uint64_t token);
  void wake(Instant at) { wake_at_ = std::min(wake_at_, at); }

  CheckpointHost& host_;
  LunQueue& lane_;
  uint64_t next_token_;
  uint64_t life_ = 1;  // Incremented with each view, which cancels earlier writes.
  std::map<std::string, Local> locals_;
  std::vector<Given> given_;
  std::map<std::string, Writing> queued_;  // on the locker: the next capture of a resource that is in taken_
  std::map<uint64_t, Taken> taken_;        // The locker's uncommitted captures, by token.
  Instant wake_at_ = Instant::infinite();
};

}  // namespace holdfast::core
