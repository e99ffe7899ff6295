// The stages of a regroup (docs/internals/protocols/membership.md): Activate (rows settle), Closing (the
// matrix is complete), Pruning (largest connected set), nomination and arbitration, and the installation of
// the view that won.
#include <algorithm>
#include <utility>

#include "core/membership/clique.h"
#include "core/membership/membership.h"
#include "model/properties/bounds.h"

namespace holdfast::core {

void Membership::init_regroup(uint64_t base, RegroupCause cause, Instant now) {
  regroup_ = Regroup{};
  regroup_->base = base;
  regroup_->begun = now;
  regroup_->cause = cause;
  Row& own = own_row();
  own.incarnation = incarnation_;
  own.version = 1;
  own.heard = NodeSet::of(self_);
  own.reaches_lun = quorum_.reaches();
}

void Membership::enter_regroup(RegroupCause cause, const std::string& detail, Instant now,
                               const std::function<void(Regroup&)>& prepare) {
  init_regroup(view_.epoch.value, cause, now);
  phase_ = Phase::regroup;
  phase_reason_ = std::string(to_string(cause)) + ": " + detail;
  last_cause_ = cause;
  quorum_.on_regroup();
  events_.on_regroup_begun(cause, detail);
  for (const auto& [id, peer] : peers_)
    if (view_.contains(id, peer.incarnation) && peer.going) regroup_->given_up.add(id);
  if (prepare) prepare(*regroup_);
  next_heartbeat_ = now + regroup_tick;
  settle(now);
  broadcast(now);
  tick_regroup(now);  // a node that is alone decides at once
}

void Membership::enter_as_guest(const wire::Heartbeat& hb, Instant now) {
  init_regroup(hb.regroup_base(), RegroupCause::join, now);
  regroup_->guest = true;
  // Earlier promises of this incarnation, such as from an attempt to form, still bind it. No key belongs to
  // this promise.
  if (highest_promise_ > regroup_->base) own_row().promises.push_back({Epoch{highest_promise_}, NodeId{}});
  next_heartbeat_ = now;
}

NodeSet Membership::participants() const {
  NodeSet all;
  if (!regroup_->guest) all = view_.set();
  for (const auto& [id, row] : regroup_->rows) all.add(id);
  for (const auto& [id, incarnation] : regroup_->joiners) all.add(id);
  return all;
}

NodeSet Membership::reaching() const {
  NodeSet out;
  for (const auto& [id, row] : regroup_->rows)
    if (row.reaches_lun) out.add(id);
  return out;
}

void Membership::heartbeat_in_regroup(NodeId from, const wire::Heartbeat& hb, Instant now) {
  if (hb.phase() != wire::Heartbeat::REGROUP || hb.regroup_base() != regroup_->base) return;
  const PeerInfo& peer = peers_[from];
  const bool member = !regroup_->guest && view_.contains(from, peer.incarnation);
  auto joiner = regroup_->joiners.find(from);
  if (!member && !regroup_->guest &&
      (joiner == regroup_->joiners.end() || joiner->second != peer.incarnation))
    return;
  if (peer.going || regroup_->accused.contains(from)) return;

  Row& own = own_row();
  regroup_->given_up.remove(from);
  regroup_->heard_at[from] = now;
  if (!own.heard.contains(from)) {
    own.heard.add(from);
    ++own.version;
  }
  for (const auto& m : hb.rows()) {
    NodeId id{m.node()};
    if (id == self_ || id.is_none() || id.value > nodes_max) continue;
    if (!regroup_->guest && !view_.contains(id, Incarnation{m.incarnation()}) && !regroup_->joiners.count(id))
      continue;
    Row& row = regroup_->rows[id];
    if (row.incarnation.value == m.incarnation() && row.version >= m.version()) continue;
    row.incarnation = Incarnation{m.incarnation()};
    row.version = m.version();
    row.heard = NodeSet(m.heard());
    row.settled = m.settled();
    row.reaches_lun = m.reaches_lun();
    row.promises.clear();
    for (const auto& p : m.promises()) row.promises.push_back({Epoch{p.epoch()}, NodeId{p.owner()}});
  }
  if (from == view_.owner && !regroup_->guest)
    for (const auto& j : hb.join()) regroup_->joiners[NodeId{j.node()}] = Incarnation{j.incarnation()};
  if (hb.lost() != 0 && hb.lost() == regroup_->accepted) {
    must_leave(fmt::format("another part of the cluster won the quorum (epoch {})", hb.lost()), now);
    return;
  }
  if (hb.has_nomination() &&
      (!regroup_->nomination || hb.nomination().view().epoch() > regroup_->nomination->view().epoch()))
    regroup_->nomination = hb.nomination();
  tick_regroup(now);
}

void Membership::settle(Instant now) {
  Row& own = own_row();
  bool waiting = false;
  NodeSet heard = own.heard;
  for (NodeId id : participants()) {
    if (id == self_) continue;
    const bool joiner = regroup_->joiners.count(id) != 0;
    bool silent = !heard_recently(id, now);
    auto peer = peers_.find(id);
    if (!regroup_->guest && !joiner && peer != peers_.end() && !view_.contains(id, peer->second.incarnation))
      silent = true;
    // A node that leaves or has restarted still sends heartbeats, but will never settle its row. A guest
    // knows the incarnations only from the rows.
    if (const auto row = regroup_->rows.find(id); peer != peers_.end())
      silent = silent || peer->second.going ||
               (row != regroup_->rows.end() && row->second.incarnation != peer->second.incarnation);
    if (joiner && !heard.contains(id) && now - regroup_->begun > joiner_timeout) silent = true;
    if (silent || regroup_->given_up.contains(id)) {
      heard.remove(id);
      regroup_->given_up.add(id);
    } else if (!heard.contains(id)) {
      waiting = true;
    }
  }
  const bool reaches = quorum_.reaches();
  if (!(heard == own.heard) || own.settled != !waiting || own.reaches_lun != reaches) {
    own.heard = heard;
    own.settled = !waiting;
    own.reaches_lun = reaches;
    ++own.version;
  }
}

void Membership::tick_regroup(Instant now) {
  if (!regroup_) return;
  if (now - regroup_->begun > regroup_give_up(timing_)) {
    if (regroup_->guest)
      regroup_.reset();
    else
      must_leave(fmt::format("the nodes did not agree on the membership within {} ms ({})",
                             regroup_give_up(timing_).ms(), phase_reason_),
                 now);
    return;
  }
  settle(now);
  if (regroup_->guest) {
    bool anybody = false;
    for (const auto& [id, at] :
         regroup_->heard_at)  // Only members count, because other guests may be waiting too.
      anybody = anybody || (now - at < timing_.heartbeat_timeout && peers_[id].epoch == regroup_->base);
    if (!anybody && now - regroup_->begun > timing_.heartbeat_timeout) {
      regroup_.reset();  // the members dropped us, or died
      return;
    }
  } else {
    close_and_nominate(now);
    if (!regroup_) return;
  }
  if (regroup_->nomination) accept(*regroup_->nomination, now);
  if (regroup_) arbitrate_if_all_accepted(now);
  if (regroup_) note_news(now);
}

void Membership::note_news(Instant now) {
  uint64_t news = regroup_->nomination ? regroup_->nomination->view().epoch() : 0;
  for (const auto& [id, row] : regroup_->rows) news += row.version;
  if (std::exchange(regroup_->news, news) == news) return;
  regroup_->news_at = now;
  next_heartbeat_ = std::min(next_heartbeat_, now + regroup_pace(now));
}

Duration Membership::regroup_pace(Instant now) const {
  // Each node sends every row to every node, so the cost of a tick is quadratic.
  constexpr int nodes_a_tick = 4;
  Duration pace = regroup_tick * (participants().size() / nodes_a_tick);
  const bool decided = regroup_->nomination && regroup_->accepted == regroup_->nomination->view().epoch();
  if (decided && now - regroup_->news_at >= regroup_slow_tick) pace = regroup_slow_tick;
  return std::max(regroup_tick, std::min(pace, timing_.heartbeat_interval));
}

// A joining node that does not accept in time is left out, so that it cannot delay the members.
void Membership::note_reluctant(Instant now) {
  if (!regroup_->nomination || now - regroup_->nominated_at <= joiner_timeout) return;
  const auto& view = regroup_->nomination->view();
  if (regroup_->nomination->coordinator() != self_.value) return;
  for (const auto& m : view.members()) {
    const NodeId id{m.node()};
    if (regroup_->joiners.count(id) && peers_[id].accepted != view.epoch()) regroup_->reluctant.add(id);
  }
}

void Membership::close_and_nominate(Instant now) {
  Row& own = own_row();
  if (!own.settled) return;
  // Closing: all transitively reachable nodes must have settled, so that they use the same matrix.
  NodeSet closure = NodeSet::of(self_), todo = closure;
  while (!todo.empty()) {
    NodeId id = todo.lowest();
    todo.remove(id);
    auto row = regroup_->rows.find(id);
    if (row == regroup_->rows.end() || !row->second.settled) return;
    NodeSet fresh = (row->second.heard & participants()) - closure;
    closure = closure | fresh;
    todo = todo | fresh;
  }
  Links links{};
  for (NodeId id : closure) links[id.value - 1] = regroup_->rows[id].heard;
  NodeSet members;
  for (NodeId id : closure)
    if (!regroup_->joiners.count(id)) members.add(id);
  // Pruning: a joining node never displaces a member, and is added only if all remaining nodes hear it.
  NodeSet stay = largest_connected_set(members, links, reaching(), view_.owner);
  // Witnesses share the cluster networks, so one fault can cut the largest set off from their majority.
  if (quorum_.has_witnesses() && (stay & reaching()).empty() && !(members & reaching()).empty())
    stay = largest_reaching_set(members, links, reaching(), view_.owner);
  NodeSet set = stay;
  note_reluctant(now);
  for (NodeId id : closure - members - regroup_->reluctant) {
    bool full = links[id.value - 1].contains_all(set);
    for (NodeId other : set) full = full && links[other.value - 1].contains(id);
    if (full) set.add(id);
  }
  if (!set.contains(self_)) {
    if (!regroup_->pruned) {
      regroup_->pruned = true;
      events_.trace(
          fmt::format("Leaving the cluster, because this node cannot reach all of the remaining nodes {}. "
                      "Check its networks with: holdfast network list",
                      holdfast::to_string(set)));
    }
    if (leave_at_.is_never()) {
      leave_at_ = now + pruned_max(timing_);
      leave_reason_ =
          fmt::format("this node was pruned, because it cannot hear every member. Nodes {} continue",
                      holdfast::to_string(set));
    }
    return;
  }
  regroup_->pruned = false;
  leave_at_ = {};
  if (stay.lowest() != self_) return;

  // The coordinator nominates unless the current nomination is equivalent. A new nomination cancels the
  // running arbitration, so it needs a better nominee.
  const NodeSet fit = reaching() & stay;
  uint64_t promised = std::max(highest_promise_, view_.epoch.value);
  for (NodeId id : set) promised = std::max(promised, regroup_->rows[id].promised());
  if (regroup_->nomination) {
    const auto& current = regroup_->nomination->view();
    NodeSet named;
    bool same = regroup_->nomination->coordinator() == self_.value;
    for (const auto& m : current.members()) {
      named.add(NodeId{m.node()});
      same = same && regroup_->rows[NodeId{m.node()}].incarnation.value == m.incarnation();
    }
    const bool nominee_useless = !fit.contains(NodeId{current.owner()}) && !fit.empty() &&
                                 now - regroup_->nominated_at > nominee_timeout;
    if (same && named == set && current.epoch() >= promised && !nominee_useless) return;
  }
  wire::Nomination n;
  View view;
  view.epoch = Epoch{promised + 1};
  if (fit.contains(regroup_->wanted_owner))
    view.owner = regroup_->wanted_owner;
  else if (stay.contains(view_.owner) && (fit.contains(view_.owner) || fit.empty()))
    view.owner = view_.owner;
  else
    view.owner = fit.empty() ? stay.lowest() : fit.lowest();
  for (NodeId id : set) view.members[id] = regroup_->rows[id].incarnation;
  *n.mutable_view() = view.to_message();
  n.set_coordinator(static_cast<uint32_t>(self_.value));
  n.set_base_epoch(regroup_->base);
  std::map<uint64_t, NodeId> predecessors{{view_.epoch.value, view_.owner}};
  for (NodeId id : set)
    for (const auto& p : regroup_->rows[id].promises)
      if (!p.holder.is_none()) predecessors[p.epoch.value] = p.holder;
  for (const auto& [epoch, holder] : predecessors) {
    auto* p = n.add_predecessors();
    p->set_epoch(epoch);
    p->set_owner(static_cast<uint32_t>(holder.value));
  }
  events_.trace(
      fmt::format("Nominating {} as the quorum owner of {}", events_.node_name(view.owner), view.text()));
  regroup_->nomination = n;
  regroup_->nominated_at = now;
  broadcast(now);
}

void Membership::accept(const wire::Nomination& n, Instant now) {
  View view = View::from(n.view());
  const bool promised = view.epoch.value <= highest_promise_;
  if (n.base_epoch() != regroup_->base || promised || !view.contains(self_, incarnation_)) return;
  const Row& own = own_row();
  if (!own.settled || !own.heard.contains_all(view.set())) return;
  highest_promise_ = view.epoch.value;  // MEM2
  regroup_->accepted = view.epoch.value;
  Row& row = own_row();
  row.promises.push_back({view.epoch, view.owner});
  ++row.version;
  broadcast(now);
}

// Returns the members outside `set` that may still compete for the quorum.
NodeSet Membership::rivals_of(NodeSet set) const {
  NodeSet rivals = view_.set() - set;
  for (const auto& [id, peer] : peers_)
    if (peer.going || !view_.contains(id, peer.incarnation)) rivals.remove(id);
  const auto& seen = quorum_.observation();
  // Idle witnesses show a living owner only after that owner has missed a member.
  const auto owner = peers_.find(view_.owner);
  const bool is_read_too_early =
      seen && quorum_.has_witnesses() && owner != peers_.end() &&
      seen->read_at < owner->second.last_heard + contact_age_max(timing_) + timing_.heartbeat_interval;
  const bool is_stale = !seen || seen->read_at - seen->changed_at > disk_heartbeat_stale_after;
  if (is_stale && !is_read_too_early) rivals.remove(view_.owner);
  return rivals;
}

// Lets the better partition arbitrate first. No partition abstains, and safety does not depend on the delay.
Duration Membership::arbitration_delay(NodeSet set) const {
  const int before = static_cast<int>(view_.members.size());
  const bool is_majority = 2 * (set & view_.set()).size() > before;
  const NodeSet rivals = rivals_of(set);
  Duration delay = arbitration_delay_step * (2 * set.size() < before ? 2 : 0);
  if (is_majority) return delay;
  if (events_.may_be_worse_than(rivals)) delay = poor_connectivity_delay(timing_);
  return rivals.contains(view_.owner) ? delay + arbitration_delay_step : delay;
}

void Membership::arbitrate_if_all_accepted(Instant now) {
  if (!regroup_->nomination || regroup_->arbitrating != 0) return;
  View view = View::from(regroup_->nomination->view());
  if (view.owner != self_ || regroup_->accepted != view.epoch.value) return;
  for (const auto& [id, incarnation] : view.members)
    if (id != self_ && (peers_[id].accepted != view.epoch.value || peers_[id].incarnation != incarnation))
      return;
  regroup_->arbitrating = view.epoch.value;
  ArbitrationRequest request;
  request.view = view.to_message();
  for (const auto& p : regroup_->nomination->predecessors())
    request.predecessors.push_back({Epoch{p.epoch()}, NodeId{p.owner()}});
  request.configured = events_.configured();
  request.arbitration_delay = arbitration_delay(view.set());
  request.time_limit = arbitration_timeout;
  request.yield_max = disk_heartbeat_yield_max(timing_);
  if (request.arbitration_delay > arbitration_delay_max)  // The limit includes the delay.
    request.time_limit = request.time_limit + request.arbitration_delay;
  events_.trace(fmt::format(
      "Arbitrating for the quorum in {}{}", view.text(),
      request.arbitration_delay.ns ? fmt::format(" after {} ms", request.arbitration_delay.ms()) : ""));
  (void)now;
  quorum_.arbitrate(std::move(request));
}

void Membership::on_arbitrated(const ArbitrationResult& result, Instant now) {
  using Outcome = ArbitrationResult::Outcome;
  if (phase_ == Phase::forming) {
    if (result.outcome == Outcome::won) {
      View view;
      view.epoch = result.epoch;
      view.owner = self_;
      view.members[self_] = incarnation_;
      install(view, now);
    } else {
      phase_ = Phase::joining;
      phase_reason_ = fmt::format("could not form a cluster: {}", result.reason);
      found_holder_ = result.outcome == Outcome::lost ? result.holder : ReservationKey{};
      form_blocked_until_ = now + forming_pause;
      started_at_ = now;
    }
    return;
  }
  if (!regroup_ || regroup_->arbitrating != result.epoch.value) {
    if (result.outcome == Outcome::won) quorum_.observe();  // The result is no longer needed.
    return;
  }
  regroup_->arbitrating = 0;
  if (result.outcome == Outcome::won) {
    if (highest_promise_ != result.epoch.value || !regroup_->nomination ||
        regroup_->nomination->view().epoch() != result.epoch.value) {
      events_.trace(
          fmt::format("Discarding the won arbitration for epoch {}, because the membership has changed "
                      "again. The regroup continues",
                      result.epoch.value));
      quorum_.observe();
      return;
    }
    install(View::from(regroup_->nomination->view()), now);
    return;
  }
  if (result.outcome == Outcome::lost) {
    lost_epoch_ = result.epoch.value;
    must_leave("quorum lost: " + result.reason, now);
    return;
  }
  events_.trace(
      fmt::format("Cannot arbitrate, because the quorum does not answer: {}. Retrying; check the quorum "
                  "with: holdfast quorum status",
                  result.reason));
}

}  // namespace holdfast::core
