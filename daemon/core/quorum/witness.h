// One device that may be a witness: its session, and what this node knows about it.
#pragma once

#include <algorithm>
#include <string>

#include "core/quorum/session.h"

namespace holdfast::core {

// The last step of the arbitration that a witness has completed.
enum class Progress : uint8_t { none, read, taken, promised, voted };

// The position of a witness in its history. It decreases only if the witness loses data.
struct WitnessAge {
  uint64_t ballot = 0;
  std::optional<DiskHeartbeat> disk_heartbeat;
  bool operator==(const WitnessAge&) const = default;
};

struct Witness {
  explicit Witness(LunQueue& own_queue) : queue(own_queue), session(own_queue) {}

  bool is_writable() const { return progress == Progress::voted && session.keyed(); }
  // Stops all writes until the witness has been taken again.
  void on_failure(std::string why) {
    const bool repeats = !failed_at.is_never() && queue.now() - failed_at < pause_max * 3;
    pause = repeats ? std::min(pause * 4, pause_max) : arbitration_pause_quick;
    failed_at = queue.now();
    progress = Progress::none;
    is_fenced = false;
    answers = answers && queue.open;
    problem = std::move(why);
  }

  static constexpr Duration pause_max = Duration::seconds(2);

  LunQueue& queue;
  QuorumSession session;

  // WitnessPool sets these fields.
  std::string device;  // empty if the slot is free
  uint64_t id = 0;     // as last read; 0 if the device is not a witness of this cluster
  bool answers = false;
  bool is_used = false;  // `id` belongs to the set or to a candidate, and is not lost
  HeadView head;
  Instant read_at;
  std::string problem;

  // MajorityLog sets this field while a reverted majority catches up from this witness.
  bool is_ahead_of_majority = false;

  // Majority sets these fields.
  Progress progress = Progress::none;
  bool is_busy = false;    // a job is queued or running
  bool is_due = false;     // for a disk heartbeat or a read
  bool is_fenced = false;  // this session has ended all other writes, and no command has failed since
  bool is_swept = false;
  uint64_t votes = 0;   // counts the votes of this node; other nodes may have written in between
  uint64_t logged = 0;  // for the disk heartbeat: the log of this witness reaches this update
  uint64_t marked = 0;  // `logged` in the last disk heartbeat
  Instant proven_at, failed_at;
  Instant yields_until;             // disk heartbeats wait for other writes until then
  Duration pause;                   // before the next attempt
  ReservationKey rival, preempted;  // the key that this node waits for, and the last that it has replaced
  Instant rival_since;
};

}  // namespace holdfast::core
