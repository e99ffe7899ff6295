#include "core/membership/membership.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/version.h"
#include "model/properties/bounds.h"

namespace holdfast::core {

std::string MembershipEvents::node_names(NodeSet nodes) const {
  std::string out;
  for (NodeId id : nodes) append_item(out, ", ", node_name(id));
  return out;
}

NodeSet View::set() const {
  NodeSet s;
  for (const auto& [id, incarnation] : members) s.add(id);
  return s;
}

bool View::contains(NodeId id, Incarnation incarnation) const {
  auto it = members.find(id);
  return it != members.end() && it->second == incarnation;
}

View View::from(const wire::View& message) {
  View v;
  v.epoch = Epoch{message.epoch()};
  v.owner = NodeId{message.owner()};
  for (const auto& m : message.members()) v.members[NodeId{m.node()}] = Incarnation{m.incarnation()};
  return v;
}

wire::View View::to_message() const {
  wire::View m;
  m.set_epoch(epoch.value);
  m.set_owner(static_cast<uint32_t>(owner.value));
  for (const auto& [id, incarnation] : members) {
    auto* member = m.add_members();
    member->set_node(static_cast<uint32_t>(id.value));
    member->set_incarnation(incarnation.value);
  }
  return m;
}

std::string View::text() const {
  return fmt::format("epoch {} {} owner {}", epoch.value, holdfast::to_string(set()), owner.value);
}

const char* to_string(Phase phase) {
  static constexpr const char* names[] = {"joining", "forming", "member", "regroup", "leaving"};
  return names[static_cast<int>(phase)];
}

const char* to_string(RegroupCause cause) {
  static constexpr const char* names[] = {"none",         "heartbeat-timeout",
                                          "told-by-peer", "incarnation-changed",
                                          "node-going",   "join",
                                          "quorum-rekey", "quorum-unreachable-at-owner",
                                          "quorum-move",  "update-timeout",
                                          "unused",       "configuration"};
  static_assert(std::size(names) == static_cast<size_t>(RegroupCause::configuration) + 1);
  const auto number = static_cast<size_t>(cause);
  return number < std::size(names) ? names[number] : "unknown cause from a newer release";
}

Membership::Membership(NodeId self, Incarnation incarnation, std::string name, Timing timing,
                       QuorumManager& quorum, MembershipEvents& events)
    : self_(self),
      incarnation_(incarnation),
      name_(std::move(name)),
      timing_(timing),
      quorum_(quorum),
      events_(events) {}

void Membership::start(Instant now) {
  started_at_ = now;
  next_heartbeat_ = now;
  phase_reason_ = "looking for a cluster to join";
}

bool Membership::heard_recently(NodeId id, Instant now) const {
  auto it = peers_.find(id);
  return it != peers_.end() && !it->second.last_heard.is_never() &&
         now - it->second.last_heard < timing_.heartbeat_timeout;
}

void Membership::note_heard(PeerInfo& peer, int network, Instant received_at) {
  peer.last_heard = std::max(peer.last_heard, received_at);
  if (network >= 0 && network < static_cast<int>(networks_max)) peer.last_heard_on[network] = received_at;
}

void Membership::heard_again(NodeId from, int network, Instant received_at) {
  auto it = peers_.find(from);
  if (it != peers_.end()) note_heard(it->second, network, received_at);
}

bool Membership::note_peer(PeerInfo& peer, Incarnation incarnation, int network, const wire::Heartbeat& hb,
                           Instant received_at) {
  if (peer.incarnation != incarnation) {
    peer = PeerInfo{};
    peer.incarnation = incarnation;
  }
  note_heard(peer, network, received_at);
  if (hb.sent_at_ns() <= peer.sent_at_ns) return false;  // Outdated or duplicate.
  peer.sent_at_ns = hb.sent_at_ns();
  peer.received_at = received_at;
  // If the peer's clock has advanced more than ours, this virtual machine was paused.
  peer.ahead = Duration{static_cast<int64_t>(hb.sent_at_ns()) - received_at.ns};
  if (peer.ahead > peer.was_ahead.value_or(peer.ahead) + timing_.heartbeat_timeout / 2) stood_still_ = true;
  peer.phase =
      static_cast<Phase>(std::clamp<int>(hb.phase() - 1, 0, 4));  // wire STARTING and JOINING are one here
  if (hb.phase() == wire::Heartbeat::STARTING) peer.phase = Phase::joining;
  peer.epoch = hb.epoch();
  peer.heartbeat_epoch = hb.phase() == wire::Heartbeat::MEMBER ? hb.epoch() : 0;
  peer.reaches_lun = hb.reaches_lun();
  peer.going = peer.going || hb.going();
  peer.resources_ended = peer.resources_ended || hb.resources_ended();
  peer.heard = NodeSet(hb.heard());
  peer.disk_epoch = hb.disk_epoch();
  peer.disk_ballot = hb.disk_ballot();
  peer.witnesses.assign(hb.witnesses().begin(), hb.witnesses().end());
  peer.witness_latencies.clear();
  for (int i = 0; i < std::min(hb.witness_read_us_size(), hb.witness_write_us_size()); ++i)
    peer.witness_latencies.push_back(
        {Duration::microseconds(hb.witness_read_us(i)), Duration::microseconds(hb.witness_write_us(i))});
  peer.rolled_back_witnesses.assign(hb.rolled_back_witnesses().begin(), hb.rolled_back_witnesses().end());
  peer.quorum_created_ms = hb.quorum_created_ms();
  if (hb.has_replica()) peer.replica = hb.replica();
  peer.diverged = NodeSet(hb.diverged());
  peer.stopping = hb.stopping();
  peer.records_incarnation = hb.records_incarnation();
  peer.runs_resources = hb.runs_resources();
  const auto member_ms = static_cast<int64_t>(std::min<uint64_t>(hb.member_ms(), UINT32_MAX));
  peer.member_since = member_ms == 0 ? Instant() : received_at - Duration::milliseconds(member_ms);
  peer.applied = hb.applied_sequence();
  peer.lease = Duration::milliseconds(hb.lease_ms());
  if (hb.guard_left_ms() != 0) peer.guard_until = received_at + Duration::milliseconds(hb.guard_left_ms());
  // A joining node may receive the groups of a node that was just removed, so it adopts the members' wait.
  // Members ignore this field, or they would prolong each other's wait forever.
  if (view_.members.empty() && hb.guard_left_ms() != 0) {
    guard_until_ =
        std::max(guard_until_, received_at + with_drift(Duration::milliseconds(hb.guard_left_ms())));
  }
  peer.load = hb.load();
  peer.left = {{hb.left().begin(), hb.left().end()}, hb.left_filter()};
  peer.prolonged_until = hb.prolonged_ms() == 0
                             ? Instant()
                             : received_at + with_drift(Duration::milliseconds(hb.prolonged_ms()));
  peer.core_late_ms = hb.core_late_ms();
  peer.accepted = hb.accepted();
  peer.lost = hb.lost();
  peer.version_max = hb.version_max();
  if (hb.echo_ns() != 0 && hb.echo_incarnation() == incarnation_.value &&
      hb.phase() == wire::Heartbeat::MEMBER &&
      (hb.echo_ns() > peer.echo_ns || peer.echo_epoch != hb.epoch())) {
    peer.echo_ns = hb.echo_ns();
    peer.echo_epoch = hb.epoch();
  }
  return true;
}

bool Membership::on_heartbeat(NodeId from, Incarnation incarnation, int network, const wire::Heartbeat& hb,
                              Instant received_at, Instant now) {
  if (from == self_ || from.is_none() || from.value > nodes_max ||
      common_version(hb.version_min(), hb.version_max()) == 0)
    return false;
  const auto has_installed = [&](const auto& member) {
    const auto peer = peers_.find(member.first);
    return member.first == self_ ||
           (peer != peers_.end() && peer->second.heartbeat_epoch == view_.epoch.value);
  };
  const bool is_awaited = phase_ == Phase::member && peers_[from].heartbeat_epoch != view_.epoch.value &&
                          view_.contains(from, incarnation);
  if (!note_peer(peers_[from], incarnation, network, hb, received_at)) return false;
  // A failure uses up most of each lease, so the first echoes after it must not wait for the interval.
  if (is_awaited && now < join_blocked_until_ && std::ranges::all_of(view_.members, has_installed))
    next_heartbeat_ = now;
  switch (phase_) {
    case Phase::joining:
    case Phase::forming:
      heartbeat_as_outsider(from, hb, now);
      break;
    case Phase::member:
    case Phase::regroup:
      heartbeat_as_member(from, hb, now);
      break;
    case Phase::leaving:
      break;
  }
  return true;
}

void Membership::heartbeat_as_member(NodeId from, const wire::Heartbeat& hb, Instant now) {
  const PeerInfo& peer = peers_[from];
  if (hb.has_won() && hb.won().epoch() > view_.epoch.value) {
    View won = View::from(hb.won());
    if (!won.contains(self_, incarnation_)) {  // MEM4
      must_leave(
          fmt::format("this node was removed from the cluster: the other nodes continued without it ({})",
                      won.text()),
          now);
      return;
    }
    if (won.epoch.value >= highest_promise_ && regroup_ && regroup_->accepted == won.epoch.value)
      install(won, now);
    return;
  }
  auto member = view_.members.find(from);
  if (member != view_.members.end()) {
    if (member->second != peer.incarnation) {
      if (phase_ == Phase::member)
        enter_regroup(RegroupCause::incarnation_changed, events_.node_name(from) + " restarted", now);
    } else if (peer.going && hb.epoch() == view_.epoch.value) {
      if (phase_ == Phase::member)
        enter_regroup(RegroupCause::node_going, events_.node_name(from) + " leaves", now);
      else
        regroup_->given_up.add(from);
    } else if (hb.phase() == wire::Heartbeat::REGROUP && hb.regroup_base() == view_.epoch.value &&
               phase_ == Phase::member) {
      enter_regroup(
          RegroupCause::told_by_peer,
          events_.node_name(from) + " regroups: " +
              to_string(static_cast<RegroupCause>(std::min<uint32_t>(hb.regroup_cause(), UINT8_MAX))),
          now);
    }
  }
  if (phase_ == Phase::regroup) heartbeat_in_regroup(from, hb, now);
}

void Membership::heartbeat_as_outsider(NodeId from, const wire::Heartbeat& hb, Instant now) {
  if (hb.has_won() && regroup_ && regroup_->accepted == hb.won().epoch()) {
    View won = View::from(hb.won());
    if (won.contains(self_, incarnation_)) {
      install(won, now);
      return;
    }
  }
  // The view was decided without this node, so it retries at once.
  if (regroup_ && hb.has_won() && hb.won().epoch() > regroup_->base &&
      !View::from(hb.won()).contains(self_, incarnation_))
    regroup_.reset();
  if (phase_ == Phase::joining && !regroup_ && hb.phase() == wire::Heartbeat::REGROUP) {
    for (const auto& m : hb.join())
      if (m.node() == self_.value && m.incarnation() == incarnation_.value) enter_as_guest(hb, now);
  }
  if (regroup_) heartbeat_in_regroup(from, hb, now);
}

void Membership::on_starved(Duration late, Instant now) {
  core_late_ms_ = std::max<uint32_t>(core_late_ms_, static_cast<uint32_t>(late.ms()));
  if (late < starved_after(timing_)) return;
  // The delay counts from the deadline, so the other nodes have waited even longer.
  stood_still_ = stood_still_ || late >= timing_.heartbeat_timeout / 2;
  // MEM5: heartbeats may still be in the socket, so accuse no node for two more intervals.
  events_.trace(
      fmt::format("holdfastd ran {} ms late, and waits for queued heartbeats before it suspects other nodes. "
                  "If this repeats, check the CPU and memory load of this node",
                  late.ms()));
  for (auto& [id, peer] : peers_)
    if (!peer.last_heard.is_never())
      peer.last_heard = std::max(peer.last_heard, now - timing_.heartbeat_timeout + listening_time(timing_));
}

void Membership::renew_lease(Instant now) {
  // Before the database is known, the timing may differ from the timing that the other nodes assume.
  if (phase_ != Phase::member || recovered_ == Recovered::never) return;
  Instant oldest = now;
  bool all_know = true;
  for (const auto& [id, incarnation] : view_.members) {
    if (id == self_) continue;
    auto it = peers_.find(id);
    if (it == peers_.end() || it->second.echo_epoch != view_.epoch.value ||
        it->second.incarnation != incarnation)
      return;
    oldest = std::min(oldest, Instant{static_cast<int64_t>(it->second.echo_ns)});
    all_know = all_know && it->second.applied >= timing_since_.value;
  }
  if (all_know) lease_ = lease(timing_);
  if (lease_.ns > 0 && oldest + lease_ > lease_until_) {
    lease_until_ = oldest + lease_;
    if (now < lease_until_) {
      stood_still_ = false;
      for (auto& [id, peer] : peers_) peer.was_ahead = peer.ahead;
    }
  }
  if (everybody_is_member()) whole_at_ = std::max(whole_at_, oldest);
}

// Includes nodes that only the superblock lists, because they could form a cluster.
bool Membership::everybody_is_member() const {
  const auto& seen = quorum_.observation();
  const NodeSet named(seen && seen->head.valid ? seen->head.superblock.configured_nodes() : 0);
  return !named.empty() && view_.set().contains_all(named | events_.configured());
}

// A granted lease cannot be revoked, and nodes change their timing at different moments. The longer lease
// therefore counts until all such grants have expired.
void Membership::set_timing(const Timing& timing, Instant now) {
  const Duration before = longest_lease(now);
  if (recovered_ != Recovered::never && lease(timing) < lease(timing_)) {
    old_lease_ = before;
    old_lease_until_ = now + old_lease_kept(before);
  }
  if (!(timing == timing_)) timing_since_ = applied_;
  timing_ = timing;
  lease_ = std::min(lease_, lease(timing_));
  // A forming node waits by the default timing, and only then learns the configured timing.
  if (!formed_over_.is_never()) guard_until_ = std::max(guard_until_, formed_over_ + forming_wait(timing_));
}

Duration Membership::longest_lease(Instant now) const {
  return now < old_lease_until_ ? std::max(lease(timing_), old_lease_) : lease(timing_);
}

// Builds the part of the heartbeat that is equal for all peers.
wire::Heartbeat Membership::make_heartbeat(Instant now) const {
  wire::Heartbeat hb;
  hb.set_incarnation(incarnation_.value);
  hb.set_epoch(view_.epoch.value);
  const bool in_regroup = regroup_.has_value();
  switch (phase_) {
    case Phase::joining:
      hb.set_phase(in_regroup ? wire::Heartbeat::REGROUP : wire::Heartbeat::JOINING);
      break;
    case Phase::forming:
      hb.set_phase(wire::Heartbeat::FORMING);
      break;
    case Phase::member:
      hb.set_phase(wire::Heartbeat::MEMBER);
      break;
    case Phase::regroup:
      hb.set_phase(wire::Heartbeat::REGROUP);
      break;
    case Phase::leaving:
      hb.set_phase(wire::Heartbeat::LEAVING);
      break;
  }
  hb.set_sent_at_ns(static_cast<uint64_t>(last_sent_ns_));
  hb.set_version_min(protocol_version_min);
  hb.set_version_max(protocol_version_max);
  hb.set_node_name(name_);
  hb.set_reaches_lun(quorum_.reaches());
  hb.set_core_late_ms(core_late_ms_);
  *hb.mutable_load() = load_;
  for (const auto& resource : left_.listed) hb.add_left(resource);
  if (!left_.filter.empty()) hb.set_left_filter(left_.filter);
  hb.set_stopping(stopping_);
  hb.set_records_incarnation(true);
  if (!view_.members.empty()) hb.set_member_ms(static_cast<uint64_t>((now - member_since_).ms()) + 1);
  hb.set_runs_resources(!quorum_.reaches() && events_.runs_resources());
  hb.set_quorum_created_ms(quorum_.created_ms());
  if (view_.members.empty()) *hb.mutable_replica() = replica_;
  if (is_owner()) hb.set_diverged(diverged_.bits());
  if (now < prolonged_until_) hb.set_prolonged_ms(static_cast<uint32_t>((prolonged_until_ - now).ms() + 1));
  hb.set_going(phase_ == Phase::leaving);
  hb.set_resources_ended(resources_ended_);
  hb.set_applied_sequence(applied_.value);
  hb.set_lost(lost_epoch_);
  hb.set_lease_ms(static_cast<uint32_t>(longest_lease(now).ms()));
  if (phase_ == Phase::member || phase_ == Phase::regroup)
    hb.set_guard_left_ms(static_cast<uint32_t>(std::max<int64_t>((guard_until() - now).ms() + 1, 0)));
  if (auto& o = quorum_.observation()) hb.set_disk_epoch(o->head.superblock.epoch());
  hb.set_disk_ballot(quorum_.witnesses().newest().ballot());
  for (const Witness& witness : quorum_.witnesses().slots())
    if (witness.answers && witness.id != 0)
      quorum_.witnesses().has_gone_back(witness.id) ? hb.add_rolled_back_witnesses(witness.id)
                                                    : hb.add_witnesses(witness.id);
  for (int i = 0; i < hb.witnesses_size(); ++i) {
    const WitnessLatency latency = measured_by(self_, hb.witnesses(i));
    hb.add_witness_read_us(static_cast<uint32_t>(latency.read.us()));
    hb.add_witness_write_us(static_cast<uint32_t>(latency.write.us()));
  }
  NodeSet heard = NodeSet::of(self_);
  for (const auto& [id, peer] : peers_)
    if (heard_recently(id, now) && peer.phase != Phase::leaving) heard.add(id);
  hb.set_heard(heard.bits());
  if (phase_ == Phase::member) *hb.mutable_won() = view_.to_message();
  if (in_regroup) {
    hb.set_regroup_base(regroup_->base);
    hb.set_regroup_cause(static_cast<uint32_t>(regroup_->cause));
    hb.set_accepted(regroup_->accepted);
    if (regroup_->nomination) *hb.mutable_nomination() = *regroup_->nomination;
    for (const auto& [id, row] : regroup_->rows) {
      auto* r = hb.add_rows();
      r->set_node(static_cast<uint32_t>(id.value));
      r->set_incarnation(row.incarnation.value);
      r->set_version(row.version);
      r->set_heard(row.heard.bits());
      r->set_settled(row.settled);
      r->set_reaches_lun(row.reaches_lun);
      for (const auto& p : row.promises) {
        auto* promise = r->add_promises();
        promise->set_epoch(p.epoch.value);
        promise->set_owner(static_cast<uint32_t>(p.holder.value));
      }
    }
    for (const auto& [id, incarnation] : regroup_->joiners) {
      auto* j = hb.add_join();
      j->set_node(static_cast<uint32_t>(id.value));
      j->set_incarnation(incarnation.value);
    }
  }
  return hb;
}

void Membership::echo(NodeId to, wire::Heartbeat& hb) {
  auto it = peers_.find(to);
  const bool echoes = phase_ == Phase::member && it != peers_.end() &&
                      view_.contains(to, it->second.incarnation) &&
                      it->second.heartbeat_epoch == view_.epoch.value;  // MEM3
  hb.set_echo_ns(echoes ? it->second.sent_at_ns : 0);
  hb.set_echo_incarnation(echoes ? it->second.incarnation.value : 0);
  if (echoes) it->second.echoed_receipt = it->second.received_at;
}

void Membership::broadcast(Instant now) {
  NodeSet to = events_.configured() | view_.set();
  if (regroup_) to = to | participants();
  // Receivers order heartbeats by this value, so it must always grow.
  last_sent_ns_ = std::max(now.ns, last_sent_ns_ + 1);
  wire::Heartbeat hb = make_heartbeat(now);
  for (NodeId id : to - NodeSet::of(self_)) {
    echo(id, hb);
    events_.send_heartbeat(id, hb);
  }
  core_late_ms_ = 0;
}

void Membership::install(const View& view, Instant now) {
  HOLDFAST_ASSERT(view.epoch > view_.epoch);  // MEM1
  View previous = view_;
  NodeSet removed;
  for (const auto& [id, incarnation] : previous.members)
    if (!view.contains(id, incarnation)) removed.add(id);
  for (NodeId id : removed) {
    auto it = peers_.find(id);
    if (id == self_ || it == peers_.end()) continue;
    // A restarted node cleans up before its first heartbeat. A leaving node announces when its resources have
    // stopped.
    if (it->second.incarnation != previous.members[id] || it->second.resources_ended ||
        it->second.echoed_receipt.is_never())
      continue;
    const PeerInfo& peer = it->second;
    const Duration wait =
        std::max(takeover_wait(timing_), with_drift(std::max(peer.lease, longest_lease(now))));
    guard_until_ = std::max(guard_until_, peer.echoed_receipt + wait);
  }
  // A joining node does not know recent removals, so it waits for a full lease. A node that forms alone need
  // not: it has already waited, or all nodes were in contact, or the last view stopped cleanly.
  if (previous.members.empty() && view.members.size() > 1) {
    for (const auto& [id, incarnation] : view.members)
      if (id != self_) guard_until_ = std::max(guard_until_, now + with_drift(peers_[id].lease));
  }
  if (regroup_) last_regroup_ = now - regroup_->begun;
  bool joiners_missing = false;
  if (regroup_)
    for (const auto& [id, incarnation] : regroup_->joiners)
      joiners_missing = joiners_missing || !view.contains(id, incarnation);
  if (joiners_missing) join_blocked_until_ = now + join_pause;
  if (previous.members.empty()) member_since_ = now;
  // A failure uses up most of each lease, and a join would stop the echoes again before the renewal.
  if (!removed.empty()) join_blocked_until_ = std::max(join_blocked_until_, now + echo_age_max(timing_));
  view_ = view;
  installed_at_ = now;
  highest_promise_ = std::max(highest_promise_, view.epoch.value);
  regroup_.reset();
  leave_at_ = {};
  phase_ = Phase::member;
  phase_reason_ = view.text();
  owner_degraded_since_ = {};
  set_ready(false);
  if (view.members.size() > 1) formed_over_ = {};  // The other members report the remaining wait.
  if (view.owner == self_)
    quorum_.hold(view.epoch);
  else
    quorum_.observe();
  next_heartbeat_ = now + timing_.heartbeat_interval;
  broadcast(now);
  events_.on_view_installed(previous, view_, removed);
}

void Membership::consider_join(Instant now) {
  if (view_.owner != self_ || recovered_ != Recovered::yes || now < join_blocked_until_ || quorum_.degraded())
    return;
  std::map<NodeId, Incarnation> joiners;
  diverged_ = {};
  for (NodeId id : events_.configured() - view_.set()) {
    auto it = peers_.find(id);
    if (it == peers_.end() || it->second.phase != Phase::joining || it->second.going ||
        !heard_recently(id, now))
      continue;
    if (it->second.version_max < events_.functional_level()) continue;
    if (events_.has_diverged(it->second.replica)) {
      diverged_.add(id);
      continue;
    }
    if (!events_.connected(id) || !it->second.heard.contains_all(view_.set())) continue;
    bool all_hear_it = true;
    for (NodeId m : view_.set())
      if (m != self_ && !peers_[m].heard.contains(id)) all_hear_it = false;
    if (all_hear_it) joiners[id] = it->second.incarnation;
  }
  if (joiners.empty()) return;
  NodeSet who;
  for (const auto& [id, incarnation] : joiners) who.add(id);
  enter_regroup(RegroupCause::join, events_.node_names(who) + (who.size() == 1 ? " joins" : " join"), now,
                [&](Regroup& r) { r.joiners = joiners; });
}

void Membership::tick_member(Instant now) {
  if (quorum_was_rebuilt(now)) return must_leave("the quorum was rebuilt on another LUN", now);
  const NodeSet silent = silent_members(now);
  if (!silent.empty()) {
    enter_regroup(RegroupCause::heartbeat_timeout,
                  fmt::format("{}{} not heard for {} ms", events_.node_names(silent),
                              silent.size() == 1 ? " was" : " were", timing_.heartbeat_timeout.ms()),
                  now);
    return;
  }
  if (view_.owner == self_) {
    if (quorum_.wants_rekey()) {
      enter_regroup(RegroupCause::quorum_rekey, quorum_.degraded_reason(), now);
      return;
    }
    // A regroup stops the echoes, so the members must renew their leases between the steps of a change.
    if (quorum_.wants_new_set() && !quorum_.degraded() && now - installed_at_ > echo_age_max(timing_))
      return enter_regroup(RegroupCause::configuration, "the witness set changes", now);
    // Another node may form after a longer silence on the disk, if it was a non-member for just as long.
    if (quorum_.holding() && now - std::max(quorum_.proven_at(), whole_at_) > timing_.quorum_stall_max) {
      must_leave(fmt::format("no disk heartbeat reached the quorum for {} ms, and a missing node could "
                             "form another cluster: {}",
                             timing_.quorum_stall_max.ms(), quorum_.degraded_reason()),
                 now);
      return;
    }
  }
  // The superblock lists the configured nodes, so that an evicted node can detect its eviction.
  const auto& seen = quorum_.observation();
  if (view_.owner == self_ && recovered_ == Recovered::yes && !quorum_.degraded() && seen &&
      seen->head.valid && !(NodeSet(seen->head.superblock.configured_nodes()) == events_.configured())) {
    enter_regroup(RegroupCause::configuration, "nodes were added or evicted", now);
    return;
  }
  // If the owner cannot reach the LUN, the quorum moves to a member that can.
  if (reaches_lun(view_.owner)) {
    owner_degraded_since_ = {};
  } else {
    if (owner_degraded_since_.is_never()) owner_degraded_since_ = now;
    bool other = false;
    for (NodeId id : view_.set()) other = other || reaches_lun(id);
    if (other && now - owner_degraded_since_ > owner_degraded_max) {
      enter_regroup(RegroupCause::quorum_unreachable_at_owner,
                    fmt::format("{} cannot reach the quorum LUN, but another member can",
                                events_.node_name(view_.owner)),
                    now);
      return;
    }
  }
  consider_join(now);
}

void Membership::on_time(Instant now) {
  if (!leave_at_.is_never() && now >= leave_at_ && phase_ != Phase::leaving) {
    must_leave(leave_reason_, now);
    return;
  }
  switch (phase_) {
    case Phase::joining:
    case Phase::forming:
      tick_joining(now);
      break;
    case Phase::member:
      tick_member(now);
      break;
    case Phase::regroup:
      break;
    case Phase::leaving:
      break;
  }
  if (regroup_) tick_regroup(now);
  renew_lease(now);
  // The stall limit counts from `whole_at_` too, so it needs no disk heartbeat while all nodes are in contact.
  if (is_owner() && quorum_.has_witnesses() && events_.functional_level() >= level_of_idle_witnesses)
    quorum_.allow_idle_until(whole_at_ + contact_age_max(timing_));
  // The other members must not promise a takeover that needs a witness which has just failed.
  const auto answering = std::ranges::count_if(quorum_.witnesses().slots(), &Witness::answers);
  if (std::exchange(answering_witnesses_, answering) > answering && phase_ == Phase::member)
    next_heartbeat_ = now;
  // A heartbeat that is nearly due is sent with the current step. The nodes thus synchronize, and wake less
  // often.
  const Duration early = phase_ == Phase::member ? heartbeat_early(timing_) : Duration{};
  if (now >= next_heartbeat_ - early) {
    next_heartbeat_ = now + (regroup_ ? regroup_pace(now) : timing_.heartbeat_interval);
    broadcast(now);
  }
}

Instant Membership::next_deadline() const {
  Instant next = next_heartbeat_;
  if (!leave_at_.is_never()) next = std::min(next, leave_at_);
  if (phase_ == Phase::member)
    for (const auto& [id, incarnation] : view_.members) {
      auto it = peers_.find(id);
      if (id != self_ && it != peers_.end())
        next = std::min(next, it->second.last_heard + timing_.heartbeat_timeout);
    }
  return next;
}

void Membership::accuse(NodeSet suspects, Instant now) {
  if (phase_ != Phase::member || suspects.empty()) return;
  enter_regroup(RegroupCause::update_timeout,
                fmt::format("{} did not acknowledge an update in time", events_.node_names(suspects)), now,
                [&](Regroup& r) { r.given_up = r.accused = suspects; });
}

bool Membership::reaches_lun(NodeId member) const {
  if (member == self_) return quorum_.reaches();
  const auto peer = peers_.find(member);
  return peer != peers_.end() && peer->second.reaches_lun;
}

bool Membership::reaches_witness(NodeId member, uint64_t id) const {
  if (const Witness* own = quorum_.witnesses().find(id); member == self_)
    return own != nullptr && own->answers;
  const auto peer = peers_.find(member);
  return peer != peers_.end() && is_in(id, peer->second.witnesses);
}

// Only the owner writes. Any member may have to take over, so the member with the longest path decides.
WitnessLatency Membership::latency_of(uint64_t witness_id) const {
  const WitnessLatency owner = measured_by(view_.owner, witness_id);
  if (owner.read.ns == 0) return owner;
  Duration detour;
  for (const NodeId member : view_.set())
    detour = std::max(detour, measured_by(member, witness_id).read - owner.read);
  return {owner.read + detour, owner.write + detour};
}

WitnessLatency Membership::measured_by(NodeId member, uint64_t witness_id) const {
  if (member == self_) {
    const Witness* own = quorum_.witnesses().find(witness_id);
    if (own == nullptr || !own->answers) return {};
    return {own->queue.reads.median(), own->queue.writes.median()};
  }
  const auto found = peers_.find(member);
  if (found == peers_.end()) return {};
  const PeerInfo& peer = found->second;
  for (size_t i = 0; i < std::min(peer.witnesses.size(), peer.witness_latencies.size()); ++i)
    if (peer.witnesses[i] == witness_id) return peer.witness_latencies[i];
  return {};
}

bool Membership::has_gone_back(uint64_t witness_id) const {
  return quorum_.witnesses().has_gone_back(witness_id) || std::ranges::any_of(peers_, [&](const auto& peer) {
           return view_.contains(peer.first, peer.second.incarnation) &&
                  is_in(witness_id, peer.second.rolled_back_witnesses);
         });
}

bool Membership::moves_quorum() const {
  if (phase_ != Phase::member) return false;
  const NodeId coordinator = view_.set().lowest();
  if (coordinator == self_) return true;
  // An older coordinator leaves the request to the owner, and the request must not stay in the database.
  constexpr uint32_t version_that_moves = 3;
  const auto peer = peers_.find(coordinator);
  return view_.owner == self_ && peer != peers_.end() && peer->second.version_max < version_that_moves;
}

void Membership::move_quorum(NodeId to, Instant now) {
  if (phase_ != Phase::member || view_.owner == to || !view_.set().contains(to)) return;
  enter_regroup(RegroupCause::quorum_move, fmt::format("the quorum moves to {}", events_.node_name(to)), now,
                [&](Regroup& r) { r.wanted_owner = to; });
}

void Membership::must_leave(const std::string& reason, Instant now) {
  if (phase_ == Phase::leaving) return;
  leave(reason, now);
  events_.on_must_leave(reason);
}

void Membership::leave(const std::string& reason, Instant now) {
  if (phase_ == Phase::leaving) return;
  phase_ = Phase::leaving;
  phase_reason_ = reason;
  regroup_.reset();
  leave_at_ = {};
  next_heartbeat_ = now + timing_.heartbeat_interval;
  broadcast(now);
}

void Membership::resources_ended(Instant now) {
  resources_ended_ = true;
  for (int copy = 0; copy < 3; ++copy)
    broadcast(now);  // A lost final heartbeat is never repeated, so send several.
}

void Membership::check_invariants() const {
  if (phase_ == Phase::member || phase_ == Phase::regroup) {
    HOLDFAST_ASSERT(view_.contains(self_, incarnation_));
    HOLDFAST_ASSERT(highest_promise_ >= view_.epoch.value);
  }
  HOLDFAST_ASSERT(phase_ != Phase::regroup || regroup_);
  if (regroup_ && regroup_->accepted) HOLDFAST_ASSERT(regroup_->accepted <= highest_promise_);  // MEM2
}

NodeSet Membership::silent_members(Instant now) const {
  NodeSet silent;
  for (const auto& [id, incarnation] : view_.members)
    if (id != self_ && !heard_recently(id, now)) silent.add(id);
  return silent;
}

}  // namespace holdfast::core
