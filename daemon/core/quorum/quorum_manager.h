// Decides whether a view may act. The quorum is a compare-and-set on a SCSI-3 persistent reservation (type 1,
// Write Exclusive), whose key encodes the epoch. See docs/internals/protocols/quorum.md.
//
// Invariants:
//   Q1  A preempt replaces a nominated key, or a key older than the superblock, never the key of a
//       competitor.
//   Q2  A win is reported only after the reservation and the durable superblock have been read back.
//   Q3  The owner writes only through the session that registered the key of the current epoch.
//   Q4  A LUN that does not answer is never a conflict.
//
// Once the quorum has a witness set, QuorumManager passes its work on to Majority.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "core/quorum/majority.h"
#include "model/lun/layout.h"
#include "model/properties/bounds.h"
#include "proto/wire.pb.h"

namespace holdfast::core {

// Orders the states of a cluster's quorum LUNs. A rebuilt LUN is newer than every state of its predecessor.
struct LunVersion {
  uint64_t created_ms = 0;  // 0: unknown
  uint64_t epoch = 0;
  auto operator<=>(const LunVersion&) const = default;
};

class QuorumEvents {
 public:
  virtual ~QuorumEvents() = default;
  virtual void on_arbitrated(const ArbitrationResult& result) = 0;
  // The holder's session or reservation is gone and the LUN answers again: a view change must re-key.
  virtual void on_rekey_needed(const std::string& reason) = 0;
  // A newer view owns the LUN: leave.
  virtual void on_superseded(const std::string& reason) = 0;
  virtual void on_head_read() = 0;
  // The quorum has moved to this device, which the node must store.
  virtual void on_device_replaced(const std::string& device) = 0;
};

class QuorumManager {
 public:
  struct Config {
    std::string cluster_id;
    uint16_t tag = 0;
    NodeId self;
    Incarnation incarnation;
    // Returns the newest update known to be in the log, if any. The disk heartbeat records it.
    std::function<std::optional<uint64_t>()> logged = [] { return std::optional<uint64_t>(); };
    // The current quorum LUN is known to have at least this version.
    std::function<LunVersion()> expected = [] { return LunVersion(); };
    WitnessPool::Locations locations = {};
    Duration disk_heartbeat_interval = core::disk_heartbeat_interval;
    Duration watch_interval = core::watch_interval;
    Duration op_deadline = lun_command_max;
    Duration open_deadline = lun_open_max;
  };
  QuorumManager(Config config, LunQueue& lane, QuorumEvents& events);

  // Begins to watch the LUN as an observer.
  void start(Instant now);
  // Competes for the reservation, and calls on_arbitrated() once. Does nothing while an arbitration runs. The
  // request must name at least one predecessor, and a newer epoch than the view that the regroup started
  // from.
  void arbitrate(ArbitrationRequest request);
  // Starts the disk heartbeats of a view that this node has won. `observe` stops them.
  void hold(Epoch epoch);
  void observe();
  // Marks an orderly stop in the superblock, with the configured nodes if any are given. The reservation
  // stays, so that a paused node cannot write later. `done` is always called.
  void resign(NodeSet configured, std::function<void()> done);
  // Redirects the quorum to `device`, which has a full copy with the log `log_id`. Nothing is written if a
  // view was won after `key`. One superblock write commits the move, and a view change then re-keys. `done`
  // is always called. After an error, the next view change finds the outcome.
  void hand_over(std::string device, uint64_t log_id, ReservationKey key,
                 std::function<void(const Status&)> done);
  // A regroup has begun. Reads the head at once.
  void on_regroup();
  void allow_idle_until(Instant until) { majority_.allow_idle_until(until); }
  // Makes the next arbitration of this owner write `set`. Any new view cancels the request.
  void change_set(disk::WitnessSet set) { wanted_set_ = std::move(set); }
  bool wants_new_set() const { return wanted_set_.has_value(); }
  // False while the quorum is one device in format 1.
  bool has_witnesses() const { return pool_.is_active(); }
  WitnessPool& witnesses() { return pool_; }
  const WitnessPool& witnesses() const { return pool_; }
  // Log I/O failed with an unknown outcome: the session must not be used for writing any more (Q3).
  void on_io_failed(const std::string& reason);

  void on_time(Instant now);
  Instant next_deadline() const;

