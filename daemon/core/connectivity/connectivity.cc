#include "core/connectivity/connectivity.h"
#include <algorithm>
#include <tuple>
#include "model/properties/bounds.h"
#include "model/properties/fields.h"
#include "model/state/nodes.h"

namespace holdfast::core {
namespace {

constexpr size_t gateways_max = 64;

void remember_gateway(const std::string& gateway, std::vector<std::string>* known) {
  if (is_in(gateway, *known)) return;
  if (known->size() >= gateways_max) known->erase(known->begin());
  known->push_back(gateway);
}

}  // namespace

void Connectivity::on_probed(const ConnectivityProbed& round, Instant now) {
  // Only the database shows whether a silent gateway has ever answered.
  if (probed_at_.is_never() && !host_.ready()) return;
  std::map<std::string, DampedCheck::Findings> found;
  probed_.clear();
  for (const auto& result : round.results) {
    probed_.insert(result.groups.begin(), result.groups.end());
    const DampedCheck::Finding finding = evaluate(result, now);
    if (finding.why.empty()) continue;
    for (const auto& group : result.groups) {
      found[group].push_back(finding);
      addresses_.try_emplace(group);
    }
  }
  for (auto& [group, check] : addresses_) check.add_result(found[group], now);
  std::erase_if(addresses_, [&](const auto& entry) {
    return !probed_.contains(entry.first) || entry.second.is_idle(now);
  });
  probed_at_ = now;
  is_due_ = true;
}

void Connectivity::on_health_checked(const HealthChecked& result, Instant now) {
  Program& program = programs_[result.group];
  if (program.command != result.command) program = {result.command, {}, {}};
  DampedCheck::Findings found;
  if (!result.failure.empty())
    found.push_back({severity::health_program, "the health program " + result.failure});
  program.check.add_result(found, now);
  program.checked_at = now;
  is_due_ = true;
}

void Connectivity::forget_group(const std::string& group) {
  if (programs_.erase(group) + addresses_.erase(group) + probed_.erase(group) != 0) is_due_ = true;
}

DampedCheck::Finding Connectivity::evaluate(const ProbeResult& result, Instant now) {
  using Outcome = ProbeResult::Outcome;
  if (result.outcome == Outcome::no_link) return {severity::no_link, "the network interface has no link"};
  DampedCheck::Finding finding;
  if (result.outcome == Outcome::no_answer && !result.hosts.empty())
    finding = {severity::no_answer, fmt::format("no probe host answers ({})", join(result.hosts))};
  else if (!result.gateway.empty() && has_lost_gateway(result, now))
    finding = {severity::no_answer, fmt::format("gateway {} does not answer", result.gateway)};
  for (const auto& network : result.networks) {
    // If only one other member is silent, either node can be at fault. Only a gateway can decide that.
    const int silent = count_silent_members(network);
    if (silent == 0 || (silent == 1 && result.gateway_answers_ping)) continue;
    if (silent > 1 || result.outcome == Outcome::answered) finding.severity += severity::no_heartbeats;
    append_item(finding.why, " and ", fmt::format("no heartbeats arrive on network '{}'", network));
    break;
  }
  return finding;
}

// A switch or hypervisor may answer ARP in place of the gateway. Routers may also drop pings, so a missing
// ping counts only if the pings have stopped together with the heartbeats of a member.
bool Connectivity::has_lost_gateway(const ProbeResult& result, Instant now) {
  const Duration memory = membership_.timing().heartbeat_timeout + connectivity_failed_after;
  std::erase_if(pinged_at_, [&](const auto& entry) { return now - entry.second > memory; });
  if (result.gateway_answers_ping) pinged_at_[result.gateway] = now;
  if (result.outcome == ProbeResult::Outcome::no_answer)
    return !result.gateway_answers_ping && has_answered(result.gateway);
  if (result.outcome == ProbeResult::Outcome::answered) remember_gateway(result.gateway, &gateways_);
  return !result.gateway_answers_ping && pinged_at_.contains(result.gateway) && wants_quick_probes(now);
}

// The answers to other nodes count too. Otherwise a restarted node would look healthy behind a dead gateway.
bool Connectivity::has_answered(const std::string& gateway) const {
  if (is_in(gateway, gateways_)) return true;
  const Tree& tree = host_.database();
  return std::ranges::any_of(all_nodes(tree), [&](const auto& record) {
    return is_in(gateway, tree.get(record.key, node::Gateways));
  });
}

// Counts the members that are heard only on other networks. Returns 0 if a member is heard on this network.
int Connectivity::count_silent_members(const std::string& network) const {
  const auto index = static_cast<size_t>(std::ranges::find(networks_, network, &Networks::value_type::first) -
                                         networks_.begin());
  if (index >= std::min(networks_.size(), networks_max)) return 0;
  int silent = 0;
  for (const auto& [id, peer] : membership_.peers()) {
    if (!membership_.view().contains(id, peer.incarnation)) continue;
    if (address_on(host_.database(), id, network).empty()) continue;
    if (peer.last_heard - peer.last_heard_on[index] < membership_.timing().heartbeat_timeout) return 0;
    ++silent;
  }
  return silent;
}

bool Connectivity::wants_quick_probes(Instant now) const {
  if (membership_.phase() != Phase::member && membership_.phase() != Phase::regroup) return false;
  return std::ranges::any_of(membership_.peers(), [&](const auto& peer) {
    return now - peer.second.last_heard > quick_probes_after(membership_.timing()) &&
           membership_.view().contains(peer.first, peer.second.incarnation);
  });
}

bool Connectivity::may_be_worse_than(NodeSet rivals, bool has_link, Instant now) const {
  if (rivals.empty()) return false;
  // With a direct cable, the cluster network goes down whenever the other node loses power.
  const bool reaches_clients =
      !probed_.empty() && now - probed_at_ <= probe_timeout * 2 &&
      std::ranges::none_of(addresses_, [](const auto& entry) { return entry.second.recent_severity() > 0; });
  if (!has_link && !reaches_clients) return true;
  for (const NodeId id : rivals) {
    ConnectivityByGroup theirs = by_group(read_connectivity(host_.database(), id));
    for (const auto& [group, check] : addresses_)
      if (check.recent_severity() > theirs[group].current_severity) return true;
  }
  return false;
}

// Returns the severity of each group whose checks all have current results that are not getting worse.
std::map<std::string, uint32_t> Connectivity::confirmed_severities(Instant now) const {
  const ConnectivityChecks checks = connectivity_checks(host_.database(), host_.self());
  std::map<std::string, uint32_t> severities;
  std::set<std::string> doubtful;
  for (const auto& check : checks.addresses) {
    const auto found = addresses_.find(check.group);
    // A finding without a severity does not rule out a fault of this node.
    const bool has_passed = found == addresses_.end() || found->second.findings().empty();
    severities[check.group] = has_passed ? 0 : std::max(found->second.severity(), severity::no_heartbeats);
    if (!probed_.contains(check.group) || now - probed_at_ > connectivity_failed_after ||
        (found != addresses_.end() && found->second.is_worsening()))
      doubtful.insert(check.group);
  }
  for (const auto& check : checks.programs) {
    const auto found = programs_.find(check.group);
    if (found == programs_.end() || found->second.check.is_worsening())
      doubtful.insert(check.group);
    else
      severities[check.group] += found->second.check.severity();
  }
  for (const auto& group : doubtful) severities.erase(group);
  return severities;
}

std::set<std::string> Connectivity::undecided_groups() const {
  const ConnectivityChecks checks = connectivity_checks(host_.database(), host_.self());
  std::set<std::string> groups;
  for (const auto& check : checks.addresses)
    if (const auto found = addresses_.find(check.group);
        !probed_.contains(check.group) || (found != addresses_.end() && found->second.is_worsening()))
      groups.insert(check.group);
  for (const auto& check : checks.programs)
    if (const auto found = programs_.find(check.group); found == programs_.end() ||
                                                        found->second.command != check.command ||
                                                        found->second.check.is_worsening())
      groups.insert(check.group);
  return groups;
}

ConnectivityReport Connectivity::make_report(Instant now) const {
  std::map<std::tuple<std::string, uint32_t, bool>, std::vector<std::string>> groups_by_problem;
  const auto add = [&](const std::string& group, const DampedCheck& check) {
    for (const auto& finding : check.findings())
      groups_by_problem[{finding.why, finding.severity, check.is_recovering()}].push_back(group);
  };
  for (const auto& [group, check] : addresses_) add(group, check);
  for (const auto& [group, program] : programs_) add(group, program.check);
  ConnectivityReport report;
  for (auto& [problem, groups] : groups_by_problem) {
    const auto& [why, severity, recovering] = problem;
    report.problems.push_back({severity, recovering, why, std::move(groups)});
  }
  std::map<std::string, uint32_t> worst;
  for (const NodeId id : host_.members() - NodeSet::of(host_.self()))
    for (const auto& [group, theirs] : by_group(read_connectivity(host_.database(), id)))
      worst[group] = std::max(worst[group], theirs.severity);
  if (worst.empty()) return report;
  for (const auto& [group, severity] : confirmed_severities(now))
    if (severity < worst[group]) report.confirmed.push_back(group);
  return report;
}

void Connectivity::record_gateways(Edit* edit) const {
  const std::string path = node_path(host_.self());
  auto stored = host_.database().get(path, node::Gateways);
  if (std::ranges::all_of(gateways_, [&](const auto& gateway) { return is_in(gateway, stored); })) return;
  std::erase_if(stored, [&](const auto& gateway) { return is_in(gateway, gateways_); });
  for (const auto& gateway : gateways_) remember_gateway(gateway, &stored);
  edit->set(path, node::Gateways, stored);
}

void Connectivity::on_time(Instant now) {
  if (!is_due_ || is_publishing_ || !host_.ready()) return;
  is_due_ = false;
  const Tree& tree = host_.database();
  // A program that is no longer run has no result. A run takes at most one interval.
  std::erase_if(programs_, [&](const auto& entry) {
    const Tree::Key& key = tree.key(group_path(entry.first));
    const auto interval = Duration::seconds(static_cast<int64_t>(key.get(group::HealthInterval)));
    return key.get(group::HealthProgram) != entry.second.command ||
           now - entry.second.checked_at > interval * 2 + connectivity_failed_after;
  });
  const std::string path = node_path(host_.self());
  if (tree.get("cluster", cluster::FunctionalLevel) < connectivity_level ||
      tree.get(path, node::JoinedAs) != host_.incarnation().value)
    return;
  Edit edit;
  write_connectivity(tree, host_.self(), make_report(now), &edit);
  record_gateways(&edit);
  if (edit.empty()) return;
  is_publishing_ = true;
  host_.propose(edit.require_equal(path, node::JoinedAs, host_.incarnation().value).done(),
                fmt::format("record the connectivity of node '{}'", node_name(tree, host_.self())),
                [this](const Status&) { is_publishing_ = false; });
}

}  // namespace holdfast::core
