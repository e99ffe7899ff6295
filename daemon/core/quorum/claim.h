// The input and the result of an arbitration, and the rules that decide which superblock it may replace.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/time/time.h"
#include "model/lun/layout.h"
#include "proto/wire.pb.h"

namespace holdfast::core {

// A (epoch, holder) that the nominated set agreed to replace.
struct Predecessor {
  Epoch epoch;
  NodeId holder;
  bool operator==(const Predecessor&) const = default;
};

struct ArbitrationRequest {
  wire::View view;                        // the new view; owner = this node
  std::vector<Predecessor> predecessors;  // newest last; the first is the view that the regroup started from
  // An optional key from an earlier attempt (`ArbitrationResult::holder`), whose node preempted but never
  // wrote its superblock. It may be replaced while the superblock names a predecessor.
  ReservationKey abandoned;
  // When forming over a view that may be alive: the head of the LUN has been unchanged since this time. If it
  // changes before the reservation is ours, the arbitration is lost. Never disables this check.
  Instant still_since;
  NodeSet configured;          // for the superblock
  Duration arbitration_delay;  // Applies while the owner's disk heartbeat is fresh.
  Duration time_limit;         // After this time, the LUN counts as unreachable.
  Duration yield_max;          // How long the disk heartbeats on witnesses may wait for the recovery.
  bool orderly_shutdown = false;
};

struct ArbitrationResult {
  enum class Outcome : uint8_t { won, lost, unreachable };
  Outcome outcome = Outcome::unreachable;
  Epoch epoch;
  std::string reason;
  ReservationKey
      holder;  // After a loss: an unnominated key of this cluster, found with a predecessor's superblock.
  Duration contest;  // From the first command to the result, without the delay.
  int retries = 0;
  std::string retry_reason;  // The error before the last retry.
};

// The head of the LUN, as a non-owner sees it.
struct HeadObservation {
  HeadView head;
  std::optional<DiskHeartbeat> disk_heartbeat;
  Instant read_at;     // when this was read
  Instant changed_at;  // When the disk heartbeat or the superblock last changed.
};

// Compares the incarnation, because a write of an earlier incarnation may land late under the same key.
bool lists_member(const disk::Superblock& superblock, NodeId node, Incarnation incarnation);

// The claim of this node to the quorum. The request must outlive the claim.
class Claim {
 public:
  Claim(const ArbitrationRequest& request, NodeId self, Incarnation incarnation)
      : request_(request), self_(self), incarnation_(incarnation) {}

  bool is_ours(const disk::Superblock& superblock) const;
  bool is_predecessor(const disk::Superblock& superblock) const;
  bool entitles_us(const disk::Superblock& superblock) const;
  // The caller checks the tag of the key.
  bool is_nominated(ReservationKey key) const;
  // Returns a reason if another view has won or is still alive, and otherwise an empty string.
  std::string why_lost(const HeadObservation& seen) const;
  // Returns the superblock that follows `last`.
  disk::Superblock succeed(disk::Superblock last) const;

 private:
  const ArbitrationRequest& request_;
  const NodeId self_;
  const Incarnation incarnation_;
};

}  // namespace holdfast::core
