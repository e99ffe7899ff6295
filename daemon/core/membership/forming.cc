// Forms a cluster when no member answers (docs/internals/protocols/membership.md).
#include <algorithm>

#include "base/strings.h"
#include "build_config.h"
#include "core/membership/membership.h"
#include "model/lun/lineage.h"
#include "model/properties/bounds.h"

namespace holdfast::core {

// A peer's last heartbeat may be old, and it may have formed a cluster since. It is outside the superblock's
// view only if it had read that superblock, and its incarnation is not listed. If it forms later, the
// superblock changes and our arbitration fails.
bool Membership::is_outside(NodeId id, const PeerInfo& peer, const disk::Superblock& superblock) {
  if (peer.disk_epoch != superblock.epoch()) return false;
  if (peer.disk_ballot != superblock.ballot()) return false;
  return std::none_of(superblock.members().begin(), superblock.members().end(), [&](const auto& m) {
    return m.node() == id.value && m.incarnation() == peer.incarnation.value;
  });
}

uint64_t Membership::owners_lun_created_ms() const {
  if (view_.owner == self_) return quorum_.created_ms();
  const auto owner = peers_.find(view_.owner);
  return owner == peers_.end() ? 0 : owner->second.quorum_created_ms;
}

LunVersion Membership::expected_lun(Instant now) const {
  if (!view_.members.empty())
    return {std::max(known_created_ms_, owners_lun_created_ms()), view_.epoch.value};
  LunVersion newest{known_created_ms_, 0};
  for (const auto& [id, peer] : peers_)
    if (peer.quorum_created_ms != 0 && heard_recently(id, now))
      newest = std::max(newest, LunVersion{peer.quorum_created_ms, peer.reaches_lun ? peer.disk_epoch : 0});
  return newest;
}

// A view on the old LUN must give way, because nothing stops another view from forming on the new LUN.
bool Membership::quorum_was_rebuilt(Instant now) const {
  const uint64_t used = owners_lun_created_ms();
  if (used == 0) return false;
  return quorum_.created_ms() > used || std::any_of(peers_.begin(), peers_.end(), [&](const auto& peer) {
           return peer.second.quorum_created_ms > used && heard_recently(peer.first, now);
         });
}

NodeSet Membership::diverged() const {
  if (view_.owner == self_) return diverged_;
  const auto owner = peers_.find(view_.owner);
  return owner == peers_.end() ? NodeSet() : owner->second.diverged;
}

// Only the forming node can repair the LUN from its replica. A replica that is newer than the LUN therefore
// goes first, and then the lowest node id.
bool Membership::forms_first(NodeId id, const PeerInfo& peer) const {
  const disk::Superblock& superblock = quorum_.observation()->head.superblock;
  if (!peer.reaches_lun) return false;
  if (peer.phase == Phase::forming) return true;
  // An earlier release reports any device that answers as reachable.
  if (peer.quorum_created_ms == 0 && peer.disk_epoch != superblock.epoch()) return false;
  const auto lead = [&](const wire::ReplicaState& replica) {
    // Nodes may read different witnesses, but must agree on the order.
    const bool newer = superblock.has_witnesses() ||
                       (replica.sequence() > quorum_.logged_mark() && replica.epoch() >= superblock.epoch());
    return newer && !predates_rebuild(replica, superblock) ? replica.sequence() : 0;
  };
  return lead(peer.replica) == lead(replica_) ? id < self_ : lead(peer.replica) > lead(replica_);
}

std::string Membership::why_wait_for_peers(Instant now) const {
  std::string why;
  for (const auto& [id, peer] : peers_) {
    if (!heard_recently(id, now)) continue;
    if (peer.diverged.contains(self_))
      return "the replica of this node has updates that the cluster lacks, because the quorum LUN was rolled "
             "back. See " HOLDFAST_DOC_DIR "/troubleshooting/quorum-rolled-back.md";
    if (!why.empty()) continue;
    if (peer.phase == Phase::member || peer.phase == Phase::regroup)
      why = fmt::format("waiting for {} to let this node join", events_.node_name(id));
    else if (peer.phase == Phase::leaving && !peer.resources_ended && peer.quorum_created_ms != 0 &&
             peer.quorum_created_ms < quorum_.created_ms())
      why = fmt::format("waiting for {} to stop its resources", events_.node_name(id));
  }
  return why;
}

// A LUN that was rolled back looks like a clone of a LUN that the other nodes still use.
std::string Membership::why_lun_may_be_a_copy(Instant now) const {
  const disk::Superblock& superblock = quorum_.observation()->head.superblock;
  if (superblock.created_wall_ms() < expected_lun(now).created_ms) return "reading the quorum LUN";
  if (replica_.epoch() <= superblock.epoch() || predates_rebuild(replica_, superblock)) return {};
  NodeSet missing = events_.configured() - NodeSet::of(self_);
  for (const auto& [id, peer] : peers_)
    if (heard_recently(id, now) && peer.reaches_lun && is_outside(id, peer, superblock)) missing.remove(id);
  if (missing.empty()) return {};
  return fmt::format(
      "the quorum LUN is older than the replica of this node; waiting for {} to see the same LUN. "
      "See " HOLDFAST_DOC_DIR "/troubleshooting/quorum-rolled-back.md",
      events_.node_names(missing));
}

std::string Membership::why_not_form(Instant now, Instant* silent_since) const {
  if (!readiness_problem_.empty()) return readiness_problem_;
  const auto& seen = quorum_.observation();
  const bool ended = seen && seen->head.valid && seen->head.superblock.orderly_shutdown();
  if (now - started_at_ < (ended ? gathering_time(timing_) : forming_grace(timing_)))
    return "listening for a cluster to join";
  if (now < form_blocked_until_) return phase_reason_;
  if (std::string why = why_wait_for_peers(now); !why.empty()) return why;
  if (!quorum_.mismatch().empty())
    return fmt::format("{}. Check [quorum] in holdfast.toml, or see " HOLDFAST_DOC_DIR
                       "/troubleshooting/start-by-force.md",
                       quorum_.mismatch());
  if (quorum_.has_witnesses() && !quorum_.reaches()) {
    const auto& all = quorum_.witnesses().newest().witnesses().current();
    const auto lost =
        std::ranges::count_if(all, [&](const auto& member) { return quorum_.witnesses().is_lost(member); });
    return all.empty() || 2 * lost < all.size()
               ? "no member answers, and this node reaches no majority of the witnesses"
               : "no member answers, and no majority of the witnesses has its data. Stop holdfastd on all "
                 "nodes, "
                 "and run 'holdfast quorum rebuild'. See " HOLDFAST_DOC_DIR
                 "/troubleshooting/start-by-force.md";
  }
  if (!seen || !quorum_.reaches()) return "no member answers, and the quorum is not reachable";
  if (now - seen->read_at > head_fresh_max) return "no member answers; reading the quorum";
  if (!seen->head.valid) return "the quorum LUN holds no valid superblock";
  if (std::string why = why_lun_may_be_a_copy(now); !why.empty()) return why;
  const auto& superblock = seen->head.superblock;
  if (superblock.configured_nodes() != 0 && !NodeSet(superblock.configured_nodes()).contains(self_))
    return "this node was evicted from the cluster: run 'holdfast cluster destroy' here, then join again";

  // If all nodes are in contact and forming, no running cluster exists. The lowest id goes first.
  bool all_here = true;
  for (NodeId id : NodeSet(superblock.configured_nodes()) | events_.configured()) {
    if (id == self_) continue;
    auto it = peers_.find(id);
    bool here = it != peers_.end() && heard_recently(id, now) &&
                (it->second.phase == Phase::joining || it->second.phase == Phase::forming);
    if (!here || !is_outside(id, it->second, superblock)) all_here = false;
    // An evicted node never forms, although it may not know of its eviction.
    const bool evicted =
        superblock.configured_nodes() != 0 && !NodeSet(superblock.configured_nodes()).contains(id);
    if (here && !evicted && forms_first(id, it->second))
      return fmt::format("{} forms the cluster", events_.node_name(id));
  }
  if (const auto unread = quorum_.witnesses().unread_devices();
      !unread.empty() && now - reached_since_ < all_witnesses_wait)  // W16
    return fmt::format("waiting briefly for these witnesses, which may have newer updates: {}", join(unread));
  if (superblock.orderly_shutdown() || all_here) return {};
  // The quorum owner may be alive but unreachable, so its key and disk heartbeat must stay unchanged long
  // enough.
  Duration still = now - seen->changed_at;
  Duration wanted = forming_wait(timing_);
  if (still >= wanted) {
    *silent_since = seen->changed_at;
    return {};
  }
  if (!written_since_.is_never() && seen->changed_at - written_since_ > head_fresh_max)
    return fmt::format(
        "{} is alive and writes to the quorum, but this node does not hear it. Check the network, its MTU "
        "and the firewall",
        events_.node_name(NodeId{superblock.holder()}));
  return fmt::format(
      "the cluster did not shut down cleanly. Waiting {} s more for signs of another running node, unless "
      "all nodes appear first",
      (wanted - still).ms() / 1000 + 1);
}

void Membership::tick_joining(Instant now) {
  if (phase_ == Phase::forming || regroup_) return;
  formed_over_ = {};
  if (const auto& seen = quorum_.observation(); !seen || now - seen->changed_at > head_fresh_max)
    written_since_ = {};
  else if (written_since_.is_never())
    written_since_ = seen->changed_at;
  if (const auto& seen = quorum_.observation(); !seen || now - seen->read_at > all_witnesses_wait)
    reached_since_ = {};
  else if (reached_since_.is_never())
    reached_since_ = now;
  std::string why = why_not_form(now, &formed_over_);
  if (!why.empty()) {
    phase_reason_ = why;
    return;
  }
  const auto& superblock = quorum_.observation()->head.superblock;
  phase_ = Phase::forming;
  phase_reason_ = "forming the cluster";
  follows_crash_ = !superblock.orderly_shutdown();
  ArbitrationRequest request;
  const Predecessor last{Epoch{superblock.epoch()}, NodeId{superblock.holder()}};
  // The same key still blocks the LUN after a full wait, without a matching superblock. Its node died after
  // its preempt, or is so slow that it now loses. The key is chosen before the arbitration, so only one
  // contender can replace it.
  if (found_over_ == last) request.abandoned = found_holder_;
  found_over_ = last;
  View view;
  view.epoch = Epoch{
      std::max({superblock.epoch(), highest_promise_, request.abandoned.counter(), replica_.epoch()}) + 1};
  view.owner = self_;
  view.members[self_] = incarnation_;
  request.view = view.to_message();
  request.predecessors.push_back(last);
  if (!superblock.orderly_shutdown()) request.still_since = quorum_.observation()->changed_at;
  request.configured = NodeSet(superblock.configured_nodes()) | NodeSet::of(self_);
  request.time_limit = forming_timeout;
  highest_promise_ = view.epoch.value;
  // After a rollback of the majority, a silent witness has higher ballots. They must not outrank this view.
  if (!quorum_.witnesses().unread_devices().empty()) quorum_.witnesses().skip_ballots(events_.wall_ms());
  events_.trace("Forming the cluster in " + view.text());
  quorum_.arbitrate(std::move(request));
}

void Membership::pass_epoch(uint64_t epoch, Instant now) {
  if (!is_owner()) return;
  highest_promise_ = std::max(highest_promise_, epoch);
  enter_regroup(RegroupCause::quorum_rekey, fmt::format("the log of a witness has epoch {}", epoch), now);
}

}  // namespace holdfast::core
