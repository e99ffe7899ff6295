#include "core/cluster/core.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/version.h"
#include "base/witness_name.h"
#include "model/fencing/resets.h"
#include "model/lun/lineage.h"
#include "model/properties/fields.h"
#include "model/properties/secrets.h"
#include "model/properties/timing.h"
#include "model/state/node_maintenance.h"

namespace holdfast::core {
namespace {

// Enough for a witness to catch up and to get the next disk heartbeat.
constexpr Duration last_marks_wait = Duration::seconds(1);

}  // namespace

Core::Core(CoreConfig config)
    : config_(std::move(config)),
      tag_(holdfast::cluster_tag(config_.cluster_id)),
      lane_([this](LunOp op) { out_.lun.push_back(std::move(op)); }),
      successor_(
          [this](LunOp op) {
            op.slot = successor_slot;
            out_.lun.push_back(std::move(op));
          },
          uint64_t{1} << 63),
      quorum_({config_.cluster_id, tag_, config_.self, config_.incarnation, [this] { return logged(); },
               [this] { return membership_.expected_lun(now_); },
               WitnessPool::Locations{config_.quorum_device, config_.witnesses,
                                      [this](LunOp op) { out_.lun.push_back(std::move(op)); }}},
              lane_, *this),
      log_(lane_, [this] { return quorum_.may_write() && !quorum_.has_witnesses() && !leaving(); }),
      membership_(config_.self, config_.incarnation, config_.node_name, {}, quorum_, *this),
      updates_(config_.self, config_.incarnation, log_, *this),
      majority_log_(quorum_.witnesses(), updates_, [this] { return !leaving(); }),
      failover_(*this),
      confirmation_(*this),
      checkpoints_(*this, lane_, config_.incarnation),
      replacement_({*this, lane_, successor_, quorum_, updates_, checkpoints_}, config_.quorum_device),
      witness_change_({*this, lane_, successor_, quorum_, majority_log_, membership_}),
      lease_enforcement_(membership_),
      maintenance_(*this, membership_, lease_enforcement_),
      connectivity_(*this, membership_, config_.networks),
      fencing_(*this, config_.has_watchdog, promise_callbacks(),
               [this](FenceOrder order) { out_.fence.push_back(std::move(order)); }),
      live_reports_(
          config_.self, membership_, updates_, failover_,
          [this](NodeSet to, wire::Peer& message) { send_peers(to, message); },
          [this](const std::string& disk, const char* value) { event("DISK_STATE", disk, "", value, ""); }),
      space_reports_(config_.self, membership_, failover_,
                     [this](NodeSet to, wire::Peer& message) { send_peers(to, message); }),
      api_handler_({*this, updates_, checkpoints_, [this](NodeId id) { return load_of(id); },
                    [this] { return failover_.context(now_); },
                    [this](const std::string& group) { return failover_.request_checks(group); }, &out_}),
      configured_(read_configured()) {
  updates_.set_bulk_items(config_.bulk_items);
  updates_.set_archive(config_.archive);
  if (config_.archive) membership_.set_replica(state_of_replica(*config_.archive));
}

Output Core::step(Event& event, Instant now, uint64_t wall_ms) {
  HOLDFAST_ASSERT(!now.is_never());
  out_ = Output{};
  now_ = now;
  wall_ms_ = wall_ms;
  lane_.set_now(now);
  successor_.set_now(now);
  quorum_.set_now(now);
  updates_.set_now(now);
  api_handler_.set_now(now, wall_ms);
  if (expected_deadline_ != Instant::infinite() && now > expected_deadline_ + lateness_noticed)
    membership_.on_starved(now - expected_deadline_, now);
  nothing_new_ = false;
  std::visit([this](auto& e) { handle(e); }, event);
  if (!nothing_new_ || now >= expected_deadline_) run_timers();
  out_.next_deadline = deadline();
  expected_deadline_ = out_.next_deadline;
  return std::move(out_);
}

std::optional<uint64_t> Core::logged() const {
  if (!log_.ready() || !updates_.ready()) return std::nullopt;
  return log_.cursor().previous.sequence;
}

void Core::run_timers() {
  if (std::holds_alternative<Over>(life_)) return;
  // Check this first. A new lease would resume resources that another node may already run.
  if (failover_.on_probation() && now_ >= lease_enforcement_.prolonged_until())
    on_must_leave("the node maintenance expired before the node had rejoined");
  lane_.on_time(now_);
  successor_.on_time(now_);
  quorum_.on_time(now_);
  if (auto devices = quorum_.witnesses().take_devices()) out_.witnesses = std::move(devices);
  majority_log_.on_time();
  if (std::string line = majority_log_.take_report(); !line.empty()) out_.trace.push_back(std::move(line));
  if (const uint64_t epoch = majority_log_.epoch_to_pass(); epoch != 0) membership_.pass_epoch(epoch, now_);
  membership_.on_time(now_);
  updates_.on_time(now_);
  if (!leaving()) {
    follow_lun_outage();
    failover_.on_time(now_);
  }
  leave_for_reset();
  if (!leaving()) {
    maintenance_.on_time(now_);
    connectivity_.on_time(now_);
    fencing_.on_time(now_);
    confirmation_.on_time(now_);
    checkpoints_.on_time(now_);
    replacement_.on_time(now_);
    witness_change_.on_time(now_);
  }
  if (failover_.monitors() != monitors_wanted_) out_.monitors = monitors_wanted_ = failover_.monitors();
  if (tree_changed_) {
    tree_changed_ = false;
    obey_database();
  }
  if (std::exchange(roster_due_, false)) offer_roster(connected_);
  continue_stopping();
  continue_leaving();
  live_reports_.on_time(takes_part(), now_);
  space_reports_.on_time(tree(), now_);
  api_handler_.on_time();
  extend_authority();
}

Instant Core::deadline() const {
  if (std::holds_alternative<Over>(life_)) return Instant::infinite();
  Instant next = std::min({lane_.next_deadline(), successor_.next_deadline(), quorum_.next_deadline(),
                           membership_.next_deadline(), updates_.next_deadline(),
                           lease_enforcement_.next_deadline(), api_handler_.next_deadline()});
  if (!leaving())
    next =
        std::min({next, failover_.next_deadline(), maintenance_.next_deadline(), fencing_.next_deadline(),
                  confirmation_.next_deadline(), checkpoints_.next_deadline(), replacement_.next_deadline()});
  if (const auto* stopping = std::get_if<Stopping>(&life_)) next = std::min(next, stopping->deadline);
  if (const auto* leaving = std::get_if<Leaving>(&life_)) next = std::min(next, leaving->deadline);
  return std::max(next, now_ + Duration::microseconds(200));  // A past deadline must not cause a busy loop.
}

void Core::handle(const Started& e) {
  if (!e.left.empty()) handle(LeftSwept{e.left});  // This must precede the first heartbeat.
  if (e.stood_still) failover_.excuse_departure();
  Instant prolonged = Instant::infinite();
  for (const auto& handover : e.adopted) {
    prolonged = std::min(prolonged, Instant{static_cast<int64_t>(handover.prolonged_until_ns())});
    lease_enforcement_.on_monitor_started(handover.hello().name());
    if (const uint32_t silence_ms = handover.hello().silence_ms(); silence_ms != 0)
      lease_enforcement_.respect_silence_limit(Duration::milliseconds(silence_ms));
    failover_.adopt(handover, now_);
  }
  if (!e.adopted.empty()) lease_enforcement_.prolong(prolonged);
  quorum_.start(now_);
  membership_.start(now_);
  lease_enforcement_.hurry();
}

void Core::handle(const DatagramReceived& e) {
  // Each heartbeat arrives on every network, so duplicates get a fast path.
  Heartbeat& newest = newest_[e.from];
  if (newest.incarnation == e.incarnation && newest.payload == e.payload) {
    membership_.heard_again(e.from, e.network, e.received_at);
    nothing_new_ = true;
    return;
  }
  wire::Heartbeat& hb = heartbeat_;
  if (!hb.ParseFromString(e.payload)) {
    out_.trace.push_back(fmt::format("Cannot decode a datagram from {}, ignoring", node_name(e.from)));
    return;
  }
  nothing_new_ = !membership_.on_heartbeat(e.from, e.incarnation, e.network, hb, e.received_at, now_);
  if (!nothing_new_) newest = {e.incarnation, e.payload};
}

void Core::handle(const MessageReceived& e) {
  wire::Peer m;
  if (!m.ParseFromString(e.payload)) {
    out_.trace.push_back(fmt::format("Cannot decode a message from {}, ignoring", node_name(e.from)));
    return;
  }
  if (m.has_roster()) return learn_roster(e.from, m.roster());
  // Only messages of the installed view count. The channel drops older messages. The sender of a newer
  // message repeats it during the recovery of that view.
  const View& view = membership_.view();
  if (!view.contains(e.from, e.incarnation)) return;
  if (m.epoch() == view.epoch.value) {
    if (m.has_checkpoint_put()) return checkpoints_.on_put(e.from, std::move(*m.mutable_checkpoint_put()));
    if (m.has_live_report())
      return live_reports_.on_report(e.from, e.incarnation, std::move(*m.mutable_live_report()), now_);
    if (m.has_space_report()) return space_reports_.on_report(e.from, std::move(*m.mutable_space_report()));
    updates_.on_message(e.from, std::move(m), now_);
  }
}

void Core::handle(const PeerConnected& e) {
  connected_.add(e.peer);
  software_[e.peer] = e.software;
  out_.trace.push_back(fmt::format("Connected to node {} ({})", node_name(e.peer), e.software));
  offer_roster(NodeSet::of(e.peer));
}

// Sends the node list to non-members, which may have missed the addition of nodes.
void Core::offer_roster(NodeSet to) {
  to = (to & connected_) - membership_.view().set();
  if (to.empty() || !updates_.ready()) return;
  wire::Peer m;
  m.mutable_roster()->set_sequence(updates_.committed().value);
  m.mutable_roster()->set_functional_level(functional_level());
  auto* known = m.mutable_roster()->mutable_tree();
  *known = tree().to_proto("nodes");
  known->MergeFrom(tree().to_proto("revoked"));
  for (NodeId id : to) out_.messages.push_back({id, 0, m.SerializeAsString()});
}

std::string Core::too_old(uint64_t level) {
  return fmt::format(
      "the functional level of the cluster is {}, but this release ({}) supports only up to {}. Upgrade this "
      "node",
      level, version_text(), functional_level_max);
}

void Core::learn_roster(NodeId from, const wire::Roster& roster) {
  const bool outside = membership_.phase() == Phase::joining || membership_.phase() == Phase::forming;
  if (!outside || leaving() || tree().exists("nodes") || roster.sequence() <= roster_sequence_) return;
  Tree known;
  if (auto loaded = known.load(roster.tree()); !loaded || !known.exists("nodes")) {
    out_.trace.push_back(fmt::format("Cannot decode the node list from {}, ignoring", node_name(from)));
    return;
  }
  roster_sequence_ = roster.sequence();
  membership_.set_readiness_problem(
      roster.functional_level() > functional_level_max ? too_old(roster.functional_level()) : "");
  config_.peers.clear();
  for (const auto& node : all_nodes(known)) config_.peers[node.id] = node.name;
  config_.peers.erase(config_.self);
  configured_ = read_configured();
  out_.roster = roster.tree();
  follow_addresses(known);
}

// `nodes` must be current. A replica or a replayed log could undo the administrator's repair of
// holdfast.toml.
void Core::follow_addresses(const Tree& nodes) {
  if (!nodes.get(node_path(config_.self), node::FollowsAddresses)) return;
  auto wanted = addresses_of(nodes, config_.self);
  if (wanted.empty() || wanted.size() > networks_max) return;
  decltype(config_.networks) networks;
  for (const auto& [network, address] : wanted) networks.emplace_back(network, address);
  if (networks == config_.networks) return;
  config_.networks = std::move(networks);
  network_up_.clear();
  out_.networks = std::move(wanted);
}

void Core::handle(const PeerDisconnected& e) {
  connected_.remove(e.peer);
  out_.trace.push_back(
      fmt::format("Lost the connection to node {}, reconnecting: {}", node_name(e.peer), e.why));
}
void Core::handle(const NetworkChanged& e) {
  network_up_[e.network] = e.up;
  std::string name = e.network >= 0 && e.network < static_cast<int>(config_.networks.size())
                         ? config_.networks[e.network].first
                         : "?";
  event("NETWORK_STATE", name, "", e.up ? "up" : "down", e.up ? "carrier returned" : "carrier lost");
}
void Core::handle(LunCompleted& e) {
  LunQueue* queue = quorum_.witnesses().queue_of(e.result);
  if (queue == nullptr) queue = successor_.awaits(e.result) ? &successor_ : &lane_;
  queue->on_result(std::move(e.result), now_);
}

void Core::handle(const MonitorStarted& e) {
  lease_enforcement_.on_monitor_started(e.monitor);
  failover_.on_monitor_started(e);
}
void Core::handle(const MonitorDied& e) {
  lease_enforcement_.on_monitor_died(e.monitor);
  if (e.monitor.empty()) fencing_.promises().on_watchdog_report(std::nullopt);
  maintenance_.look_again();
  if (!e.asked)
    event("MONITOR_STATE", config_.node_name, "running", "died",
          e.monitor.empty() ? e.why : "monitor " + e.monitor + ": " + e.why);
  failover_.on_monitor_died(e, now_);
}
void Core::handle(const LeftSwept& e) {
  NameFilter names;
  for (const auto& left : e.left) names.add(left.resource);
  membership_.set_left(std::move(names));
  failover_.on_left_swept(e, now_);
}
void Core::handle(const MonitorSaid& e) {
  if (e.message.has_report()) {
    failover_.on_report(e.message.report(), now_);
    fencing_.promises().look_again();
  }
  if (e.message.has_watchdog()) fencing_.promises().on_watchdog_report(e.message.watchdog());
  if (e.message.confirmed() != 0) {
    lease_enforcement_.on_confirmed(e.monitor, e.message.confirmed());
    maintenance_.look_again();
  }
  if (e.message.has_log()) {
    monitor::LogLine& line = out_.monitor_log.emplace_back(e.message.log());
    line.set_text(without_secrets_of(tree(), line.resource(), line.text()));
  }
}
void Core::handle(const LoadSampled& e) {
  load_ = e.load;
  wire::Load load;
  load.set_cpu_percent(e.load.cpu_percent);
  load.set_memory_percent(e.load.memory_percent);
  load.set_pressure_percent(e.load.pressure_percent);
  membership_.set_load(load);
}

void Core::handle(const ReadinessChecked& e) {
  for (const auto& name : e.devices_to_test) fencing_.suspect_device(node_named(tree(), name));
  readiness_.on_checked(e, membership_.phase() == Phase::member && updates_.ready() && !leaving(), now_);
}

void Core::handle(const StopRequested& e) {
  api_handler_.end_holds();  // They must not delay a shutdown of the operating system.
  if (!std::holds_alternative<Serving>(life_)) return;
  if (e.restart && now_ + restart_allowance < lease_enforcement_.prolonged_until())
    return leave_for_restart(e.why);
  begin_stopping(e.why);
  out_.trace.push_back("stopping: " + e.why);
}

void Core::begin_stopping(const std::string& reason) {
  life_ = Stopping{reason, now_ + stop_limit(), now_ + stop_notice_max, now_ + stop_join_max};
  membership_.set_stopping();
  fencing_.promises().look_again();
}

void Core::extend_authority() {
  if (lease_enforcement_.gates_closed(now_))
    on_must_leave("the write gates closed while holdfastd was stalled");
  if (const auto lease = lease_enforcement_.renew_gates(now_)) out_.gates = lease;
  // The grant goes first, because orders of this step may need it.
  if (auto grant = lease_enforcement_.grant(now_, in_view()))
    out_.monitor.insert(out_.monitor.begin(), std::move(*grant));
}

Duration Core::stop_limit() const {
  const uint64_t minutes = tree().number("cluster", cluster::ShutdownTimeoutInMinutes);
  if (minutes == 0) return config_.stop_timeout;
  return Duration::seconds(static_cast<int64_t>(std::min<uint64_t>(minutes, 1440) * 60));
}

// Applies changed timing before any decision uses it.
void Core::obey_timing() {
  if (const uint64_t level = tree().number("cluster", cluster::ClusterLogLevel, own_log_level);
      level != log_level_)
    out_.log_level = log_level_ = level;
  const Timing timing = timing_from(tree());
  if (!(timing == membership_.timing())) lease_enforcement_.hurry();
  membership_.set_timing(timing, now_);
  updates_.set_ack_timeout(timing.update_timeout);
}

// Executes the requests that the database has for this node.
void Core::obey_database() {
  const std::string own = node_path(config_.self);
  if (!updates_.ready()) return;
  if (functional_level() > functional_level_max) on_must_leave(too_old(functional_level()));
  follow_addresses(tree());
  if (const auto* serving = std::get_if<Serving>(&life_);
      serving != nullptr && knows_database_ && !serving->takes_back_stop && tree().get(own, node::Stopping)) {
    begin_stopping("an administrator stopped the node");
    std::get<Stopping>(life_).told = std::get<Stopping>(life_).committed = true;
  }
  if (!tree().exists(own) && !leaving() && tree().exists("nodes")) leave_evicted();
  if (const NodeId to{tree().get("cluster", cluster::QuorumMoveTo)};
      !to.is_none() && membership_.moves_quorum()) {
    Edit edit;
    edit.unset("cluster", cluster::QuorumMoveTo).require_equal("cluster", cluster::QuorumMoveTo, to.value);
    if (to == membership_.view().owner || membership_.reaches_lun(to)) {
      propose(edit.done(), fmt::format("start moving the quorum to {}", node_name(to)),
              [this, to](const Status& ok) {
                if (ok) membership_.move_quorum(to, now_);
              });
    } else {
      edit.set("cluster", cluster::QuorumMoveResult,
               fmt::format("{} cannot reach the quorum LUN", node_name(to)));
      propose(edit.done(), fmt::format("cancel the move of the quorum to {}", node_name(to)), {});
    }
  }
  if (membership_.is_owner() && tree().get("cluster", cluster::Shutdown)) {
    Edit edit;
    for (const auto& node : all_nodes(tree()))
      edit.require_key(node.key).set(node.key, node::Stopping, uint64_t{1});
    edit.unset("cluster", cluster::Shutdown);
    propose(edit.done(), "shutdown of the cluster: every node stops", {});
  }
}

// Without the quorum LUN, the cluster cannot survive the departure of any member. When a member is asked to
// stop during a long outage, all members therefore stop their resources while their leases are still valid.
void Core::follow_lun_outage() {
  bool lost = takes_part() && !quorum_.reaches();
  bool member_stops = false;
  if (lost)
    for (const auto& [id, peer] : membership_.peers()) {
      if (!membership_.view().contains(id, peer.incarnation)) continue;
      lost = lost && !peer.reaches_lun;
      member_stops = member_stops || peer.stopping;
    }
  if (!lost)
    lun_lost_at_ = {};
  else if (lun_lost_at_.is_never())
    lun_lost_at_ = now_;
  const bool cluster_stops =
      lost && member_stops && now_ - lun_lost_at_ >= membership_.timing().quorum_stall_max;
  failover_.set_stopping(cluster_stops || std::holds_alternative<Stopping>(life_));
}

bool Core::can_leave(const Stopping& stopping) const {
  const bool notice_over = now_ >= stopping.notice_until;
  if (!lun_lost_at_.is_never())
    return notice_over && failover_.all_stopped() && !guards_alone() &&
           std::none_of(membership_.peers().begin(), membership_.peers().end(), [&](const auto& peer) {
             return peer.second.runs_resources &&
                    membership_.view().contains(peer.first, peer.second.incarnation);
           });
  if (!ready() || !stopping.told || !failover_.owns_nothing()) return false;
  // Without the flag, the others would count this departure towards a quarantine.
  if (!notice_over && !stopping.committed) return false;
  // The others would wait for a reset that does not come.
  if (!groups_promised_by(tree(), config_.self).empty()) return false;
  // No other node takes over the groups of a node in maintenance.
  if (in_maintenance(tree(), config_.self)) return false;
  // When all nodes stop, the quorum owner leaves last and marks the LUN as shut down.
  if (membership_.is_owner())
    for (NodeId id : members())
      if (id != config_.self && tree().get(node_path(id), node::Stopping)) return false;
  // A client that waits for the shutdown needs its answer from this node.
  if (api_handler_.is_awaited(Wait::Kind::all_offline) || api_handler_.awaits_moved_groups()) return false;
  // A node forms at once after a shutdown, so the leases of removed nodes must have expired.
  return !guards_alone();
}

bool Core::may_be_in_maintenance() const {
  if (knows_database_) return in_maintenance(tree(), config_.self);
  return config_.was_in_maintenance || failover_.on_probation();
}

void Core::continue_stopping() {
  auto* stopping = std::get_if<Stopping>(&life_);
  if (stopping == nullptr) return;
  const bool member = membership_.phase() == Phase::member && updates_.ready();
  if (member && !stopping->told) {
    stopping->told = true;
    const std::string own = node_path(config_.self);  // An eviction may be removing this key.
    propose(Edit().require_key(own).set(own, node::Stopping, true).done(), stopping->reason,
            [this](const Status& ok) {
              if (auto* again = std::get_if<Stopping>(&life_); again != nullptr)
                again->told = again->committed = ok.has_value();
            });
    stopping = std::get_if<Stopping>(&life_);  // On a single node, the proposal has already completed.
    if (stopping == nullptr) return;
  }
  const bool drained = can_leave(*stopping);
  const bool outside = membership_.phase() == Phase::joining || membership_.phase() == Phase::forming ||
                       !majority_log_.refusal().empty();
  // Only a member can end its maintenance. Otherwise the groups would stay down until the maintenance expires.
  if (outside && may_be_in_maintenance() && now_ < stopping->join_until) return;
  if (!drained && !outside && now_ < stopping->deadline) return;
  if (drained && membership_.view().members.size() == 1 && majority_log_.has_unmarked_witness()) {  // W16
    stopping->marks_until = std::min(stopping->marks_until, now_ + last_marks_wait);
    if (now_ < stopping->marks_until) return;
  }
  if (!drained && !outside)
    out_.trace.push_back("The orderly stop timed out, so the resources are stopped by force");
  Leaving& leaving = begin_leaving(std::string(stopping->reason));
  const std::string reason = leaving.reason;
  if (membership_.view().members.size() > 1 || !drained) leaving.quorum = Leaving::Quorum::resigned;
  failover_.on_lost_membership(now_);
  if (drained || outside) membership_.leave(reason, now_);
  if (drained) membership_.resources_ended(now_);
}

bool Core::guards_alone() const {
  return membership_.view().members.size() == 1 && now_ < failover_.guard_until();
}

Leaving& Core::begin_leaving(const std::string& reason, bool hands_over) {
  const bool was_asked = hands_over || std::holds_alternative<Stopping>(life_);
  if (was_asked && !hands_over && may_be_in_maintenance())
    out_.trace.push_back(
        fmt::format("Cannot end the node maintenance: the cluster did not confirm the stop. The groups may "
                    "stay down until "
                    "it expires. After holdfastd has exited, run on another node: holdfast node maintenance "
                    "{} --off --force",
                    config_.node_name));
  auto& leaving = life_.emplace<Leaving>(Leaving{reason, now_ + leave_max, was_asked});
  leaving.hands_over = hands_over;
  fencing_.power().cancel();
  if (!hands_over && now_ < lease_enforcement_.prolonged_until()) lease_enforcement_.prolong({});
  updates_.pause();
  return leaving;
}

// A single node marks an orderly stop on the quorum disk, so that its next incarnation forms at once.
void Core::leave_for_restart(const std::string& why) {
  const std::string reason = fmt::format("{}; the resources keep running in node maintenance", why);
  const bool alone = ready() && membership_.view().members.size() == 1 && !guards_alone();
  Leaving& leaving = begin_leaving(reason, true);
  if (!alone) {
    leaving.quorum = Leaving::Quorum::resigned;
    quorum_.observe();
  }
  membership_.leave(reason, now_);
}

// The evicting node may have died before it updated the superblock, so that this node formed the cluster. It
// then marks an orderly stop and lists the remaining nodes, which would otherwise wait for it.
void Core::leave_evicted() {
  const std::string reason = "this node was evicted from the cluster";
  const bool alone = membership_.is_owner() && membership_.view().members.size() == 1;
  if (!alone || !failover_.local_all_offline()) return on_must_leave(reason);
  if (guards_alone()) {
    tree_changed_ = true;  // Check again in the next step.
    return;
  }
  begin_leaving(reason);
  event("CLUSTER_STATE", config_.node_name, "member", "left", reason);
  failover_.on_lost_membership(now_);
}

// A resource that failed to stop runs twice once another node owns its group, so this machine must reset.
void Core::leave_for_reset() {
  if (!config_.has_watchdog || !takes_part() || failover_.beside_owner().empty()) return;
  on_must_leave(
      fmt::format("resource '{}' failed to stop here, and its group is on another node. The watchdog will "
                  "reset this machine",
                  failover_.beside_owner()));
  std::get<Leaving>(life_).wants_reset = true;
}

void Core::on_must_leave(const std::string& reason) {
  if (leaving()) return;
  begin_leaving(reason).quorum = Leaving::Quorum::resigned;
  // Stop the disk heartbeat, because a target that forgets its reservations would accept it.
  quorum_.observe();
  membership_.leave(reason, now_);
  event("CLUSTER_STATE", config_.node_name, "member", "left", reason);
  // Notify the monitor at once. It never shortens a lease, so its current grant simply expires.
  lease_enforcement_.hurry();
  failover_.on_lost_membership(now_);
}

// W6. The witness of this node may stop right after holdfastd, and the last member may still need it.
bool Core::awaits_shutdown_mark() const {
  const auto& seen = quorum_.observation();
  if (!seen || seen->head.superblock.orderly_shutdown() || !quorum_.reaches() || members().size() < 2)
    return false;
  for (const NodeId id : members())
    if (!tree().get(node_path(id), node::Stopping)) return false;
  for (const auto& [id, peer] : membership_.peers())  // The cluster may have started again.
    if (peer.phase == Phase::member && !peer.stopping && peer.epoch > membership_.view().epoch.value)
      return false;
  const auto is_local = [&](const std::string& device) {
    return node_of_witness(device) == config_.node_name;
  };
  return quorum_.has_witnesses() ? std::ranges::any_of(tree().get("cluster", cluster::Witnesses), is_local)
                                 : is_local(config_.quorum_device);
}

void Core::continue_leaving() {
  auto* leaving = std::get_if<Leaving>(&life_);
  if (leaving == nullptr) return;
  const bool ended = failover_.local_all_offline(), late = now_ >= leaving->deadline;
  if (!ended && !late && !leaving->hands_over) return;
  using Quorum = Leaving::Quorum;
  if (leaving->quorum == Quorum::held) {
    leaving->quorum = Quorum::being_resigned;
    quorum_.resign(node_ids(tree()), [this] {
      if (auto* still = std::get_if<Leaving>(&life_)) still->quorum = Quorum::resigned;
    });
  }
  if (leaving->quorum != Quorum::resigned && !late) return;
  if (membership_.phase() != Phase::leaving) membership_.leave(leaving->reason, now_);
  if (leaving->was_asked && !leaving->hands_over && !late && awaits_shutdown_mark()) {
    // The last member may need minutes to stop its groups. Its own time limit ends this wait.
    for (const auto& [id, peer] : membership_.peers())
      if (peer.stopping && !peer.going)
        leaving->deadline = std::max(leaving->deadline, peer.last_heard + leave_max);
    return;
  }
  if (ended) membership_.resources_ended(now_);
  out_.incarnation_ended = IncarnationEnded{leaving->reason, leaving->was_asked, leaving->wants_reset,
                                            membership_.stood_still(), leaving->hands_over};
  life_ = Over{leaving->reason};
  api_handler_.close(out_.incarnation_ended->reason, ended);
}

void Core::handle(const TransactionAsked& e) {
  propose(e.transaction, e.cause, e.done);
}

void Core::check_invariants() const {
  membership_.check_invariants();
  updates_.check_invariants();
  failover_.check_invariants();
}

void Core::check_configured() const {
  HOLDFAST_ASSERT(configured_ == read_configured());
}

}  // namespace holdfast::core
