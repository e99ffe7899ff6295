// CheckpointManager: files of a resource follow it from node to node.
//
// On the owner: while the resource runs, its files are captured whenever they change; when it has ended, once
// more; before it starts, they become what was captured last, wherever that was. On the locker: each capture
// is written to the quorum LUN, and the update that names it makes it a version. So no version is ever half,
// and one that was lost on the way is sent again. docs/protocols/checkpoints.md. Pure. Invariants:
//   R1  a resource starts only on files of its newest version, or on that version with the changes that it
//       left unstored on this node.
//   R2  what a version names on the LUN is not written again while the database names it.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/quorum/lun_lane.h"
#include "model/lun/files.h"
#include "model/lun/store.h"
#include "proto/wire.pb.h"

namespace holdfast::core {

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
  virtual Extent file_region() const = 0;  // of the quorum LUN
  virtual void propose(const Transaction& transaction, std::string cause,
                       std::function<void(const Status&)> done) = 0;
  virtual void event(std::string kind, std::string object, std::string old_value, std::string new_value,
                     std::string cause) = 0;
  virtual void send_to_locker(const wire::CheckpointPut& put) = 0;  // never called on the locker
  virtual void order_files(FileOrder order) = 0;
  virtual void files_changed() = 0;  // may_start() or may_leave() have another answer
};

class CheckpointManager {
 public:
  CheckpointManager(CheckpointHost& host, LunLane& lane, Incarnation incarnation)
      : host_(host), lane_(lane), next_token_(incarnation.value) {}

  // Of the executor: has everything that it waits for been done? If not, it is begun.
  bool may_start(const std::string& resource, Instant now);
  // Why it may not start, when that does not pass by itself; "".
  std::string obstacle(const std::string& resource) const;
  // Returns true once after a restore has failed in a way that counts as a failed start.
  bool take_start_failure(const std::string& resource);
  bool may_leave(const std::string& resource) const;
  void used(const std::string& resource, bool runs, Instant now);
  void lost(const std::string& resource);

  // Reads a version for somebody who asks; 0: the newest. `done` is called once, perhaps within this call.
  void read(const std::string& resource, uint64_t version, std::function<void(Result<std::string>)> done);

  // Locker: something was written that the database does not name yet.
  bool storing() const { return !taken_.empty(); }
  // Files that a person gives to a resource that is offline (resource, data, files, paths and given_by of
  // `put`) become its newest version. `done` is called once, perhaps within this call. busy: it uses its
  // files; timeout: it may still happen.
  void give(wire::CheckpointPut put, Instant now, std::function<void(const Status&)> done);

  void on_captured(FilesCaptured captured, Instant now);
  void on_restored(const FilesRestored& restored, Instant now);
  void on_put(NodeId from, wire::CheckpointPut put);  // on the locker
  void on_view();                                     // what was under way may be lost
  void look_again() { wake(Instant{1}); }             // the database has another version, or other paths
  void on_time(Instant now);
  Instant next_deadline() const { return wake_at_; }

 private:
  static constexpr char no_room[] = "the quorum LUN has no room for them";
  static constexpr uint64_t chunk_bytes = 256 * 1024;  // the log and the beacon go between two of them
  enum class Files : uint8_t { unknown, reading, restoring, right };
  struct Local {
    Files files = Files::unknown;
    bool runs = false;
    uint64_t token = 0;              // of the newest order
    uint64_t watched = 0;            // it has ended: of the order before
    uint64_t version = 0;            // that is being restored, or was
    std::vector<std::string> paths;  // since it last started or ended here
    uint64_t generation = 0;         // of the group, when it last started or ended here
    bool capturing = false;          // the last capture after its end has not come
    Instant patience;                // for that capture, and until it is stored
    std::optional<wire::CheckpointPut> unstored;
    Instant send_at;
    Instant read_at;       // a restore has failed: when it is tried again
    std::string problem;   // told already
    std::string obstacle;  // its files could not be restored
    bool start_failed = false;
    std::optional<std::string> capture_problem;  // of the last capture; none before the first capture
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
    Instant patience, send_at;
    std::function<void(const Status&)> done;
  };
  struct Reading {
    std::string resource;
    uint64_t token = 0;
    FileVersion version;
    std::function<void(Result<std::string>)> done;  // for somebody who asks, not for a start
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
  bool is_named(const wire::CheckpointPut& put) const;
  bool is_free(const std::string& resource) const;  // nobody uses its files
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
  LunLane& lane_;
  uint64_t next_token_;
  uint64_t life_ = 1;  // grows with each view: writes of an earlier one are nobody's
  std::map<std::string, Local> locals_;
  std::vector<Given> given_;
  std::map<std::string, Writing> queued_;  // on the locker: the next capture of a resource that is in taken_
  std::map<uint64_t, Taken> taken_;        // on the locker: written, and not named yet, by token
  Instant wake_at_ = Instant::infinite();
};

}  // namespace holdfast::core
