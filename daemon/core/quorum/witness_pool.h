// Finds the witnesses, and combines their superblocks. See docs/internals/protocols/witnesses.md.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/quorum/claim.h"
#include "core/quorum/witness.h"
#include "model/lun/witness_set.h"

namespace holdfast::core {

class WitnessPool {
 public:
  struct Locations {
    std::string device;               // of the first queue
    std::vector<std::string> others;  // from holdfast.toml
    std::function<void(LunOp)> issue;
  };
  WitnessPool(std::string cluster_id, LunQueue& first, Locations locations);

  // The pool is idle until the node has evidence of a witness set.
  void activate();
  bool is_active() const { return !slots_.empty(); }
  // Also reads these devices, which the database names.
  void look_at(std::vector<std::string> devices);
  // Candidates get the votes and the log of the quorum owner, but do not count.
  void set_candidates(std::vector<disk::Witness> candidates);
  // A superblock with an earlier creation time dates from before a rebuild.
  void expect_created(uint64_t created_ms);
  void set_now(Instant now);
  Instant now() const { return first_.now(); }
  // Returns the queue that waits for the result, or null.
  LunQueue* queue_of(const LunResult& result);

  void on_read(Witness& witness, HeadView head, const std::optional<DiskHeartbeat>& disk_heartbeat);
  void on_written(const Witness& witness, const WitnessAge& age);
  // The witness has updates that the cluster lacks, and stops counting (W18).
  void on_diverged(const Witness& witness);
  // Makes `vote` the newest superblock if it is newer.
  void learn(const disk::Superblock& vote);
  // Returns a ballot above all that this node has seen or used.
  uint64_t next_ballot() { return ++highest_promise_; }
  void skip_ballots(uint64_t last) { highest_promise_ = std::max(highest_promise_, last); }
  uint64_t highest_promise() const { return highest_promise_; }

  // References stay valid, but a slot can get another device.
  std::deque<Witness>& slots() { return slots_; }
  const std::deque<Witness>& slots() const { return slots_; }
  // Returns null unless the witness was found and is not lost.
  const Witness* find(uint64_t id) const;
  template <typename Predicate>
  bool majority_of(const disk::WitnessSet& set, const Predicate& counts) const {
    return has_majority(set, [&](const disk::Witness& member) {
      const Witness* witness = find(member.id());
      return witness != nullptr && counts(*witness);
    });
  }
  template <typename Predicate>
  bool majority(const Predicate& counts) const {
    return majority_of(newest().witnesses(), counts);
  }
  // Returns the newest time that a majority has reached.
  Instant majority_time(Instant Witness::*time) const;
  bool reaches_majority() const;

  // The newest superblock, the last read of a majority, and the last change of any witness.
  const std::optional<HeadObservation>& observation() const { return observation_; }
  // Empty before the first read.
  const disk::Superblock& newest() const;
  // Returns the device of a member or a candidate that is not lost.
  std::optional<std::string> device_of(uint64_t id) const;
  uint64_t smallest_bytes() const;
  bool has_gone_back(uint64_t id) const { return gone_back_.contains(id); }
  bool has_diverged(const disk::Witness& member) const {
    return member.diverged() || diverged_.contains(member.id());
  }
  // Returns the mark in the last disk heartbeat that this node has read or written there.
  uint64_t stored_mark(const Witness& witness) const;
  // Returns the devices of the members that may still count, but have never answered this node.
  std::vector<std::string> unread_devices() const;
  bool is_lost(const disk::Witness& member) const;
  bool is_missing(const disk::Witness& member) const;
  // These return an empty string if there is no problem.
  std::string problem_of(const disk::Witness& member) const;
  std::string problems() const;
  const std::string& mismatch() const { return mismatch_; }

  // Each returns a value once: the devices that the node must store, and the device of a rebuilt quorum.
  std::optional<std::vector<std::string>> take_devices() { return std::exchange(unsaved_, {}); }
  std::optional<std::string> take_rebuilt_device() { return std::exchange(rebuilt_device_, {}); }

 private:
  struct History {
    WitnessAge seen;
    WitnessAge durable;  // the witness has acknowledged this state
  };
  std::string local_name(const disk::Witness& member) const;
  const Witness* slot_of(const disk::Witness& member) const;
  void follow_history(const Witness& witness, const WitnessAge& age);
  void assign_slots();
  void assign(Witness& slot, const std::string& device);

  const std::string cluster_id_;
  LunQueue& first_;
  Locations locations_;
  std::deque<LunQueue> queues_;  // of the slots after the first
  std::deque<Witness> slots_;
  std::vector<std::string> saved_, named_;  // by holdfast.toml, and by the database
  std::optional<std::vector<std::string>> unsaved_;
  bool has_own_name_ = true;  // the configured device may be the witness with first_witness_id
  std::vector<disk::Witness> candidates_;
  std::optional<HeadObservation> observation_;
  std::map<uint64_t, History> histories_;  // by id
  std::set<uint64_t> gone_back_, diverged_;
  uint64_t highest_promise_ = 0, expected_created_ms_ = 0;
  std::string mismatch_;
  std::optional<std::string> rebuilt_device_;
  bool is_rebuilt_ = false;
};

}  // namespace holdfast::core
