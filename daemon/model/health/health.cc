#include "model/health/health.h"

#include <array>
#include <optional>
#include <set>

#include "base/strings.h"
#include "base/text/shell_word.h"
#include "base/witness_name.h"
#include "model/codes/codes.h"
#include "model/health/problem_list.h"
#include "model/properties/fields.h"
#include "proto/published.h"

namespace holdfast::core {
namespace {

struct Assessment {
  ServiceState state;
  HealthProblem* problem;  // If it is null, `cause` and `next` describe the state.
  std::string cause = {}, next = {};
};

struct Service {
  const api::GroupStatus* group = nullptr;
  std::vector<const api::ResourceStatus*> resources;
  std::vector<std::string> instances;  // The members on which an instance of a parallel group runs.
  std::string in_maintenance;          // The group or one of its instances, if any.
  std::string resource_in_maintenance;
};

bool is_online(const api::ResourceStatus* resource) {
  return resource->state_text() == "Online";
}

// Addresses and storage alone are not a service.
bool is_server(const api::ResourceStatus* resource) {
  return is_in(resource->type(),
               std::array{systemd_unit::type_name, generic_program::type_name, script::type_name,
                          ocf_agent::type_name, nfs_export::type_name, iscsi_target::type_name});
}

bool serves_clients(const api::ResourceStatus* resource) {
  return is_online(resource) && is_server(resource);
}

bool is_missing(const api::ResourceStatus* resource) {
  return !is_online(resource) && !resource->offline_on_purpose();
}

class Assessor {
 public:
  Assessor(const api::Status& status, const Service& service, ProblemList* problems)
      : status_(status), service_(service), group_(*service.group), problems_(*problems) {}

  // The first rule that applies decides.
  Assessment assess() {
    if (!is_seen_from_member(status_)) return {ServiceState::unknown, of_cluster(finding::not_member)};
    if (group_.state_text() == "Unknown")
      return {ServiceState::unknown,
              first_of({of_cluster(warning::quorum_degraded), of_owner(warning::states_unknown)}),
              "the owner sends no reports", "Check the quorum with: holdfast quorum status"};
    for (const auto rule : {&Assessor::if_offline, &Assessor::if_in_maintenance, &Assessor::if_interrupted})
      if (auto found = (this->*rule)()) return std::move(*found);
    return protection();
  }

  bool has_outage() { return own(finding::service_failing) != nullptr || blockage() != nullptr; }

 private:
  static HealthProblem* first_of(std::initializer_list<HealthProblem*> problems) {
    const auto* found =
        std::ranges::find_if(problems, [](const auto* problem) { return problem != nullptr; });
    return found == problems.end() ? nullptr : *found;
  }
  HealthProblem* own(const char* code) const { return problems_.of_group(code, group_.name()); }
  HealthProblem* of_owner(const char* code) const { return problems_.of_node(code, group_.owner()); }
  HealthProblem* of_cluster(const char* code) const { return problems_.of_node(code, ""); }
  std::string ask_why() const {
    return "Show the details with: holdfast why group " + shell_word(group_.name());
  }

  std::optional<Assessment> if_offline() {
    if (group_.state_text() != "Offline" || own(warning::stop_failed) != nullptr) return std::nullopt;
    if (group_.resources().empty())
      return Assessment{ServiceState::offline, nullptr, "the group has no resources",
                        "Add one. See: holdfast resource create --help"};
    // An earlier release sends neither a standby nor offline_on_purpose.
    const bool is_wanted =
        has_standby_fields()
            ? !std::ranges::all_of(service_.resources, &api::ResourceStatus::offline_on_purpose)
            : first_of({own(warning::group_offline), own(warning::unknown)}) != nullptr;
    if (is_wanted && of_cluster(warning::cluster_shutdown) == nullptr) return std::nullopt;
    if (is_wanted) return Assessment{ServiceState::offline, of_cluster(warning::cluster_shutdown)};
    if (HealthProblem* unprepared = own(finding::never_started))
      return Assessment{ServiceState::offline, nullptr, "the group has never run", unprepared->next};
    return Assessment{ServiceState::offline, nullptr, "the group is set to stay offline",
                      "Start it with: holdfast group online " + shell_word(group_.name())};
  }

