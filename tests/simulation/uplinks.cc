#include "simulation/uplinks.h"
#include <utility>
#include "model/properties/bounds.h"

namespace holdfast::sim {

Uplinks::Uplinks(Scheduler& time, Network& network, std::function<NodeHost&(int)> service, int nodes,
                 int client_network, uint64_t seed)
    : time_(time),
      network_(network),
      service_(std::move(service)),
      nodes_(nodes),
      client_network_(client_network),
      random_(seed) {
  tick();
}

bool Uplinks::act(const std::string& verb, std::istream& words) {
  static const std::map<std::string, Port> port_verbs = {{"link-up", Port::works},
                                                         {"link-down", Port::no_link},
                                                         {"uplink-dead", Port::dead_uplink},
                                                         {"only-arp", Port::only_arp}};
  static const std::map<std::string, Gateway> gateway_states = {{"none", Gateway::none},
                                                                {"up", Gateway::up},
                                                                {"drops-pings", Gateway::drops_pings},
                                                                {"down", Gateway::down}};
  int node = 0, network = 0;
  std::string state;
  if (port_verbs.contains(verb) && words >> node >> network && node >= 1 && node <= nodes_)
    set_port(node, network, port_verbs.at(verb));
  else if (verb == "gateway" && words >> state && gateway_states.contains(state))
    gateway_ = gateway_states.at(state);
  else if (verb == "unhealthy" && words >> node)
    unhealthy_.insert(node);
  else if (verb == "healthy" && words >> node)
    unhealthy_.erase(node);
  else
    return false;
  return true;
}

void Uplinks::heal() {
  for (const auto& [where, state] : std::map(ports_)) set_port(where.first, where.second, Port::works);
  if (gateway_ == Gateway::down) gateway_ = Gateway::up;
  unhealthy_.clear();
}

Uplinks::Port Uplinks::port(int node, int network) const {
  const auto found = ports_.find({node, network});
  return found == ports_.end() ? Port::works : found->second;
}

void Uplinks::set_port(int node, int network, Port state) {
  const bool had_link = port(node, network) != Port::no_link;
  ports_[{node, network}] = state;
  if (network < 0 || network >= network_.networks()) return;
  for (int other = 1; other <= nodes_; ++other)
    network_.line(node, other, network).cut = network_.line(other, node, network).cut =
        !passes(node, network) || !passes(other, network);
  if (had_link != (state != Port::no_link)) report_link(node, network);
}

void Uplinks::report_link(int node, int network) {
  service_(node).deliver(core::NetworkChanged{network, port(node, network) != Port::no_link});
}

void Uplinks::tick() {
  time_.after(Duration::milliseconds(20 + static_cast<int64_t>(random_.below(60))), [this] {
    for (int node = 1; node <= nodes_; ++node)
      if (const core::Core* core = service_(node).core(); core != nullptr && service_(node).responsive())
        probe(node, *core);
    tick();
  });
}

void Uplinks::probe(int node, const core::Core& core) {
  Prober& prober = probers_[node];
  if (prober.incarnation != core.config().incarnation) {
    prober = {core.config().incarnation, time_.now(), {}};
    for (int network = 0; network < network_.networks(); ++network)
      if (port(node, network) == Port::no_link) report_link(node, network);
    return;
  }
  if (time_.now() - prober.round_at <
      (core.wants_quick_probes() ? core::probe_timeout : core::probe_interval))
    return;
  prober.round_at = time_.now();
  const auto checks = core::connectivity_checks(core.tree(), core.config().self);
  using Outcome = core::ProbeResult::Outcome;
  core::ProbeResult result;
  for (const auto& check : checks.addresses)
    if (!is_in(check.group, result.groups)) result.groups.push_back(check.group);
  if (client_network_ < network_.networks())
    result.networks = {std::string(1, static_cast<char>('a' + client_network_))};
  if (port(node, client_network_) == Port::no_link) {
    result.outcome = Outcome::no_link;
  } else if (gateway_ != Gateway::none) {
    result.gateway = "10.0.9.254";
    const bool is_lost = gateway_ == Gateway::down || port(node, client_network_) == Port::dead_uplink;
    result.outcome = is_lost ? Outcome::no_answer : Outcome::answered;
    result.gateway_answers_ping = gateway_ == Gateway::up && reaches_clients(node);
  }
  time_.after(!result.gateway.empty() && !result.gateway_answers_ping ? core::probe_timeout : Duration{},
              [this, node, result] { service_(node).deliver(core::ConnectivityProbed{{result}}); });
  run_programs(node, core, checks.programs);
}

void Uplinks::run_programs(int node, const core::Core& core, const std::vector<core::HealthCheck>& programs) {
  for (const auto& check : programs) {
    Instant& last = probers_[node].program_at[check.group];
    if (time_.now() - last < check.interval) continue;
    last = time_.now();
    const bool is_owner =
        core.tree().get(core::group_path(check.group), core::group::Owner) == core.config().self.value;
    const bool fails = unhealthy_.contains(node) || (is_owner && unhealthy_.contains(0));
    time_.after({}, [this, node, check, fails] {
      service_(node).deliver(
          core::HealthChecked{check.group, check.command, fails ? "exits with status 1" : ""});
    });
  }
}

}  // namespace holdfast::sim
