#include "core/quorum/claim.h"

#include <algorithm>

namespace holdfast::core {

bool lists_member(const disk::Superblock& superblock, NodeId node, Incarnation incarnation) {
  return std::any_of(superblock.members().begin(), superblock.members().end(), [&](const auto& member) {
    return member.node() == node.value && member.incarnation() == incarnation.value;
  });
}

bool Claim::is_ours(const disk::Superblock& superblock) const {
  return superblock.epoch() == request_.view.epoch() && superblock.holder() == self_.value &&
         lists_member(superblock, self_, incarnation_);
}

bool Claim::is_predecessor(const disk::Superblock& superblock) const {
  const Predecessor named{Epoch{superblock.epoch()}, NodeId{superblock.holder()}};
  return std::ranges::count(request_.predecessors, named) != 0;
}

bool Claim::entitles_us(const disk::Superblock& superblock) const {
  return is_ours(superblock) || is_predecessor(superblock);
}

bool Claim::is_nominated(ReservationKey key) const {
  return std::ranges::count(request_.predecessors, Predecessor{Epoch{key.counter()}, key.node()}) != 0;
}

std::string Claim::why_lost(const HeadObservation& seen) const {
  const disk::Superblock& superblock = seen.head.superblock;
  const uint64_t base = request_.predecessors.front().epoch.value,
                 newest = request_.predecessors.back().epoch.value;
  const auto owned = [&] {
    return fmt::format("node {} owns the quorum{} (epoch {})", superblock.holder(),
                       superblock.has_witnesses() ? "" : " LUN", superblock.epoch());
  };
  // Among witnesses, a winner can have a lower epoch than a loser (W3).
  if (!entitles_us(superblock) && (superblock.has_witnesses() || superblock.epoch() >= newest))
    return owned();

  // A nominated key may have won with other members, in a partition that never heard of the nomination.
  const bool removed = superblock.epoch() > base && !lists_member(superblock, self_, incarnation_);
  if (removed) return fmt::format("{}, and continues without this node", owned());

  // A winner writes a disk heartbeat before it knows that it has won. So a new disk heartbeat reveals a
  // holder that was paused during its arbitration, and runs again.
  const bool alive = !request_.still_since.is_never() && seen.changed_at != request_.still_since;
  if (alive && !is_ours(superblock))
    return fmt::format("the quorum owner is alive and still writes its disk heartbeat (epoch {})", newest);
  return {};
}

// A win on a copy turns it into the real quorum LUN.
disk::Superblock Claim::succeed(disk::Superblock last) const {
  last.clear_copy_of();
  last.set_epoch(request_.view.epoch());
  last.set_holder(static_cast<uint32_t>(self_.value));
  *last.mutable_members() = request_.view.members();
  if (!request_.configured.empty()) last.set_configured_nodes(request_.configured.bits());
  last.set_orderly_shutdown(request_.orderly_shutdown);
  return last;
}

}  // namespace holdfast::core