  std::optional<Assessment> if_in_maintenance() {
    if (HealthProblem* problem =
            first_of({of_cluster(warning::cluster_maintenance), of_owner(warning::node_maintenance),
                      of_owner(warning::node_away), own(warning::group_under_repair)}))
      return Assessment{ServiceState::maintenance, problem};
    const bool runs = group_.state_text().ends_with("Online");
    const auto of = [&](const char* kind, const std::string& name) {
      return Assessment{ServiceState::maintenance, nullptr,
                        runs ? fmt::format("a failure of {} '{}' causes no restart", kind, name)
                             : fmt::format("the group is {}, and Holdfast does not start {} '{}'",
                                           group_.state_text(), kind, name),
                        fmt::format("Leave maintenance with: holdfast cluster maintenance --off {}:{}", kind,
                                    shell_word(name))};
    };
    const auto awaits_update = [](const auto* resource) {
      return !published_value(resource->published(), published_name::update).empty() && !is_online(resource);
    };
    if (HealthProblem* stopped = own(warning::group_offline);
        stopped != nullptr &&
        !(service_.in_maintenance.empty() && service_.resource_in_maintenance.empty()) &&
        std::ranges::any_of(service_.resources, awaits_update))
      return Assessment{ServiceState::maintenance, stopped};
    if (!service_.in_maintenance.empty()) return of("group", service_.in_maintenance);
    const auto has_failed = [](const auto* resource) {
      return resource->state_text() == "Failed" && !resource->maintenance();
    };
    if (service_.resource_in_maintenance.empty() || std::ranges::any_of(service_.resources, has_failed))
      return std::nullopt;
    Assessment found = of("resource", service_.resource_in_maintenance);
    if (group_.state_text() != "Offline") return found;
    return down(problems_.add(warning::group_offline, found.cause + ", which is in maintenance", found.next));
  }

  Assessment protection_of_instances() {
    const bool is_alone = service_.instances.size() < 2;
    HealthProblem* const loss =
        first_of({is_alone ? own(warning::resource_failed) : nullptr,
                  is_alone ? own(finding::service_failing) : nullptr, absence_of_standbys()});
    HealthProblem* const risk =
        first_of({own(warning::new_resource_failed), own(finding::no_standby), own(finding::being_checked)});
    if (!is_alone && risk == nullptr)
      return {ServiceState::is_protected, nullptr, "runs on " + some_names(service_.instances)};
    return unprotected(first_of({loss, risk}), "fewer than two instances are known to run");
  }

  std::optional<Assessment> if_interrupted() {
    if (!service_.instances.empty()) return std::nullopt;
    HealthProblem* blocker = first_of({own(warning::stop_failed), of_cluster(warning::quorum_degraded)});
    if (group_.state_text() == "Failed")
      return down(
          first_of({own(warning::stop_failed), own(warning::resource_failed), own(warning::group_failed)}));
    if (own(warning::stop_failed) != nullptr && (is_changing() || group_.state_text() == "Offline"))
      return down(blocker);
    if (HealthProblem* cause =
            first_of({blockage(), group_.state_text() == "Pending" ? own(warning::group_offline) : nullptr}))
      return down(cause);
    HealthProblem* failing = own(finding::service_failing);
    if (failing != nullptr && (is_changing() || group_.state_text() == "Online")) return down(failing);
    if (is_changing())
      return Assessment{ServiceState::changing, blocker, current_step(),
                        "Follow the progress with: holdfast watch"};
    if (HealthProblem* wait = first_of({of_owner(finding::lease_wait), own(finding::start_pending)});
        wait != nullptr && blocker == nullptr && waits_without_cause())
      return failing != nullptr ? down(failing) : Assessment{ServiceState::changing, wait};
    if (group_.state_text() == "Offline")
      return down(first_of({blocker, own(warning::resource_held), own(warning::new_resource_failed),
                            stopped_provider(), own(warning::group_offline)}));
    // A mirror keeps its group online without one of its disks.
    if (group_.state_text() == "Online" || std::ranges::none_of(service_.resources, is_missing))
      return failing != nullptr ? std::optional(down(failing)) : std::nullopt;
    if (HealthProblem* added = own(warning::new_resource_failed);
        added != nullptr && std::ranges::any_of(service_.resources, serves_clients))
      return failing != nullptr ? down(failing) : unprotected(added, "");
    return down(first_of({blocker, own(warning::resource_held), own(warning::new_resource_failed),
                          stopped_provider(), own(warning::group_partly_online)}));
  }

