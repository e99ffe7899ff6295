#include "model/health/problem_list.h"

#include <array>
#include <span>

#include "base/strings.h"
#include "base/witness_name.h"
#include "model/codes/released_text.h"
#include "model/properties/fields.h"
#include "model/state/connectivity.h"
#include "proto/published.h"

namespace holdfast::core {
namespace {

constexpr size_t names_max = 3, problems_per_code_max = 3;
// The most specific cause comes first.
constexpr std::array absence_codes{warning::fence_failed, warning::fence_pending,  warning::replica_diverged,
                                   warning::node_fenced,  warning::node_down,      warning::node_stopped,
                                   warning::node_away,    warning::node_not_joined};

std::string text_without_hint(const api::Warning& warning) {
  const std::string& text = warning.text();
  const std::string end = ". " + warning.next();
  return text.ends_with(end) ? text.substr(0, text.size() - end.size()) : text;
}

std::string unreachable_quorum_hint(const api::Status& status) {
  const std::string_view host = node_of_witness(status.quorum().device());
  if (status.quorum().witnesses_size() > 1 || host.empty() || host == status.node_name())
    return "Check the quorum devices and the other nodes. Show the errors with: holdfast quorum status";
  return fmt::format(
      "Start node '{}', which has the only witness. If it runs, show the error with: holdfast quorum status",
      host);
}

}  // namespace

bool is_member(const api::NodeStatus& node) {
  return node.state_text() == "Up" || node.state_text() == "Paused";
}

bool is_seen_from_member(const api::Status& status) {
  return status.phase() == "member" || status.phase() == "regroup";
}

std::string resource_of(const api::ReadinessProblem& problem) {
  if (!problem.resource().empty()) return problem.resource();
  return problem.subject().empty() ? released_subject(problem.why()) : problem.subject();
}

bool is_silent(const api::ResourceStatus& disk) {
  return !published_value(disk.published(), published_name::unreachable).empty();
}

std::string silent_disk_text(const std::string& disk) {
  return fmt::format("resource '{}': the disk does not answer", disk);
}

std::string some_names(const std::vector<std::string>& names) {
  if (names.size() < 2) return join(names);
  if (names.size() <= names_max + 1)
    return fmt::format("{} and {}", join(std::span(names).first(names.size() - 1)), names.back());
  return fmt::format("{} and {} more", join(std::span(names).first(names_max)), names.size() - names_max);
}

ProblemList::ProblemList(const api::Status& status) {
  if (!is_seen_from_member(status)) {  // The other warnings come from an outdated database.
    add(make_warning(finding::not_member, {},
                     with_reason(fmt::format("node '{}' is {}", status.node_name(), status.phase()),
                                 status.phase_reason()),
                     status.quorum().state() == "unreachable" ? unreachable_quorum_hint(status) : ""));
    for (const auto& found : warnings_of(status))
      if (found.code() == warning::login_failed || found.code() == warning::quorum_paths_failed ||
          found.code() == warning::stop_failed)
        add(found);
    add_networks(status);
    return;
  }
  for (const auto& group : status.groups()) {
    service_of_group_[group.name()] = group.instance_of().empty() ? group.name() : group.instance_of();
    owner_of_group_[group.name()] = group.owner();
  }
  for (const auto& resource : status.resources()) resources_[resource.name()] = &resource;
  for (const auto& found : warnings_of(status))
    if (found.code() != warning::node_not_ready) add(found);
  for (const auto& found : status.findings()) add(found);
  if (!status.warning_details().empty()) add_readiness_problems(status);
  add_networks(status);
  link_effects(status);
  merge_storage_problems(status);
  merge_network_problems(status);
}

HealthProblem* ProblemList::find(const Index& index, const char* code, const std::string& name) {
  const auto [first, end] = index.equal_range({code, name});
  return first == end ? nullptr : first->second;
}

HealthProblem* ProblemList::absence_of(const std::string& node) const {
  for (const char* code : absence_codes)
    if (HealthProblem* problem = of_node(code, node)) return problem;
  return nullptr;
}

HealthProblem* ProblemList::add(const std::string& code, const std::string& text, const std::string& next) {
  const ProblemKind& kind = problem_kind(code);
  HealthProblem*& problem = by_text_[text];
  if (problem == nullptr)
    problem =
        &problems_.emplace_back(HealthProblem{kind.severity, code, text, next.empty() ? kind.next : next});
  return problem;
}

void ProblemList::add(const api::Warning& warning) {
  HealthProblem* problem = add(warning.code(), text_without_hint(warning), warning.next());
  const auto resource = resources_.find(warning.resource());
  by_group_.insert(
      {{warning.code(),
        service_of_group_[resource == resources_.end() ? warning.group() : resource->second->group()]},
       problem});
  for (const auto& group : warning.groups())
    by_group_.insert({{warning.code(), service_of_group_[group]}, problem});
  by_node_.insert({{warning.code(), warning.node()}, problem});
}

// The warnings have one line for each node, and do not name their groups in a field.
void ProblemList::add_readiness_problems(const api::Status& status) {
  struct Affected {
    std::set<std::string> nodes, services;
    std::vector<Unready> unready;
    bool is_certain = false;
  };
  std::map<std::string, Affected> faults;
  for (const auto& node : status.nodes())
    for (const auto& problem : node.readiness_problems()) {
      if (!is_member(node)) break;
      const auto found = resources_.find(resource_of(problem));
      const bool is_standby =
          found != resources_.end() && owner_of_group_[found->second->group()] != node.name() &&
          (found->second->possible_owners().empty() || is_in(node.name(), found->second->possible_owners()));
      if (!is_standby && !problem.resource().empty()) continue;
      Affected& affected = faults[problem.why()];
      affected.nodes.insert(node.name());
      affected.is_certain = !problem.resource().empty();
      if (!is_standby) continue;
      affected.services.insert(service_of_group_[found->second->group()]);
      affected.unready.push_back({node.name(), found->second, nullptr});
    }
  const auto quoted = [](const std::set<std::string>& names) {
    std::vector<std::string> out;
    out.reserve(names.size());
    for (const auto& name : names) out.push_back("'" + name + "'");
    return some_names(out);
  };
  for (const auto& [reason, affected] : faults) {
    const auto [why, hint] = split_hint(reason);
    HealthProblem* problem =
        add(warning::node_not_ready,
            fmt::format("{} {}{}: {}", affected.nodes.size() == 1 ? "node" : "nodes", quoted(affected.nodes),
                        affected.is_certain ? " cannot run " + quoted(affected.services) : "", why),
            hint);
    for (const auto& service : affected.services)
      by_group_.insert({{warning::node_not_ready, service}, problem});
    for (const auto& node : affected.nodes) by_node_.insert({{warning::node_not_ready, node}, problem});
    for (const auto& one : affected.unready) unready_.push_back({one.node, one.resource, problem});
  }
}

void ProblemList::add_networks(const api::Status& status) {
  for (const auto& network : status.networks()) {
    if (network.state() == "up") continue;
    std::vector<std::string> silent;
    for (const auto& node : status.nodes())
      if (is_member(node) && node.id() != status.node_id() && !is_in(node.id(), network.reachable_nodes()))
        silent.push_back(node.name());
    by_node_.insert(
        {{finding::network_down, ""},
         add(finding::network_down,
             fmt::format("network {} is {}: {} {}", network.name(), network.state(), status.node_name(),
                         silent.empty() ? "has no link" : "gets no heartbeats from " + some_names(silent)))});
  }
}

void ProblemList::link_effects(const api::Status& status) {
  using namespace warning;
  for (const auto& node : status.nodes())
    if (HealthProblem* absence = absence_of(node.name()))
      for (const auto* effect : {of_node(node_down, node.name()), of_node(node_stopped, node.name()),
                                 of_node(node_quarantined, node.name()), of_node(single_node, "")})
        cause_of_.try_emplace(effect, absence);
  if (HealthProblem* quorum = of_node(quorum_degraded, ""))
    for (const auto& problem : problems_)
      if (is_in(problem.code,
                std::array{quorum_unreachable, quorum_paths_failed, witness_failed, states_unknown}))
        cause_of_.try_emplace(&problem, quorum);
}

void ProblemList::merge(const HealthProblem* effect, HealthProblem* cause) {
  if (effect != nullptr && effect != cause && cause_of_.try_emplace(effect, cause).second)
    merged_.insert(effect);
}

// Disks that fall silent together, or together with the quorum, are most likely one array or one cable.
void ProblemList::merge_storage_problems(const api::Status& status) {
  using namespace warning;
  HealthProblem* const quorum = of_node(quorum_degraded, "");
  HealthProblem* array = quorum;
  std::vector<std::string> further;
  for (const auto& disk : status.resources()) {
    if (!is_silent(disk)) continue;
    HealthProblem* problem = add(resource_notice, silent_disk_text(disk.name()));
    if (array == nullptr) array = problem;
    if (array != problem) further.push_back("'" + disk.name() + "'");
    merge(problem, array);
    merge(of_node(quorum_unreachable, owner_of_group_[disk.group()]), array);
  }
  if (!further.empty())
    array->text += further.size() == 1
                       ? fmt::format(". The disk {} does not answer either", further.front())
                       : fmt::format(". The disks {} do not answer either", some_names(further));
  const auto is_silent_lun = [](const api::WitnessStatus& witness) {
    return witness.state() == "unreachable" && !is_file_witness(witness.device());
  };
  if (array != nullptr && by_node_.count({witness_failed, ""}) == 1 &&
      std::ranges::any_of(status.quorum().witnesses(), is_silent_lun))
    merge(of_node(witness_failed, ""), array);
  std::map<std::string, HealthProblem*> cables;  // by node
  for (const auto& node : status.nodes()) {
    HealthProblem* cause = quorum != nullptr ? quorum : of_node(quorum_unreachable, node.name());
    cables[node.name()] = cause;
    if (cause == nullptr) cause = array;
    if (cause == nullptr) continue;
    merge(of_node(quorum_paths_failed, node.name()), cause);
    for (auto [login, end] = by_node_.equal_range({login_failed, node.name()}); login != end; ++login) {
      merge(login->second, cause);
      cause->next = "The logins to the array fail. Show their errors with: holdfast status --verbose";
    }
  }
  for (const auto& [node, disk, problem] : unready_) {
    if (disk->type() != physical_disk::type_name) continue;
    if (HealthProblem* cause = is_silent(*disk) ? array : cables[node]) merge(problem, cause);
  }
}

// A node without a link cannot start its virtual IPs, sends no heartbeats there, and fails its probes.
void ProblemList::merge_network_problems(const api::Status& status) {
  HealthProblem* const network =
      by_node_.count({finding::network_down, ""}) == 1 ? of_node(finding::network_down, "") : nullptr;
  HealthProblem* link = nullptr;
  std::set<std::string> unlinked, with_other_faults;
  for (const auto& node : status.nodes())
    for (const auto& check : node.connectivity_problems())
      if (check.severity() == severity::no_link)
        unlinked.insert(node.name());
      else if (check.severity() == severity::no_answer)
        with_other_faults.insert({node.name(), ""});
  for (const auto& [node, address, problem] : unready_)
    if (address->type() == ip_address::type_name && unlinked.contains(node) && link == nullptr)
      link = problem;
  if (link != nullptr) merge(network, link);
  if (network == nullptr) return;
  for (const auto& [key, problem] : by_node_)
    if (key.first == warning::connectivity_lost && !with_other_faults.contains(key.second))
      merge(problem, network);
}

// Returns the problem itself unless it is a detail of another.
HealthProblem* ProblemList::shown_cause_of(HealthProblem* problem) const {
  std::set<const HealthProblem*> seen;
  for (HealthProblem* shown = problem; seen.insert(shown).second;) {
    const auto cause = cause_of_.find(shown);
    if (cause == cause_of_.end() || cause->second == shown ||
        (!shown->services.empty() && !merged_.contains(shown)))
      return shown;
    shown = cause->second;
  }
  return problem;
}

bool ProblemList::is_effect(const api::Warning& warning) const {
  if (warning.code() != warning::node_not_ready) {
    const auto found = by_text_.find(text_without_hint(warning));
    return found != by_text_.end() && shown_cause_of(found->second) != found->second;
  }
  const auto [first, end] = by_node_.equal_range({warning.code(), warning.node()});
  return first != end && std::all_of(first, end, [&](const auto& entry) {
           return shown_cause_of(entry.second) != entry.second;
         });
}

void ProblemList::explain_group(const std::string& group, HealthProblem* cause) {
  using namespace warning;
  if (is_in(cause->code, absence_codes) || cause->severity == Severity::critical ||
      is_in(cause->code, std::array{cluster_maintenance, node_maintenance}))
    for (auto [effect, end] = by_group_.equal_range({finding::no_standby, group}); effect != end; ++effect)
      if (effect->second->code == finding::no_standby) cause_of_.try_emplace(effect->second, cause);
  for (const char* code :
       {group_failed, group_offline, group_partly_online, resource_failed, finding::service_failing})
    for (auto [effect, end] = by_group_.equal_range({code, group}); effect != end; ++effect)
      cause_of_.try_emplace(effect->second, cause);
}

std::vector<HealthProblem> ProblemList::grouped() {
  std::vector<HealthProblem*> shown;
  std::vector<std::pair<const HealthProblem*, HealthProblem*>> details;
  for (HealthProblem& problem : problems_)
    if (HealthProblem* cause = shown_cause_of(&problem); cause != &problem)
      details.emplace_back(&problem, cause);
    else if (!is_in(problem.code, std::array{finding::lease_wait, finding::start_pending}) ||
             !problem.services.empty())
      shown.push_back(&problem);
  for (const auto& [detail, cause] : details) {
    cause->details.push_back(detail->text);
    if (detail->services.empty()) continue;
    cause->severity = std::min(cause->severity, detail->severity);
    cause->services.insert(cause->services.end(), detail->services.begin(), detail->services.end());
  }
  for (HealthProblem* problem : shown) std::ranges::sort(problem->services);
  std::ranges::stable_sort(shown, {}, [](const HealthProblem* problem) {
    // An offline group often only waits for a failed group.
    return std::tuple(problem->severity, problem->services.empty(), problem->code == warning::group_offline);
  });
  std::vector<HealthProblem> out;
  std::map<std::string, std::vector<size_t>> places;  // by code
  for (HealthProblem* problem : shown) {
    auto& same = places[problem->code];
    if (same.size() >= problems_per_code_max && problem->services.empty() && problem->details.empty() &&
        problem->code != warning::unknown) {
      out[same.back()].details.push_back(problem->text);
    } else {
      same.push_back(out.size());
      out.push_back(std::move(*problem));
    }
  }
  return out;
}

}  // namespace holdfast::core
