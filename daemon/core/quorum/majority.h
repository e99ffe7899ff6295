// Wins and keeps a majority of the witnesses. The rules W1 to W15 are in
// docs/internals/protocols/witnesses.md.
//
// Each witness works towards a common goal at its own pace, and starts over after a failure. The goal
// advances when a majority has reached it. The goal of a quorum owner stays at its vote, so the same steps
// bring a returning witness back.
#pragma once

#include <functional>
#include <optional>

#include "core/quorum/witness_pool.h"

namespace holdfast::core {

// Earlier releases take an owner without disk heartbeats for dead, and skip the arbitration delay.
inline constexpr uint64_t level_of_idle_witnesses = 6;

class Majority {
 public:
  struct SetChange {
    uint64_t over_ballot = 0;  // the change applies only to this superblock (W14)
    disk::WitnessSet set;
  };
  using OnResult = std::function<void(const ArbitrationResult&)>;
  Majority(WitnessPool& pool, uint16_t tag, NodeId self, Incarnation incarnation, OnResult on_result)
      : pool_(pool), tag_(tag), self_(self), incarnation_(incarnation), on_result_(std::move(on_result)) {}

  // on_time() reports the result, unless observe() is called first. Does nothing while an arbitration runs.
  void arbitrate(ArbitrationRequest request, std::optional<SetChange> change, Instant now);
  // Stops all writes.
  void observe();
  // Marks an orderly shutdown on a majority, and then observes. `done` is always called.
  void resign(NodeSet configured, std::function<void()> done, Instant now);
  void on_regroup();
  // Until this time, the ownership needs no proof, and idle witnesses get fewer disk heartbeats.
  void allow_idle_until(Instant until) { idle_until_ = until; }
  // Call this after every event.
  void on_time(Instant now);
  Instant next_deadline() const;

  // True if this node can write to a majority.
  bool has_votes() const;
  // True if the quorum owner needs a higher ballot for one of the witnesses.
  bool is_outbid() const { return is_owner() && pool_.highest_promise() > ballot_; }
  Instant proven_at() const { return proven_at_; }

 private:
  struct Arbitration {
    ArbitrationRequest request;
    std::optional<SetChange> change;
    Instant begins_at, gives_up_at;
    bool has_begun = false;
    disk::WitnessSet replaced = {};  // the set that the vote replaces
    Instant drops_change_at = Instant::infinite();
    int retries = 0;
  };

  // majority.cc
  bool is_owner() const { return goal_ == Progress::voted && !arbitration_; }
  Claim claim() const { return {arbitration_->request, self_, incarnation_}; }
  const disk::WitnessSet& wanted_set() const;
  bool has_majorities(Progress progress) const;
  void drop_stalled_change();
  void start_over();
  void advance();
  void finish(ArbitrationResult::Outcome outcome, std::string reason);
  Progress goal_of(const Witness& witness) const;
  bool is_idle(const Witness& witness) const;
  Instant next_job_at(const Witness& witness) const;
  void tick();
  void start_jobs();

  // majority_steps.cc
  Task<void> job(Witness* witness);
  Task<bool> read(Witness& witness);
  Task<bool> take(Witness& witness);
  bool may_preempt(Witness& witness, ReservationKey holder);
  Task<bool> promise(Witness& witness);
  Task<bool> vote(Witness& witness);
  Task<bool> keep(Witness& witness);
  disk::Superblock vote_for(const Witness& witness) const;
  Task<bool> write_disk_heartbeat(Witness& witness, std::string preceding = {});

  WitnessPool& pool_;
  const uint16_t tag_;
  const NodeId self_;
  const Incarnation incarnation_;
  const OnResult on_result_;
  Instant now_, next_tick_, proven_at_, idle_until_;
  std::optional<Arbitration> arbitration_;
  Progress goal_ = Progress::read;
  uint64_t attempt_ = 0;  // changes when the running steps no longer count
  ReservationKey key_;
  uint64_t ballot_ = 0;
  bool is_ballot_used_ = false;  // a witness already had the promise (W1)
  disk::Superblock vote_;
  uint64_t disk_heartbeats_ = 0;
  int preempted_rivals_ = 0;
  bool is_in_regroup_ = false;
  bool are_all_idle_ = false;
  std::function<void()> on_resigned_;
  Instant resigns_until_;
};

}  // namespace holdfast::core
