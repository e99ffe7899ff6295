#include "service/host/connectivity_prober.h"
#include <poll.h>
#include <algorithm>
#include <map>
#include <tuple>
#include <utility>
#include "base/time/clock.h"
#include "journal/journal.h"
#include "model/properties/bounds.h"
#include "netaddr/probes/host_probe.h"
#include "service/host/health_programs.h"

namespace holdfast {

class ConnectivityProber::Worker {
 public:
  Worker(const std::string& node_name, const std::function<void(core::Event)>& report)
      : report_(report), programs_(node_name, report) {}

  void set_plan(ProbePlan plan) {
    if (plan.probes.empty() || plan_.probes.empty()) is_due_ = true;
    plan_ = std::move(plan);
  }
  void set_quick(bool is_quick) { is_quick_ = is_quick; }

  static int descriptor() { return -1; }
  std::chrono::milliseconds work() {
    if (const Instant now = uptime_now(); std::exchange(is_due_, false) || now >= next_round()) {
      round_at_ = now;
      report_(run_round());
    }
    const Instant next = std::min(next_round(), programs_.start_due(plan_.programs));
    return std::chrono::milliseconds(std::clamp<int64_t>((next - uptime_now()).ms() + 1, 0, 60'000));
  }

 private:
  using Outcome = core::ProbeResult::Outcome;
  // Sockets stay open between rounds, so that a late answer counts for the next round.
  struct Target {
    std::unique_ptr<netaddr::HostProbe> probe;  // null if its socket cannot be opened
    bool has_answered = false, was_in_time = false;
  };
  using Targets = std::map<std::tuple<int, netaddr::Address, std::optional<netaddr::Address>>, Target>;

  Instant next_round() const {
    if (plan_.probes.empty()) return Instant::infinite();
    return round_at_ + (is_quick_ ? core::probe_timeout : core::probe_interval);
  }

  core::ConnectivityProbed run_round() {
    Targets previous = std::exchange(targets_, {});
    core::ConnectivityProbed round;
    std::vector<std::vector<const Target*>> awaited;  // by probe of the plan
    std::map<size_t, const Target*> gateway_pings;
    for (const PlannedProbe& planned : plan_.probes) {
      core::ProbeResult& result = round.results.emplace_back(planned.result);
      auto& targets = awaited.emplace_back();
      const auto interface = netaddr::find_interface(planned.interface);
      if (planned.interface.empty() || !interface || !interface->up || !interface->carrier) {
        result.outcome = planned.needs_carrier ? Outcome::no_link : Outcome::no_answer;
        continue;
      }
      for (const auto& host : planned.targets)
        if (const Target& target = send(*interface, planned.source, host, &previous); target.probe)
          targets.push_back(&target);
      if (planned.source)
        gateway_pings[awaited.size() - 1] =
            &send(*interface, std::nullopt, planned.targets.front(), &previous);
    }
    await_answers();
    for (size_t i = 0; i < awaited.size(); ++i)
      if (!awaited[i].empty())
        round.results[i].outcome = is_answered(awaited[i]) ? Outcome::answered : Outcome::no_answer;
    for (const auto& [i, ping] : gateway_pings) round.results[i].gateway_answers_ping = ping->has_answered;
    return round;
  }

  // Pings the host unless `source` is set. Sends each request only once in a round.
  const Target& send(const netaddr::Interface& interface, const std::optional<netaddr::Address>& source,
                     const netaddr::Address& host, Targets* previous) {
    const auto [entry, is_new] = targets_.try_emplace({interface.index, host, source});
    Target& target = entry->second;
    if (!is_new) return target;
    const auto last = previous->find(entry->first);
    if (last != previous->end()) target.probe = std::move(last->second.probe);
    if (!target.probe) {
      auto opened = source ? netaddr::HostProbe::open_neighbour(interface, *source, host)
                           : netaddr::HostProbe::open_ping(interface, host);
      if (opened)
        target.probe = std::move(*opened);
      else if (last == previous->end())
        log(Priority::warning, fmt::format("Cannot probe {}, ignoring: {}. Check the route with: ip route",
                                           host.to_string(), opened.error().text()));
    }
    if (!target.probe) return target;
    // After an answer in time, a queued packet is a duplicate or answers the kernel's own request.
    target.has_answered = target.probe->take_answer() && last != previous->end() && !last->second.was_in_time;
    target.probe->send(interface);
    return target;
  }

  static bool is_answered(const std::vector<const Target*>& targets) {
    return std::ranges::any_of(targets, &Target::has_answered);
  }

  void await_answers() {
    const Instant deadline = uptime_now() + core::probe_timeout;
    while (true) {
      const Duration left = deadline - uptime_now();
      std::vector<pollfd> sockets;
      for (auto& [key, target] : targets_) {
        if (!target.probe || target.was_in_time) continue;
        if (target.probe->take_answer())
          target.has_answered = target.was_in_time = true;
        else
          sockets.push_back({target.probe->fd(), POLLIN, 0});
      }
      if (left.ns <= 0 || sockets.empty()) return;
      poll(sockets.data(), sockets.size(), static_cast<int>(left.ms()) + 1);
    }
  }

  const std::function<void(core::Event)> report_;
  HealthPrograms programs_;
  ProbePlan plan_;
  Targets targets_;
  Instant round_at_;
  bool is_due_ = false, is_quick_ = false;
};

ConnectivityProber::ConnectivityProber(const std::string& node_name,
                                       const std::function<void(core::Event)>& report)
    : worker_("prober", [node_name, report] { return std::make_unique<Worker>(node_name, report); }) {}

ConnectivityProber::~ConnectivityProber() = default;

void ConnectivityProber::set_plan(ProbePlan plan) {
  worker_.push([plan = std::move(plan)](Worker& worker) { worker.set_plan(plan); });
}

void ConnectivityProber::set_quick(bool is_quick) {
  if (std::exchange(is_quick_, is_quick) != is_quick)
    worker_.push([is_quick](Worker& worker) { worker.set_quick(is_quick); });
}

}  // namespace holdfast
