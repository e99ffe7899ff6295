#include "frontends/metrics/families.h"

#include <map>

#include "base/disk_identity.h"
#include "frontends/metrics/exposition.h"
#include "model/health/health.h"

namespace holdfast::metrics {
namespace {

void add_nodes(const api::Status& s, Exposition& out) {
  out.gauge("holdfast_node_state", "State of each node: 1 for the current state.");
  for (const auto& n : s.nodes())
    out.add_state({{"node", n.name()}}, {"Up", "Down", "Paused", "Joining"}, n.state_text());
  out.gauge("holdfast_node_obstacles",
            "Number of readiness problems that would keep the node from starting resources.");
  for (const auto& n : s.nodes()) out.add({{"node", n.name()}}, n.readiness_problems_size());
  out.gauge("holdfast_node_connectivity_problems", "Number of connectivity checks that fail on the node.");
  for (const auto& n : s.nodes()) out.add({{"node", n.name()}}, n.connectivity_problems_size());
  out.gauge("holdfast_node_maintenance",
            "1 if the node is in maintenance, so that its groups do not fail over.");
  for (const auto& n : s.nodes()) out.add({{"node", n.name()}}, n.maintenance_until_ms() != 0 ? 1 : 0);
  out.gauge("holdfast_backup_timestamp_seconds", "Time of the last daily backup of the node.");
  for (const auto& n : s.nodes())
    if (n.backup_time_ms() != 0)
      out.add({{"node", n.name()}}, static_cast<double>(n.backup_time_ms()) / 1000);
  out.gauge("holdfast_node_heartbeat_age_seconds", "Time since the last heartbeat from the other node.");
  for (const auto& n : s.nodes())
    if (n.id() != s.node_id()) out.add({{"node", n.name()}}, n.heartbeat_age_ms() / 1e3);
  out.gauge("holdfast_network_reachable_nodes",
            "Number of other nodes whose heartbeats arrive on the network.");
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
  out.counter("holdfast_heartbeats_received_total", "Heartbeats received from the other node.");
  add_for_each_peer(s, "heartbeats-received ", 1, out);
  out.gauge("holdfast_node_round_trip_seconds", "Round-trip time to the heartbeat thread of the other node.");
  add_for_each_peer(s, "round-trip-us ", 1e6, out);
}

void add_groups(const api::Status& s, Exposition& out) {
  out.gauge("holdfast_group_state", "State of each group: 1 for the current state.");
  for (const auto& g : s.groups())
    out.add_state({{"group", g.name()}},
                  {"Online", "Offline", "Failed", "PartialOnline", "Pending", "Unknown"}, g.state_text());
  out.gauge("holdfast_group_node", "1 for the node that owns the group.");
  for (const auto& g : s.groups())
    if (!g.owner().empty()) out.add({{"group", g.name()}, {"node", g.owner()}}, 1);
  out.counter("holdfast_group_moves_total", "Number of times that the group has changed its owner.");
  for (const auto& g : s.groups())
    out.add({{"group", g.name()}}, g.generation() == 0 ? 0 : static_cast<double>(g.generation() - 1));
  out.gauge("holdfast_resource_state", "State of each resource: 1 for the current state.");
  for (const auto& r : s.resources())
    out.add_state({{"resource", r.name()}, {"group", r.group()}},
                  {"Online", "Offline", "Failed", "OnlinePending", "OfflinePending", "Unknown"},
                  r.state_text());
  out.gauge("holdfast_resource_restarts", "Restarts of the resource on its node, within RestartPeriod.");
  for (const auto& r : s.resources()) out.add({{"resource", r.name()}, {"group", r.group()}}, r.restarts());
  out.gauge("holdfast_group_unsaved_files",
            "Resources of the group whose checkpointed files have changes that cannot be stored.");
  std::map<std::string, int> unsaved;
  for (const auto& r : s.resources()) unsaved[r.group()] += r.unsaved_files();
  for (const auto& [group, count] : unsaved) out.add({{"group", group}}, count);
  out.gauge("holdfast_left_behind", "Number of resources that failed to stop and may still be running.");
  out.add({}, s.left_size());
}

void add_space(const api::Status& s, Exposition& out) {
  const auto add = [&](const char* name, const char* help, uint64_t (api::Space::*value)() const) {
    out.gauge(name, help);
    for (const auto& r : s.resources())
      if (r.has_space())
        out.add({{"resource", r.name()}, {"group", r.group()}}, static_cast<double>((r.space().*value)()));
  };
  add("holdfast_filesystem_size_bytes", "Size of the file system, without the blocks reserved for root.",
      &api::Space::size_bytes);
  add("holdfast_filesystem_free_bytes", "Free space of the file system.", &api::Space::free_bytes);
  add("holdfast_filesystem_inodes", "Number of inodes of the file system.", &api::Space::inodes);
  add("holdfast_filesystem_free_inodes", "Number of free inodes of the file system.",
      &api::Space::free_inodes);
}

void add_health(const api::Status& s, Exposition& out) {
  const core::Health health = core::assess_health(s);
  out.gauge("holdfast_service_health", "Health of each service: 1 for the current state.");
  for (const auto& service : health.services)
    out.add_state({{"group", service.name}},
                  {"protected", "not-protected", "down", "changing", "maintenance", "offline", "unknown"},
                  code_of(service.state));
  out.gauge("holdfast_problems", "Number of problems in 'holdfast status', by severity.");
  for (const auto severity : {core::Severity::critical, core::Severity::warning, core::Severity::note})
    out.add(
        {{"severity", code_of(severity)}},
        static_cast<double>(std::ranges::count(health.problems, severity, &core::HealthProblem::severity)));
}

void add_quorum(const api::Status& s, Exposition& out) {
  const auto& q = s.quorum();
  out.gauge("holdfast_quorum_state", "State of the quorum on this node: 1 for the current state.");
  out.add_state({}, {"held", "observed", "degraded", "unreachable"}, q.state());
  out.gauge("holdfast_quorum_path_up", "1 if this path to the quorum LUN works.");
  for (const auto& path : q.paths()) {
    const std::string name = is_lun_url(path.name()) ? std::string(without_login(path.name())) : path.name();
    out.add({{"path", name}}, path.error().empty() ? 1 : 0);
  }
  out.gauge("holdfast_witness_state", "State of each witness: 1 for its present state.");
  for (const auto& witness : q.witnesses())
    out.add_state({{"witness", witness.device()}}, {"current", "behind", "unreachable", "lost"},
                  witness.state());
  out.gauge("holdfast_witness_latency_seconds",
            "Time that the farthest member needs to read or write a witness.");
  for (const auto& witness : q.witnesses()) {
    if (witness.write_latency_us() == 0) continue;
    out.add({{"witness", witness.device()}, {"operation", "read"}}, witness.read_latency_us() / 1e6);
    out.add({{"witness", witness.device()}, {"operation", "write"}}, witness.write_latency_us() / 1e6);
  }
  out.gauge("holdfast_spare_witnesses", "Number of further witnesses that may fail.")
      .add({}, q.spare_witnesses());
  out.counter("holdfast_updates_total", "Number of database updates since the cluster was created.");
  out.add({}, static_cast<double>(q.last_sequence()));
  out.counter("holdfast_epoch_total", "Number of membership changes.");
  out.add({}, static_cast<double>(s.epoch()));
  if (q.log_size_bytes() == 0) return;
  out.gauge("holdfast_log_used_ratio",
            "Used fraction of the log on the quorum LUN. Only the quorum owner reports it.");
  out.add({}, static_cast<double>(q.log_used_bytes()) / static_cast<double>(q.log_size_bytes()));
}

}  // namespace

std::string families(const api::Status& s, const std::map<std::string, FailoverCount::Cause>& failovers) {
  Exposition out;
  out.gauge("holdfast_up", "1 if holdfastd on this node answers.").add({}, 1);
  out.gauge("holdfast_member", "1 if this node is a member of the cluster.")
      .add({}, s.phase() == "member" || s.phase() == "regroup" ? 1 : 0);
  out.gauge("holdfast_info", "Release of holdfastd and name of its node.")
      .add({{"version", s.software()}, {"node", s.node_name()}}, 1);
  out.gauge("holdfast_warnings", "Number of warnings in 'holdfast status --json'.")
      .add({}, s.warnings_size());
  out.gauge("holdfast_maintenance", "1 if the cluster is in maintenance mode.")
      .add({}, s.maintenance() ? 1 : 0);
  add_nodes(s, out);
  add_links(s, out);
  add_groups(s, out);
  add_space(s, out);
  add_health(s, out);
  add_quorum(s, out);
  for (const auto& counter : s.counters())
    if (counter.name() == "certificate-ends")
      out.gauge("holdfast_certificate_expiry_timestamp_seconds",
                "Expiry time of the certificate of this node.")
          .add({}, static_cast<double>(counter.value()));
  out.histogram("holdfast_failover_duration_seconds",
                "Time from the first sign of a failure until the last resource was online again.");
  for (const auto& [cause, how] : failovers)
    out.add_histogram({{"cause", cause}}, FailoverCount::bounds_s, how.within, how.count, how.seconds);
  return out.take();
}

std::string silence() {
  Exposition out;
  out.gauge("holdfast_up", "1 if holdfastd on this node answers.").add({}, 0);
  return out.take();
}

}  // namespace holdfast::metrics