  bool is_changing() const { return group_.state_text() == "Pending" || !group_.moving_to().empty(); }

  // True if the group has its owner, and neither the group nor a resource names a reason not to start.
  bool waits_without_cause() {
    const auto has_cause = [](const auto* resource) {
      return is_missing(resource) && (resource->state_text() != "Offline" || !resource->message().empty());
    };
    return (group_.reason_time_ms() != 0 || group_.state_text() == "PartialOnline") &&
           problems_.absence_of(group_.owner()) == nullptr &&
           std::ranges::any_of(service_.resources, is_missing) &&
           std::ranges::none_of(service_.resources, has_cause) && stopped_provider() == nullptr;
  }

  // Returns null unless a resource that should run depends on a resource that is offline on purpose.
  HealthProblem* stopped_provider() {
    std::set<std::string> needed;
    for (const auto* resource : service_.resources)
      if (!resource->offline_on_purpose())
        needed.insert(resource->dependencies().begin(), resource->dependencies().end());
    for (const auto* resource : service_.resources)
      if (resource->offline_on_purpose() && needed.contains(resource->name()))
        return problems_.add(warning::group_offline,
                             fmt::format("the needed resource '{}' is set to stay offline", resource->name()),
                             "Start it with: holdfast resource online " + shell_word(resource->name()));
    return nullptr;
  }

  // Returns null unless a resource is suspended, or the storage does not answer. One half of a mirror suffices.
  HealthProblem* blockage() {
    std::set<std::string> covered;  // the halves of the mirrors that have a working half
    for (const auto* mirror : service_.resources) {
      if (mirror->type() != md_mirror::type_name) continue;
      std::vector<std::string> halves;
      for (const auto& dependency : mirror->dependencies())
        for (const auto& half : split(dependency, '|')) halves.emplace_back(half);
      if (std::ranges::any_of(service_.resources, [&](const auto* half) {
            return is_in(half->name(), halves) && is_online(half) && !is_silent(*half);
          }))
        covered.insert(halves.begin(), halves.end());
    }
    for (const auto* resource : service_.resources)
      if (resource->held())
        return problems_.add(
            finding::service_blocked,
            fmt::format("node '{}' has no lease, and has suspended its resources", status_.node_name()),
            "Check the networks and the quorum with: holdfast cluster check");
      else if (is_silent(*resource) && !covered.contains(resource->name()))
        return problems_.add(finding::service_blocked, silent_disk_text(resource->name()));
    return nullptr;
  }

  std::string current_step() const {
    if (!group_.moving_to().empty()) return "moving to " + group_.moving_to();
    for (const auto* resource : service_.resources)
      if (const auto cause = published_value(resource->published(), published_name::waiting); !cause.empty())
        return fmt::format("'{}': {}", resource->name(), cause);
    for (const auto* resource : service_.resources)
      if (resource->state_text().ends_with("Pending"))
        return fmt::format("{} '{}'", resource->state_text() == "OnlinePending" ? "starting" : "stopping",
                           resource->name());
    return "the instances are starting or stopping";
  }

