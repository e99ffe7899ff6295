// The runtime part of this node's status.
#include <algorithm>

#include "base/version.h"
#include "base/witness_name.h"
#include "build_config.h"
#include "core/cluster/core.h"
#include "core/failover/placement/policy.h"
#include "core/status/witness_status.h"
#include "model/health/problem_kinds.h"
#include "model/time/local_time.h"

namespace holdfast::core {

namespace {

// Backups are normally made daily.
constexpr uint64_t backup_age_max_ms = uint64_t{7} * 86'400'000;
// The owner needs a moment to publish the starts that have waited for the leases.
constexpr Duration start_published_within = Duration::seconds(1);

void warn_of_quarantines(const Tree& tree, uint64_t wall_ms, api::Status* status) {
  for (const auto& node : all_nodes(tree))
    if (failover::is_quarantined(tree, node.id, wall_ms))
      warn(status, warning::node_quarantined, {.node = node.name},
           fmt::format("node '{}' is in quarantine until {} because it failed too often within an hour "
                       "(QuarantineThreshold). It gets groups only as a last resort",
                       node.name,
                       day_and_time(tree.get("cluster", cluster::TimeZone),
                                    tree.get(node.key, node::QuarantinedUntil))),
           fmt::format("Lift the quarantine with: holdfast node resume {}", node.name));
}

void warn_of_old_backups(const Tree& tree, uint64_t wall_ms, api::Status* status) {
  uint64_t newest = 0;
  for (const auto& node : all_nodes(tree)) newest = std::max(newest, tree.get(node.key, node::BackupTime));
  if (newest != 0 && newest + backup_age_max_ms < wall_ms && tree.get("cluster", cluster::BackupKeep) != 0)
    warn(status, warning::backup_old, {}, "no node has made a backup for a week",
         "Set BackupKeep=0 if you need none, or check: systemctl status holdfast-backup.timer");
}

}  // namespace

bool Core::in_view() const {
  return !leaving() && (membership_.phase() == Phase::member || membership_.phase() == Phase::regroup);
}

bool Core::takes_part() const {
  return in_view() && knows_database_;
}

bool Core::reads_database() const {
  return in_view() && !knows_database_;
}

std::string Core::phase_text() const {
  if (leaving()) return "leaving";
  return to_string(reads_database() ? Phase::joining : membership_.phase());
}

std::string Core::phase_reason() const {
  if (const auto* leaving = std::get_if<Leaving>(&life_)) return leaving->reason;
  if (const auto* over = std::get_if<Over>(&life_)) return over->reason;
  if (!majority_log_.refusal().empty()) return majority_log_.refusal();
  return reads_database() ? "reading the database of the cluster" : membership_.phase_reason();
}

void Core::fill_part(api::Status* s) const {
  const auto& m = membership_;
  if (s->cluster_name().empty()) s->set_cluster_name(config_.cluster_name);
  if (s->cluster_id().empty()) s->set_cluster_id(config_.cluster_id);
  s->set_node_name(config_.node_name);
  s->set_node_id(static_cast<uint32_t>(config_.self.value));
  s->set_phase(phase_text());
  s->set_phase_reason(phase_reason());
  if (const auto& seen = quorum_.observation(); seen && quorum_.reaches() && m.phase() != Phase::member) {
    const NodeSet configured(seen->head.superblock.configured_nodes());
    s->set_evicted(!configured.empty() && !configured.contains(config_.self));
  }
  s->set_epoch(m.view().epoch.value);
}

void Core::fill_witnesses(api::QuorumStatus* status) const {
  const WitnessPool& pool = quorum_.witnesses();
  const auto witnesses = all_witnesses(pool.newest().witnesses());
  if (!witnesses.empty()) status->set_device(witnesses.front().device());
  if (!quorum_.reaches() && quorum_.mismatch().empty()) status->set_reason(pool.problems());
  const NodeId owner = takes_part() ? membership_.view().owner : config_.self;
  for (const auto& witness : witnesses) {
    auto& shown = *status->add_witnesses();
    shown.set_device(witness.device());
    shown.set_reason(pool.problem_of(witness));
    shown.set_diverged(pool.has_diverged(witness));
    describe_latency(membership_.latency_of(witness.id()), membership_.timing(), &shown);
    shown.set_is_missing(pool.is_missing(witness));
    if (const Witness* found = pool.find(witness.id()))
      for (const auto& name : found->queue.storage_system) shown.add_storage_system(name);
    for (const NodeId id : takes_part() ? members() : NodeSet::of(config_.self))
      if (!membership_.reaches_witness(id, witness.id())) shown.add_unreachable_from(node_name(id));
    const auto is_listed = [&](ListField list) {
      return is_in(witness.device(), tree().get("cluster", list));
    };
    if (is_listed(cluster::LostWitnesses) || (owner == config_.self && pool.is_lost(witness)))
      shown.set_state("lost");
    else if (!membership_.reaches_witness(owner, witness.id()))
      shown.set_state("unreachable");
    else
      shown.set_state(is_listed(cluster::FailedWitnesses) ? "behind" : "current");
  }
}

void Core::fill_runtime(api::Status* s) const {
  const auto& m = membership_;
  s->set_software(version_text());
  s->set_lease_remaining_ms((m.lease_until() - now_).ms());
  for (const auto& known : all_nodes(tree())) {
    const NodeId id = known.id;
    auto& node = *s->add_nodes();
    node.set_id(static_cast<uint32_t>(id.value));
    node.set_quorum_owner(id == m.view().owner);
    if (id == config_.self) {
      node.set_reaches_lun(quorum_.reaches());
      node.set_incarnation(m.incarnation().value);
      node.set_version_max(protocol_version_max);
      node.set_software(version_text());
      continue;
    }
    auto peer = m.peers().find(id);
    if (peer == m.peers().end()) continue;
    node.set_incarnation(peer->second.incarnation.value);
    const bool member = m.view().set().contains(id);
    const bool joins = !member && peer->second.phase == Phase::joining &&
                       now_ - peer->second.last_heard < m.timing().heartbeat_timeout;
    node.set_reaches_lun((member || joins) &&
                         peer->second.reaches_lun);  // The last report of a dead node is obsolete.
    node.set_version_max(peer->second.version_max);
    if (!peer->second.last_heard.is_never())
      node.set_heartbeat_age_ms(
          static_cast<uint32_t>(std::max<int64_t>(0, (now_ - peer->second.last_heard).ms())));
    auto software = software_.find(id);
    if (software != software_.end()) node.set_software(software->second);
    if (joins) {
      node.set_state(3);
      node.set_state_text("Joining");
    }
  }
  for (auto& name : failover_.held()) {
    auto* resource = s->add_resources();
    resource->set_name(std::move(name));
    resource->set_held(true);
  }
  space_reports_.fill(tree(), s);
  for (size_t i = 0; i < config_.networks.size(); ++i) {
    auto* n = s->add_networks();
    n->set_name(config_.networks[i].first);
    n->set_local_address(config_.networks[i].second);
    int reachable = 0, others = 0;
    for (NodeId id : m.view().set()) {
      if (id == config_.self) continue;
      ++others;
      auto peer = m.peers().find(id);
      if (peer != m.peers().end() && i < networks_max && !peer->second.last_heard_on[i].is_never() &&
          now_ - peer->second.last_heard_on[i] < m.timing().heartbeat_timeout) {
        ++reachable;
        n->add_reachable_nodes(static_cast<uint32_t>(id.value));
      }
    }
    auto up = network_up_.find(static_cast<int>(i));
    if (up != network_up_.end() && !up->second)
      n->set_state("down");
    else
      n->set_state(others == 0 ? "up" : reachable == others ? "up" : reachable == 0 ? "down" : "partitioned");
  }
  auto* q = s->mutable_quorum();
  q->set_kind(config_.quorum_kind);
  q->set_device(config_.quorum_device);
  q->set_owner(static_cast<uint32_t>(m.view().owner.value));
  q->set_epoch(m.view().epoch.value);
  q->set_last_sequence(updates_.committed().value);
  q->set_last_arbitration_us(static_cast<uint64_t>(quorum_.last_arbitration().us()));
  if (quorum_.holding()) {
    q->set_state(quorum_.degraded() ? "degraded" : "held");
    q->set_reason(quorum_.degraded() ? quorum_.degraded_reason() : "");
    q->set_key(quorum_.key().value);
    q->set_log_used_bytes(updates_.log().used_bytes());
    q->set_log_size_bytes(updates_.log().ring_bytes());
    for (auto key : quorum_.registered()) q->add_registered_keys(to_string(key));
  } else {
    q->set_state(quorum_.reaches() ? "observed" : "unreachable");
    if (!quorum_.reaches()) q->set_reason(quorum_.mismatch().empty() ? lane_.last_error : quorum_.mismatch());
  }
  const Extent files = file_region();
  q->set_file_offset_bytes(files.offset_bytes);
  q->set_file_space_bytes(files.size_bytes);
  if (quorum_.has_witnesses()) fill_witnesses(q);
  size_t broken = 0;
  for (const auto& path : quorum_paths_) {
    auto* p = q->add_paths();
    p->set_name(path.name);
    p->set_in_use(path.in_use);
    p->set_error(path.error);
    broken += path.error.empty() ? 0 : 1;
  }
  if (quorum_paths_.size() > 1 && broken + 1 >= quorum_paths_.size())
    warn(s, warning::quorum_paths_failed, {.node = s->node_name()},
         fmt::format("node '{}' has {} paths to the quorum LUN, and {}", s->node_name(), quorum_paths_.size(),
                     broken == quorum_paths_.size() ? "none works" : "only one is left"),
         fmt::format("Check them with: holdfast --node {} quorum status", s->node_name()));
  const auto warn_of_missing_reset = [&](const LunQueue& queue) {
    if (queue.fencing_problem)
      warn(s, warning::quorum_reset_missing, {.node = s->node_name()},
           fmt::format("node '{}' cannot take over the quorum safely: {}", s->node_name(),
                       queue.fencing_problem->message),
           queue.fencing_problem->hint);
  };
  if (!quorum_.has_witnesses()) warn_of_missing_reset(lane_);
  for (const auto& witness : all_witnesses(quorum_.witnesses().newest().witnesses()))
    if (const Witness* found = quorum_.witnesses().find(witness.id())) warn_of_missing_reset(found->queue);
  if (!quorum_.proven_at().is_never())
    q->set_beacon_age_ms(static_cast<uint64_t>(std::max<int64_t>(0, (now_ - quorum_.proven_at()).ms())));
  for (const NodeId id : m.view().set()) {
    const auto peer = m.peers().find(id);
    const Instant until = id == config_.self        ? failover_.guard_until()
                          : peer != m.peers().end() ? peer->second.guard_until
                                                    : Instant();
    if (!until.is_never() && now_ < until + start_published_within)
      *s->add_findings() = make_warning(finding::lease_wait, {.node = node_name(id)},
                                        "the start waits until the leases of earlier owners have expired");
  }
  warn_of_old_backups(tree(), wall_ms_, s);
  warn_of_quarantines(tree(), wall_ms_, s);
  const char* only_device = is_file_witness(config_.quorum_device) ? "witness" : "quorum LUN";
  if (lun_lost_at_.is_never())
    for (const NodeId id : m.view().set())
      if (!m.reaches_lun(id))
        warn(s, warning::quorum_unreachable, {.node = node_name(id)},
             fmt::format("node '{}' cannot reach {}", node_name(id),
                         quorum_.has_witnesses() ? "a majority of the witnesses"
                                                 : fmt::format("the current {}", only_device)),
             fmt::format("Check it with: holdfast --node {} quorum status", node_name(id)));
  for (const NodeId id : m.diverged())
    warn(s, warning::replica_diverged, {.node = node_name(id)},
         fmt::format("node '{}' cannot join: its replica has updates that the cluster lacks", node_name(id)),
         "See " HOLDFAST_DOC_DIR "/troubleshooting/quorum-rolled-back.md");
  if (quorum_.degraded() || !lun_lost_at_.is_never())
    warn(s, warning::quorum_degraded, {},
         with_reason(quorum_.has_witnesses() ? "no majority of the witnesses answers"
                                             : fmt::format("the {} does not answer", only_device),
                     q->reason()) +
             ". Changes and failovers wait",
         "Check the quorum with: holdfast quorum status");
  for (const auto& [name, value] : std::initializer_list<std::pair<const char*, uint64_t>>{
           {"updates-ordered", updates_.ordered_total()},
           {"regroup-cause-last", static_cast<uint64_t>(m.last_cause())}}) {
    auto* c = s->add_counters();
    c->set_name(name);
    c->set_value(value);
  }
}

}  // namespace holdfast::core
