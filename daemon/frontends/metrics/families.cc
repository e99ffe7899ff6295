#include "frontends/metrics/families.h"

#include <map>

#include "base/disk_identity.h"
#include "frontends/metrics/exposition.h"

namespace holdfast::metrics {
namespace {

void add_nodes(const api::Status& s, Exposition& out) {
  out.gauge("holdfast_node_state", "State of each node: 1 for the present one.");
  for (const auto& n : s.nodes())
    out.add_state({{"node", n.name()}}, {"Up", "Down", "Paused", "Joining"}, n.state_text());
  out.gauge("holdfast_node_obstacles",
            "What would keep the node from taking resources that it does not have.");
  for (const auto& n : s.nodes()) out.add({{"node", n.name()}}, n.obstacles_size());
  out.gauge("holdfast_node_maintenance", "Nobody takes the groups of this node over, even if it dies.");
  for (const auto& n : s.nodes()) out.add({{"node", n.name()}}, n.maintenance_until_ms() != 0 ? 1 : 0);
  out.gauge("holdfast_backup_timestamp_seconds", "When the node has last made its daily backup.");
  for (const auto& n : s.nodes())
    if (n.backup_time_ms() != 0)
      out.add({{"node", n.name()}}, static_cast<double>(n.backup_time_ms()) / 1000);
  out.gauge("holdfast_node_heartbeat_age_seconds", "Since this node last heard of the other one.");
  for (const auto& n : s.nodes())
    if (n.id() != s.node_id()) out.add({{"node", n.name()}}, n.heartbeat_age_ms() / 1e3);
  out.gauge("holdfast_network_reachable_nodes", "Nodes that are heard on the network.");
  for (const auto& n : s.networks()) out.add({{"network", n.name()}}, n.reachable_nodes_size());
}

// The service names them "WHAT NODE".
void add_for_each_peer(const api::Status& s, std::string_view what, double per_unit, Exposition& out) {
  for (const auto& counter : s.counters())
    if (const std::string_view name = counter.name(); name.starts_with(what))
      out.add({{"node", name.substr(what.size())}}, static_cast<double>(counter.value()) / per_unit);
}

void add_links(const api::Status& s, Exposition& out) {
  out.counter("holdfast_heartbeats_expected_total",
              "Heartbeats that the other node is known to have sent to this one.");
  add_for_each_peer(s, "heartbeats-expected ", 1, out);
  out.counter("holdfast_heartbeats_received_total", "Heartbeats of the other node that have arrived.");
  add_for_each_peer(s, "heartbeats-received ", 1, out);
  out.gauge("holdfast_node_round_trip_seconds", "To the thread of the other node that sends its heartbeats.");
  add_for_each_peer(s, "round-trip-us ", 1e6, out);
}

void add_groups(const api::Status& s, Exposition& out) {
  out.gauge("holdfast_group_state", "State of each group: 1 for the present one.");
  for (const auto& g : s.groups())
    out.add_state({{"group", g.name()}}, {"Online", "Offline", "Failed", "PartialOnline", "Pending"},
                  g.state_text());
  out.gauge("holdfast_group_node", "Node that has the group.");
  for (const auto& g : s.groups())
    if (!g.owner().empty()) out.add({{"group", g.name()}, {"node", g.owner()}}, 1);
  out.counter("holdfast_group_moves_total", "How often the group has got another node.");
  for (const auto& g : s.groups())
    out.add({{"group", g.name()}}, g.generation() == 0 ? 0 : static_cast<double>(g.generation() - 1));
  out.gauge("holdfast_resource_state", "State of each resource: 1 for the present one.");
  for (const auto& r : s.resources())
    out.add_state({{"resource", r.name()}, {"group", r.group()}},
                  {"Online", "Offline", "Failed", "OnlinePending", "OfflinePending"}, r.state_text());
  out.gauge("holdfast_resource_restarts", "Restarts of the resource on its node, within RestartPeriod.");
  for (const auto& r : s.resources()) out.add({{"resource", r.name()}, {"group", r.group()}}, r.restarts());
  out.gauge("holdfast_group_unsaved_files",
            "Resources of the group whose checkpointed files have changes that cannot be stored.");
  std::map<std::string, int> unsaved;
  for (const auto& r : s.resources()) unsaved[r.group()] += r.unsaved_files();
  for (const auto& [group, count] : unsaved) out.add({{"group", group}}, count);
  out.gauge("holdfast_left_behind", "Resources that could not be ended on a node and may still run there.");
  out.add({}, s.left_size());
}

void add_quorum(const api::Status& s, Exposition& out) {
  const auto& q = s.quorum();
  out.gauge("holdfast_quorum_state", "What this node has of the quorum: 1 for the present state.");
  out.add_state({}, {"held", "observed", "degraded", "unreachable"}, q.state());
  out.gauge("holdfast_quorum_path_up", "Paths from this node to the quorum LUN.");
  for (const auto& path : q.paths()) {
    const std::string name = is_lun_url(path.name()) ? std::string(without_login(path.name())) : path.name();
    out.add({{"path", name}}, path.error().empty() ? 1 : 0);
  }
  out.counter("holdfast_updates_total", "Changes of the cluster's database since it was made.");
  out.add({}, static_cast<double>(q.last_sequence()));
  out.counter("holdfast_epoch_total", "How often the members have changed.");
  out.add({}, static_cast<double>(s.epoch()));
  if (q.log_size_bytes() == 0) return;
  out.gauge("holdfast_log_used_ratio", "Of the log on the quorum LUN, at its owner.");
  out.add({}, static_cast<double>(q.log_used_bytes()) / static_cast<double>(q.log_size_bytes()));
}

}  // namespace

std::string families(const api::Status& s, const std::map<std::string, FailoverCount::Cause>& failovers) {
  Exposition out;
  out.gauge("holdfast_up", "The cluster service of this node answers.").add({}, 1);
  out.gauge("holdfast_member", "This node takes part in the cluster.")
      .add({}, s.phase() == "member" || s.phase() == "regroup" ? 1 : 0);
  out.gauge("holdfast_info", "Release of the service and name of its node.")
      .add({{"version", s.software()}, {"node", s.node_name()}}, 1);
  out.gauge("holdfast_warnings", "Warnings of 'holdfast cluster status'.").add({}, s.warnings_size());
  out.gauge("holdfast_maintenance", "The cluster is in maintenance: nothing is done about failures.")
      .add({}, s.maintenance() ? 1 : 0);
  add_nodes(s, out);
  add_links(s, out);
  add_groups(s, out);
  add_quorum(s, out);
  for (const auto& counter : s.counters())
    if (counter.name() == "certificate-ends")
      out.gauge("holdfast_certificate_expiry_timestamp_seconds", "When the certificate of this node ends.")
          .add({}, static_cast<double>(counter.value()));
  out.histogram("holdfast_failover_duration_seconds",
                "From the first sign of trouble until the last resource was online elsewhere.");
  for (const auto& [cause, how] : failovers)
    out.add_histogram({{"cause", cause}}, FailoverCount::bounds_s, how.within, how.count, how.seconds);
  return out.take();
}

std::string silence() {
  Exposition out;
  out.gauge("holdfast_up", "The cluster service of this node answers.").add({}, 0);
  return out.take();
}

}  // namespace holdfast::metrics