  Assessment protection() {
    if (const auto server = std::ranges::find_if(service_.resources, is_server);
        server != service_.resources.end() && (*server)->offline_on_purpose() && service_.instances.empty() &&
        std::ranges::none_of(service_.resources, serves_clients))
      return {ServiceState::offline, nullptr,
              fmt::format("resource '{}' is set to stay offline", (*server)->name()),
              "Start it with: holdfast resource online " + shell_word((*server)->name())};
    const bool has_disk = std::ranges::any_of(service_.resources, [](const auto* resource) {
      return resource->type() == physical_disk::type_name;
    });
    if (HealthProblem* problem = first_of({of_cluster(warning::quorum_degraded), own(warning::stop_failed),
                                           own(warning::start_would_fail), own(warning::files_unsaved),
                                           has_disk ? of_cluster(finding::fencing_test_failed) : nullptr}))
      return unprotected(problem, "");
    if (!has_standby_fields())
      return {ServiceState::unknown, nullptr, "the answering node runs an earlier release",
              "Check the standbys with: holdfast group drill"};
    if (group_.parallel()) return protection_of_instances();
    if (!group_.standby().empty()) {
      std::vector<std::string> off;
      for (const auto* resource : service_.resources)
        if (!is_online(resource)) off.push_back(resource->name());
      return {ServiceState::is_protected, nullptr,
              fmt::format("{} can take over{}", group_.standby(),
                          off.empty() ? "" : "; runs without " + some_names(off))};
    }
    return unprotected(
        first_of({own(finding::being_checked), absence_of_standbys(), own(warning::node_not_ready),
                  own(finding::no_standby), own(warning::connectivity_lost)}),
        group_.standby_problem());
  }

  bool has_standby_fields() const { return !group_.standby().empty() || !group_.standby_problem().empty(); }

  // Returns the absence of a node that leaves the service without another possible owner, or that makes the
  // quorum depend on the witness of a member. Returns null if there is none.
  HealthProblem* absence_of_standbys() const {
    const auto may_own = [&](const api::NodeStatus& node) {
      return node.name() != group_.owner() &&
             std::ranges::all_of(service_.resources, [&](const auto* resource) {
               return resource->possible_owners().empty() || is_in(node.name(), resource->possible_owners());
             });
    };
    const auto has_witness = [&](const std::string& node) {
      return std::ranges::any_of(status_.quorum().witnesses(), [&](const auto& witness) {
        return !node.empty() && node_of_witness(witness.device()) == node;
      });
    };
    const bool is_alone = of_cluster(warning::single_node) != nullptr;
    const bool has_candidate = std::ranges::any_of(
        status_.nodes(), [&](const auto& node) { return is_member(node) && may_own(node); });
    const bool needs_member = status_.quorum().spare_witnesses() == 0 &&
                              std::ranges::any_of(status_.nodes(), [&](const auto& node) {
                                return is_member(node) && has_witness(node.name());
                              });
    for (const auto& node : status_.nodes())
      if (is_alone || (!has_candidate && may_own(node)) || (needs_member && has_witness(node.name())))
        if (HealthProblem* absence = problems_.absence_of(node.name())) return absence;
    return nullptr;
  }

  Assessment unprotected(HealthProblem* problem, const std::string& otherwise) {
    return {ServiceState::not_protected,
            problem != nullptr ? problem : problems_.add(finding::no_standby, otherwise, ask_why())};
  }

  Assessment down(HealthProblem* problem) {
    return {
        ServiceState::down,
        problem != nullptr
            ? problem
            : problems_.add(warning::group_offline,
                            with_reason(fmt::format("group '{}' is {}", group_.name(), group_.state_text()),
                                        group_.reason()),
                            ask_why())};
  }

