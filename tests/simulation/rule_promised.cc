#include "simulation/rule_promised.h"

#include <algorithm>
#include <utility>

#include "base/strings.h"
#include "model/health/health.h"
#include "simulation/rule_available.h"

namespace holdfast::sim {
namespace {

using Group = Services::Group;

// Reads a preview as a user would.
bool survives_in(const api::Forecast& forecast, const std::string& service) {
  const auto is_homeless = [&](const auto& move) { return move.group() == service && move.to().empty(); };
  const auto warns = [&](const std::string& text) {
    return text.starts_with(fmt::format("group '{}' would", service)) &&
           !text.starts_with(fmt::format("group '{}' would restart", service));
  };
  return std::ranges::none_of(forecast.moves(), is_homeless) &&
         std::ranges::none_of(forecast.warnings(), warns);
}

std::string warnings_in(const std::map<int, api::Forecast>& forecasts, const std::string& service) {
  std::string text;
  for (const auto& [node, forecast] : forecasts)
    if (!survives_in(forecast, service))
      text += fmt::format("; without n{}: {}", node, join(forecast.warnings(), "; "));
  return text;
}

bool has_ready_standby(const api::Explanation& why) {
  return std::ranges::any_of(why.nodes(), [&](const api::NodeReason& node) {
    return node.node() != why.owner() && node.can() && node.problem().empty();
  });
}

}  // namespace

// A parallel group runs if one of its instances does.
bool PromisedRule::runs(const std::string& service) const {
  return std::ranges::any_of(services_.groups(), [&](const auto& entry) {
    return entry.second.definition == service && services_.node_of(entry.second) != 0;
  });
}

bool PromisedRule::is_unseen(const Group& group, const Services::Resource& resource, int node) const {
  const Machine& machine = world_.machine(node);
  // The answering node cannot know that the wall clock of another node still obeys a veto.
  if (resource.has_timed_veto && services_.wall_clock_spread() > Duration::seconds(60)) return true;
  return node != victim_ && machine.cannot_start.contains(resource.name) &&
         (!machine.has_preflight || services_.runs(group, resource, node)) &&
         !failed_starts_.contains({node, resource.name});
}

// No answer can know of a defect that neither a check nor a start has met.
bool PromisedRule::has_unseen_fault(const std::string& service) const {
  std::vector<const Group*> concerned;
  const auto add = [&](const std::string& name) {
    for (const auto& [ignored, group] : services_.groups())
      if (group.definition == name)
        for (const Group* related : services_.related(group))
          if (!is_in(related, concerned)) concerned.push_back(related);
  };
  add(service);
  for (size_t i = 0; i < concerned.size(); ++i) {
    const Group& group = *concerned[i];
    for (const auto& name : group.dependencies) add(name);
    for (int node = 1; node <= world_.nodes(); ++node)
      if (std::ranges::any_of(group.resources, [&](const auto& one) { return is_unseen(group, one, node); }))
        return true;
  }
  return false;
}

void PromisedRule::note_failed_starts(const std::function<bool(int)>& disturbed) {
  for (int node = 1; node <= world_.nodes(); ++node)
    for (const auto& resource : std::exchange(world_.machine(node).failed_starts, {}))
      if (!disturbed(node) && !is_missing_everywhere(resource)) failed_starts_.emplace(node, resource);
  forget_ended_faults();
}

// A disk that no running node reaches counts against no node.
bool PromisedRule::is_missing_everywhere(const std::string& resource) const {
  for (int node = 1; node <= world_.nodes(); ++node)
    if (services_.is_up(node) && !world_.machine(node).cannot_start.contains(resource)) return false;
  return resource.starts_with("disk");
}

void PromisedRule::forget_ended_faults() {
  for (int node = 1; node <= world_.nodes(); ++node)
    std::erase_if(world_.machine(node).failed_starts,
                  [&](const std::string& resource) { return !services_.has_resource(resource); });
  std::erase_if(failed_starts_, [&](const auto& entry) {
    return !world_.machine(entry.first).cannot_start.contains(entry.second) ||
           !services_.has_resource(entry.second);
  });
}

// Has an entry for each member whose loss leaves another member.
std::map<int, api::Forecast> PromisedRule::previews() const {
  std::map<int, api::Forecast> found;
  for (int node = 1; node <= world_.nodes(); ++node) {
    api::Request request;
    request.mutable_what_if()->add_fail(fmt::format("n{}", node));
    if (const auto answer = services_.is_up(node) ? query_(request) : std::nullopt;
        answer && answer->has_forecast())
      found[node] = answer->forecast();
  }
  return found;
}

void PromisedRule::record(int victim) {
  victim_ = victim;
  promises_.clear();
  api::Request request;
  request.mutable_status();
  const auto status = services_.is_up(victim) ? query_(request) : std::nullopt;
  if (!status) return;
  const auto forecasts = previews();
  for (const auto& service : core::assess_health(status->status()).services) {
    request.mutable_why()->set_group(service.name);
    const auto answer = runs(service.name) ? query_(request) : std::nullopt;
    if (!answer) continue;
    const api::Explanation& why = answer->explanation();
    const auto survives = [&](const auto& entry) { return survives_in(entry.second, service.name); };
    const bool is_protected = service.state == core::ServiceState::is_protected;
    // The other states say nothing about a takeover.
    const bool is_comparable = is_protected || service.state == core::ServiceState::not_protected ||
                               (service.state == core::ServiceState::maintenance && !service.owner.empty());
    const std::map<std::string, bool> answers{
        {"status", is_protected},
        {"why", has_ready_standby(why)},
        {"the drill", has_ready_standby(why) && why.protection().problem().empty()},
        {"whatif", !forecasts.empty() && std::ranges::all_of(forecasts, survives)}};
    Promise& promise = promises_[service.name];
    for (const auto& [source, says_yes] : answers) {
      if (says_yes) promise.sources.insert(source);
      if (says_yes != is_protected && is_comparable)
        report_(fmt::format("Promised: {} {} the status", source,
                            says_yes ? "promises more than" : "promises less than"),
                fmt::format("{} is {}: {}; {}{}", service.name, words_of(service.state), service.cause,
                            why.protection().problem(), warnings_in(forecasts, service.name)));
    }
    if (const auto own = forecasts.find(victim); own != forecasts.end() && survives(*own))
      promise.sources.insert("whatif");
    promise.loses_owner = service.owner == fmt::format("n{}", victim);
    promise.deadline = world_.time().now() + AvailableRule::reaction_max +
                       Duration::milliseconds(why.protection().wait_ms());
    if (has_unseen_fault(service.name)) promises_.erase(service.name);
  }
}

bool PromisedRule::is_waiting() const {
  return std::ranges::any_of(promises_, [&](const auto& entry) {
    return !entry.second.sources.empty() && !runs(entry.first) && world_.time().now() < entry.second.deadline;
  });
}

void PromisedRule::check() {
  for (const auto& [service, promise] : std::exchange(promises_, {})) {
    if (promise.loses_owner) {
      ++(promise.sources.empty() ? counts.refused : counts.promised);
      if (promise.sources.empty() && runs(service)) ++counts.false_alarms;
    }
    for (const auto& source : runs(service) ? std::set<std::string>() : promise.sources)
      report_(fmt::format("Promised: {} says that a service survives, but it stays down", source),
              fmt::format("{} after the loss of node {}", service, victim_));
  }
}

}  // namespace holdfast::sim