  // True if the device answers and is this cluster's current quorum LUN, or if a majority of the witnesses
  // answers.
  bool reaches() const { return has_witnesses() ? pool_.reaches_majority() : reaches_; }
  // Why the device is not that LUN although it answers; empty otherwise.
  const std::string& mismatch() const { return has_witnesses() ? pool_.mismatch() : mismatch_; }
  // Creation time of the LUN as last read, or 0 if it does not belong to this cluster.
  uint64_t created_ms() const;
  bool holding() const { return holding_; }
  bool degraded() const { return holding_ && (has_witnesses() ? !majority_.has_votes() : degraded_); }
  // Q3: true only on the session that took the reservation. A lost arbitration may have opened another
  // session, or removed the key.
  bool may_write() const { return holding_ && !degraded() && (has_witnesses() || session_.keyed()); }
  // The LUN answers again after the session or the reservation was lost: a view change must re-key.
  bool wants_rekey() const {
    return holding_ && (has_witnesses() ? majority_.is_outbid() : rekey_reported_ && !arbitrating_);
  }
  std::string degraded_reason() const;
  // The last logged update according to the newest disk heartbeat, or 0 if unknown.
  uint64_t logged_mark() const { return logged_mark_; }
  // When the last successful disk heartbeat or read was issued. A proof is only as fresh as its request,
  // however late the answer arrives.
  Instant proven_at() const;
  const std::optional<HeadObservation>& observation() const {
    return has_witnesses() ? pool_.observation() : observation_;
  }
  ReservationKey key() const { return has_witnesses() ? key_of(epoch_, config_.self) : session_.key(); }
  const std::vector<ReservationKey>& registered() const { return session_.registered(); }
  Duration last_arbitration() const { return last_arbitration_; }
  void set_now(Instant now) {
    now_ = now;
    pool_.set_now(now);
  }

 private:
  class Round;
  Task<void> arbitration_job(ArbitrationRequest request);
  Task<LunResult> read_head(HeadView* head, std::optional<DiskHeartbeat>* disk_heartbeat);
  LunOp disk_heartbeat_write(Epoch epoch);
  Task<void> disk_heartbeat_job();
  Task<void> watch_job();
  Task<void> resign_job(NodeSet configured, std::function<void()> done);
  Task<void> hand_over_job(std::string device, uint64_t log_id, ReservationKey key,
                           std::function<void(const Status&)> done);
  void run_witnesses();
  void on_majority_result(const ArbitrationResult& result);
  bool follow(const HeadView& head);
  std::string find_mismatch(const HeadView& head, const std::optional<DiskHeartbeat>& disk_heartbeat,
                            LunVersion expected) const;
  void remember_head(const HeadView& head, const std::optional<DiskHeartbeat>& disk_heartbeat);
  void degrade(const std::string& reason);
  void ask_for_rekey();
  bool lists_us(const disk::Superblock& superblock) const;
  bool is_anothers(const HeadView& head) const;
  bool replaced_by(const HeadView& head);  // Also reports the replacement.
  Task<bool> proves_ownership();
  ReservationKey key_of(Epoch epoch, NodeId node) const {
    return ReservationKey::make(config_.tag, epoch.value, node);
  }

  Config config_;
  LunQueue& lane_;
  QuorumEvents& events_;
  QuorumSession session_;
  WitnessPool pool_;
  Majority majority_;
  std::optional<disk::WitnessSet> wanted_set_;
  Instant now_;
  bool started_ = false;
  bool arbitrating_ = false;
  bool holding_ = false;
  bool degraded_ = false;  // The owner cannot prove its reservation.
  bool rekey_reported_ = false;
  std::string degraded_reason_;
  bool reaches_ = false;
  std::string mismatch_;
  bool job_waiting_ = false;   // A heartbeat or watch job is queued.
  Epoch epoch_;                // of the held view
  uint64_t named_log_id_ = 0;  // The log id that the previous LUN redirected to, or 0.
  uint64_t disk_heartbeat_counter_ = 0;
  uint64_t logged_mark_ = 0;
  Instant next_disk_heartbeat_ = Instant::infinite();
  Instant next_watch_ = Instant::infinite();
  Instant proven_at_;
  Instant arbitrating_since_;  // When the owner first found another key, or never.
  std::optional<HeadObservation> observation_;
  disk::Superblock superblock_;  // as this node wrote it
  Duration last_arbitration_;
};

}  // namespace holdfast::core