  const api::Status& status_;
  const Service& service_;
  const api::GroupStatus& group_;
  ProblemList& problems_;
};

std::map<std::string, Service> services_of(const api::Status& status) {
  std::map<std::string, Service> services;
  std::vector<std::string> members;
  for (const auto& node : status.nodes())
    if (is_member(node)) members.push_back(node.name());
  std::map<std::string, std::string> service_names;  // by group
  for (const auto& group : status.groups()) {
    service_names[group.name()] = group.instance_of().empty() ? group.name() : group.instance_of();
    Service& service = services[service_names[group.name()]];
    if (group.maintenance() && service.in_maintenance.empty()) service.in_maintenance = group.name();
    if (group.instance_of().empty()) service.group = &group;
  }
  for (const auto& resource : status.resources()) {
    services[resource.group()].resources.push_back(&resource);
    if (resource.maintenance())
      services[service_names[resource.group()]].resource_in_maintenance = resource.name();
  }
  std::set<std::string> failing;
  for (const auto& found : status.findings())
    if (found.code() == finding::service_failing) failing.insert(found.group());
  for (const auto& group : status.groups())
    if (!group.instance_of().empty() && is_in(group.owner(), members) && !failing.contains(group.name()) &&
        (group.state_text() == "Online" ||
         (group.state_text() == "PartialOnline" &&
          std::ranges::any_of(services[group.name()].resources, serves_clients))))
      services[group.instance_of()].instances.push_back(group.owner());
  std::erase_if(services, [](const auto& entry) { return entry.second.group == nullptr; });
  return services;
}

std::string summary_of(const api::Status& status, const Health& health) {
  if (health.services.empty() && !is_seen_from_member(status))
    return "The services are unknown from this node, which is not a member.";
  std::map<ServiceState, std::vector<std::string>> names;
  for (const auto& service : health.services) names[service.state].push_back(service.name);
  std::string text = names.empty() ? "The cluster has no services" : "";
  for (const auto& [state, services] : names)
    append_item(
        text, "; ",
        fmt::format("{} {} {}", some_names(services), services.size() == 1 ? "is" : "are", words_of(state)));
  const auto count = std::ranges::count_if(
      health.problems, [](const auto& problem) { return problem.severity != Severity::note; });
  return count == 0 ? text + "."
                    : fmt::format("{}. {} {} attention.", text, count,
                                  count == 1 ? "problem needs" : "problems need");
}

}  // namespace

const char* code_of(ServiceState state) {
  return std::array{"down", "unknown", "not-protected", "changing", "maintenance", "protected", "offline"}.at(
      static_cast<size_t>(state));
}

const char* words_of(ServiceState state) {
  return std::array{"down",      "unknown from this node", "not protected", "changing", "in maintenance",
                    "protected", "offline on purpose"}
      .at(static_cast<size_t>(state));
}

Severity severity_of(ServiceState state) {
  if (state == ServiceState::down) return Severity::critical;
  return state < ServiceState::is_protected ? Severity::warning : Severity::ok;
}

Health assess_health(const api::Status& status) {
  Health health;
  ProblemList problems(status);
  for (const auto& [name, service] : services_of(status)) {
    Assessor assessor(status, service, &problems);
    auto [state, problem, cause, next] = assessor.assess();
    // The checks of a standby take seconds, and need no attention.
    const Severity severity =
        problem != nullptr && problem->code == finding::being_checked ? Severity::ok : severity_of(state);
    if (problem != nullptr) {
      problem->services.push_back(name);
      problem->severity = std::min(problem->severity, severity);
      cause = problem->text;
      next = problem->next;
    }
    // Maintenance or a missing standby must not hide a failure.
    HealthProblem* failure =
        state == ServiceState::down ? nullptr : problems.of_group(warning::resource_failed, name);
    if (failure != nullptr || problem != nullptr)
      problems.explain_group(name, failure != nullptr ? failure : problem);
    health.services.push_back({name, state, service.group->owner(), std::move(cause), std::move(next),
                               state == ServiceState::down && assessor.has_outage()});
    health.severity = std::min(health.severity, severity);
  }
  std::ranges::stable_sort(health.services, {}, &ServiceHealth::state);
  health.problems = problems.grouped();
  for (const auto& problem : health.problems)
    if (problem.severity != Severity::note) health.severity = std::min(health.severity, problem.severity);
  health.summary = summary_of(status, health);
  return health;
}

}  // namespace holdfast::core
