// The callbacks by which the managers notify each other.
#include "base/text/counted.h"
#include "core/cluster/core.h"
#include "model/codes/released_text.h"
#include "model/fencing/resets.h"
#include "model/lun/lineage.h"
#include "model/properties/fields.h"
#include "model/quorum/witnesses.h"

#include <utility>

namespace holdfast::core {
namespace {

// Windows event id of a kind and its new value, 0 where there is none.
uint32_t classic_event_id(const std::string& kind, const std::string& value) {
  if (kind == "NODE_REMOVED") return 1135;
  if (kind == "QUORUM_STATE" && value == "lost") return 1177;
  if (kind == "MONITOR_STATE" && value == "died") return 1146;
  if (kind == "RESOURCE_STATE" && value == "Failed") return 1069;
  if (kind == "GROUP_STATE" && value == "Failed") return 1205;
  if (kind == "CLUSTER_STATE" && value == "left") return 1006;
  return 0;
}

}  // namespace

// --- quorum ---

void Core::on_arbitrated(const ArbitrationResult& result) {
  static constexpr const char* names[] = {"won", "lost", "unreachable"};
  const char* outcome = names[static_cast<int>(result.outcome)];
  std::string cause =
      result.reason.empty() ? fmt::format("arbitration took {} us", result.contest.us()) : result.reason;
  if (result.retries > 0)
    cause +=
        fmt::format("; retried {}, last error: {}", counted(result.retries, "time"), result.retry_reason);
  event("QUORUM_STATE", "epoch " + std::to_string(result.epoch.value), "", outcome, cause);
  // In node maintenance, the resources have outlived holdfastd.
  if (result.outcome == ArbitrationResult::Outcome::won && membership_.forms_after_crash() &&
      !runs_resources())
    event("CLUSTER_STATE", "epoch " + std::to_string(result.epoch.value), "", "restarted",
          "the whole cluster was down, and had not shut down cleanly");
  membership_.on_arbitrated(result, now_);
}
void Core::on_rekey_needed(const std::string& reason) {
  event("QUORUM_STATE", "quorum", "held", "re-key", reason);
}
void Core::on_superseded(const std::string& reason) {
  quorum_.observe();  // This also applies to a node that is already leaving.
  on_must_leave("quorum lost: " + reason);
}

void Core::on_device_replaced(const std::string& device) {
  out_.quorum_device = device;
  event("QUORUM_DEVICE", "quorum", config_.quorum_device, device, "the quorum was moved to another LUN");
  config_.quorum_kind = "lun";
  config_.quorum_device = device;
}

// --- membership ---

void Core::send_heartbeat(NodeId to, const wire::Heartbeat& hb) {
  out_.datagrams.push_back({to, hb.SerializeAsString()});
}

void Core::on_regroup_begun(RegroupCause cause, const std::string& detail) {
  regroup_at_ = now_;
  updates_.pause();
  membership_.set_ready(false);
  event("REGROUP", "epoch " + std::to_string(membership_.view().epoch.value), "stable", to_string(cause),
        detail);
  if (cause != RegroupCause::heartbeat_timeout) return;
  out_.events.back().set_silent_nodes(node_names(membership_.silent_members(now_)));
  out_.events.back().set_silence_ms(static_cast<uint32_t>(membership_.timing().heartbeat_timeout.ms()));
}

void Core::on_view_installed(const View& previous, const View& now, NodeSet removed) {
  out_.new_epoch = now.epoch.value;
  event("VIEW", now.text(), previous.text(), now.text(),
        fmt::format("regroup took {} us", membership_.last_regroup().us()));
  for (NodeId id : removed) event("NODE_REMOVED", node_name(id), "Up", "Down", phase_text());
  for (NodeId id : now.set() - previous.set())
    if (id != config_.self) event("NODE_STATE", node_name(id), "Down", "Up", "joined");
  lease_enforcement_.hurry();  // The monitor may be waiting for the lease of this view.
  failover_.on_view(previous.set(), removed, now.set(), now_);
  fencing_.on_view(now.set());
  confirmation_.reset();
  checkpoints_.on_view();
  replacement_.on_view();
  witness_change_.on_view();
  if (quorum_.has_witnesses()) updates_.use_log(majority_log_);
  const auto& seen = quorum_.observation();
  disk::Superblock superblock = seen ? seen->head.superblock : disk::Superblock{};
  updates_.set_logged_mark(quorum_.logged_mark());
  updates_.on_view(now, now.owner == config_.self ? &superblock : nullptr, now_);
}

bool Core::may_be_worse_than(NodeSet rivals) const {
  bool has_link = config_.networks.empty();
  for (int i = 0; i < static_cast<int>(config_.networks.size()); ++i)
    has_link = has_link || !network_up_.contains(i) || network_up_.at(i);
  return connectivity_.may_be_worse_than(rivals, has_link, now_);
}

NodeSet Core::read_configured() const {
  NodeSet set = NodeSet::of(config_.self) | node_ids(tree());
  if (tree().exists("nodes")) return set;
  for (const auto& [id, name] : config_.peers) set.add(id);
  return set;
}

std::string Core::node_name(NodeId id) const {
  std::string name = tree().get(node_path(id), node::Name);
  if (!name.empty()) return name;
  auto it = config_.peers.find(id);
  return it != config_.peers.end() ? it->second
         : id == config_.self      ? config_.node_name
                                   : "node " + std::to_string(id.value);
}

// --- updates ---

void Core::send_peers(NodeSet to, wire::Peer& message) {
  if (to.empty()) return;
  message.set_epoch(membership_.view().epoch.value);
  const std::string payload = message.SerializeAsString();
  for (NodeId id : to) out_.messages.push_back({id, message.epoch(), payload});
}

void Core::on_committed_update(wire::Update update, std::vector<ChangeNotice> notices) {
  membership_.set_applied(Sequence{update.sequence()});
  tree_changed_ = true;
  confirmation_.look_again();
  bool nodes = false, cluster = false;
  for (const auto& n : notices) {
    if (auto* serving = std::get_if<Serving>(&life_);
        serving != nullptr && n.name == node::Stopping && n.key == node_path(config_.self))
      serving->takes_back_stop = false;
    nodes = nodes || n.key.starts_with("nodes") || n.key.starts_with("revoked");
    cluster = cluster || n.key == "cluster";
    if (n.kind == ChangeNotice::Kind::key_deleted && parent_path(n.key) == "resources")
      checkpoints_.deleted(n.key.substr(n.key.find('/') + 1));
    if (n.kind == ChangeNotice::Kind::key_deleted && parent_path(n.key) == "groups")
      connectivity_.forget_group(n.key.substr(n.key.find('/') + 1));
    if (n.name == resource::CheckpointFiles ||
        (n.kind == ChangeNotice::Kind::key_created && n.key.starts_with("resources/")) ||
        n.key.find("/Checkpoints/") != std::string::npos)
      checkpoints_.look_again();
  }
  if (cluster) obey_timing();
  if (cluster) witness_change_.look_again();
  if (nodes) {
    out_.nodes_changed = roster_due_ = true;
    maintenance_.look_again();
    connectivity_.look_again();
    configured_ = read_configured();
  }
  if (!leaving()) failover_.on_committed(notices, now_);
  fencing_.on_committed(notices);
  if (updates_.busy()) failover_.defer(now_);
  out_.replica.push_back({std::move(update), false, std::move(notices), knows_database_, now_, wall_ms_});
}

// The node list counts only after recovery. A checkpoint may predate a member that must still receive the
// rest of the recovery.
void Core::on_tree_replaced() {
  if (relate_replica(membership_.replica(), tree(), updates_.committed()) == ReplicaRelation::rebuilt)
    set_aside_replica();
  out_.replica.push_back({std::nullopt, true, {}, false, now_, wall_ms_});
  membership_.set_applied(updates_.committed());
  configured_ = read_configured();
  tree_changed_ = true;
  confirmation_.look_again();
  obey_timing();
}

bool Core::has_diverged(const wire::ReplicaState& replica) const {
  return relate_replica(replica, tree(), updates_.committed()) == ReplicaRelation::diverged;
}

void Core::set_aside_replica() {
  if (!config_.archive) return;
  out_.set_aside = std::exchange(config_.archive, nullptr);
  event("CLUSTER_STATE", config_.node_name, "", "replica set aside",
        fmt::format("the cluster does not continue from update {} of this node", out_.set_aside->sequence()));
}

// Must precede every other update of a cluster that has just formed.
void Core::mark_start() {
  if (!membership_.is_owner() || !quorum_.observation()) return;
  const disk::Superblock& superblock = quorum_.observation()->head.superblock;
  start_marker_due_ =
      start_marker_due_ || !knows_database_ || quorum_created_ms(tree()) != superblock.created_wall_ms();
  if (!start_marker_due_) return;
  propose(add_start_marker(tree(), config_.incarnation.value, superblock), "record the start of the cluster",
          [this](const Status& done) {
            if (done || done.error().code == ErrorCode::conflict) start_marker_due_ = false;
          });
}

void Core::on_recovered(Instant now) {
  if (has_diverged(membership_.replica())) set_aside_replica();
  config_.archive.reset();
  membership_.set_quorum_created(quorum_created_ms(tree()));
  mark_start();
  const std::string own = node_path(config_.self);
  membership_.set_applied(updates_.committed());
  membership_.set_ready(tree().exists(own));  // An evicted node admits no others, and leaves at once.
  out_.nodes_changed = true;
  tree_changed_ = true;
  event("CLUSTER_STATE", membership_.view().text(), "", "ready",
        regroup_at_.is_never()
            ? "recovered"
            : fmt::format("ready {} us after the regroup began", (now - regroup_at_).us()));
  // Clear the Stopping flag of a node that has restarted.
  if (auto* serving = std::get_if<Serving>(&life_);
      serving != nullptr && !knows_database_ && tree().get(own, node::Stopping)) {
    serving->takes_back_stop = true;
    propose(Edit().unset(own, node::Stopping).require_key(own).done(),
            fmt::format("node {} is back", config_.node_name), {});
  }
  const std::vector<std::string> codes(config_.protection.begin(), config_.protection.end());
  const std::string text = released_protection_text(config_.protection);
  if (!knows_database_ &&
      (tree().get(own, node::Protection) != text || tree().get(own, node::ProtectionCodes) != codes))
    propose(Edit()
                .set(own, node::Protection, text)
                .set(own, node::ProtectionCodes, codes)
                .require_key(own)
                .done(),
            fmt::format("record the protection of node {}", config_.node_name), {});
  knows_database_ = true;
  offer_roster(connected_);
  failover_.on_ready(now);
  fencing_.on_ready();
  maintenance_.look_again();
  confirmation_.look_again();
}

void Core::on_members_late(NodeSet late) {
  membership_.accuse(late, now_);
}

void Core::on_log_trouble(const std::string& reason) {
  out_.trace.push_back(fmt::format(
      "Cannot use the log on the quorum: {}. Retrying; check the quorum with: holdfast quorum status",
      reason));
  quorum_.on_io_failed(reason);
}

void Core::on_replica_broken(const std::string& reason) {
  on_must_leave(fmt::format("the replica of this node is unusable: {}", reason));
}

// --- failover ---

Load Core::load_of(NodeId node) const {
  if (node == config_.self) return load_;
  auto it = membership_.peers().find(node);
  if (it == membership_.peers().end()) return {};
  const wire::Load& load = it->second.load;
  return Load{load.cpu_percent(), load.memory_percent(), load.pressure_percent()};
}

bool Core::reports_left(NodeId node, const std::string& resource) const {
  const auto peer = membership_.peers().find(node);
  if (peer == membership_.peers().end() || !peer->second.left.may_contain(resource)) return false;
  if (now_ - peer->second.last_heard < membership_.timing().heartbeat_timeout) return true;
  // The last heartbeat is obsolete after a power-off or a reset.
  const Tree::Key& key = tree().key(node_path(node));
  const bool was_reset =
      key.get(node::ResetJoins) != 0 && key.get(node::ResetJoins) == key.get(node::Joins) &&
      tree().get(group_path(tree().get(resource_path(resource), resource::Group)), group::AwaitReset);
  return !was_reset && !is_recorded_as_off(tree(), node);
}

ResetPromises::Callbacks Core::promise_callbacks() {
  return {[this](const std::string& group) { return failover_.is_active(group); },
          [this] { return std::holds_alternative<Stopping>(life_); },
          [this](const monitor::ResetRequest& request) { lease_enforcement_.request_reset(request); },
          [this] { failover_.look_again(); }};
}

NodeSet Core::arriving() const {
  NodeSet nodes;
  for (const auto& [id, incarnation] : membership_.view().members) {
    const auto peer = membership_.peers().find(id);
    const bool records =
        id == config_.self || (peer != membership_.peers().end() && peer->second.records_incarnation);
    const Tree::Key* key = tree().find(node_path(id));
    if (records && key != nullptr && key->get(node::JoinedAs) != incarnation.value) nodes.add(id);
  }
  return nodes;
}

LiveFacts Core::live_facts() const {
  LiveFacts facts{.arriving = arriving(), .overdue = readiness_.overdue_nodes(now_)};
  for (const NodeId id : members())
    if (!membership_.reaches_lun(id) || quorum_.degraded() || !lun_lost_at_.is_never())
      facts.cut_from_quorum.add(id);
  api::QuorumStatus quorum;
  if (quorum_.has_witnesses()) fill_witnesses(&quorum);
  for (const auto& witness : quorum.witnesses())
    for (const auto& node : all_nodes(tree()))
      if (witness.state() != "current" || is_in(node.name, witness.unreachable_from()))
        facts.broken_paths.push_back(witness_path(node.id, witness.device()));
  return facts;
}

Instant Core::member_since(NodeId node) const {
  const auto peer = membership_.peers().find(node);
  return peer == membership_.peers().end() ? Instant() : peer->second.member_since;
}

bool Core::sound(NodeId node) const {
  if (node == config_.self) return quorum_.reaches();
  auto peer = membership_.peers().find(node);
  if (peer == membership_.peers().end() || !peer->second.reaches_lun) return false;
  for (size_t i = 0; i < std::min(config_.networks.size(), networks_max); ++i)
    if (now_ - peer->second.last_heard_on[i] >= membership_.timing().heartbeat_timeout) return false;
  return true;
}

void Core::propose(const Transaction& transaction, std::string cause,
                   std::function<void(const Status&)> done) {
  updates_.submit(transaction, std::move(cause), now_,
                  [done = std::move(done)](const Status& status, Sequence) {
                    if (done) done(status);
                  });
}

void Core::order(monitor::Order order) {
  monitor::ToMonitor m;
  *m.mutable_order() = std::move(order);
  out_.monitor.push_back(std::move(m));
}

Extent Core::file_region() const {
  const auto& seen = quorum_.observation();
  const uint64_t bytes = quorum_.has_witnesses() ? quorum_.witnesses().smallest_bytes() : lane_.lun_bytes;
  return seen ? core::file_region(seen->head.superblock, bytes) : Extent{};
}

void Core::send_to_locker(const wire::CheckpointPut& put) {
  wire::Peer m;
  *m.mutable_checkpoint_put() = put;
  send_peers(NodeSet::of(membership_.view().owner), m);
}

void Core::event(std::string kind, std::string object, std::string old_value, std::string new_value,
                 std::string cause) {
  api::Event e;
  e.set_wall_time_ms(wall_ms_);
  e.set_boottime_ns(static_cast<uint64_t>(now_.ns));
  e.set_classic_id(classic_event_id(kind, new_value));
  e.set_kind(std::move(kind));
  e.set_object(std::move(object));
  e.set_old_value(std::move(old_value));
  e.set_new_value(std::move(new_value));
  e.set_cause(std::move(cause));
  out_.events.push_back(std::move(e));
}

}  // namespace holdfast::core
