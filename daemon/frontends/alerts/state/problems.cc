#include "frontends/alerts/state/problems.h"

#include <set>

#include "base/crc32c.h"
#include "base/text/shell_word.h"
#include "holdfast/named.h"
#include "model/codes/released_text.h"
#include "model/health/problem_list.h"

namespace holdfast::alerts {
namespace {

using Onset = Problem::Onset;

Problem make_problem(Onset onset, Level level, const char* kind, std::string object, std::string subject,
                     std::string text) {
  return {{"", level, kind, std::move(object), std::move(subject), std::move(text), false, true}, onset};
}

void add_problem(const Problem& problem, Problems* problems) {
  const auto [known, added] = problems->emplace(problem.alert.key(), problem);
  if (added) return;
  ++known->second.count;
  known->second.alert.text += problem.alert.subject + "\n";
}

Problem group_problem(Onset onset, const api::Status& status, const api::GroupStatus& group,
                      const char* state, const std::string& cause) {
  return make_problem(onset, Level::error, "group", group.name(),
                      fmt::format("group {} of {} {}", group.name(), status.cluster_name(), state),
                      fmt::format("{}\nholdfast why group {}\n", cause, shell_word(group.name())));
}

// The text may change while the warning lasts. It identifies only the warnings of releases without codes.
std::string object_of(const api::Warning& warning) {
  if (warning.code() == core::warning::unknown)
    return std::to_string(crc32c(warning.text().data(), warning.text().size()));
  std::string object = warning.code();
  for (const std::string& name : {warning.node(), warning.group(), warning.resource()})
    if (!name.empty()) object += "/" + name;
  return object;
}

Problem warning_problem(const api::Status& status, const api::Warning& warning) {
  return make_problem(
      warning.code() == core::warning::new_resource_failed || warning.code() == core::warning::disk_full
          ? Onset::at_once
          : Onset::after_delay,
      warning.code() == core::warning::stop_failed ? Level::error : Level::warning, "warning",
      object_of(warning), status.cluster_name() + ": " + warning.text(), "holdfast cluster status\n");
}

// An administrator caused these warnings, or they follow from a node that is down.
bool is_expected(const api::Warning& warning) {
  using namespace core::warning;
  static const std::set<std::string> codes{single_node, node_stopped, node_draining, node_maintenance,
                                           node_leaving};
  return codes.contains(warning.code());
}

bool repeats_failure(const api::Warning& warning, const std::set<std::string>& failed_groups,
                     const std::set<std::string>& their_resources) {
  using namespace core::warning;
  if (warning.code() != group_failed && warning.code() != resource_failed && warning.code() != unknown)
    return false;
  return failed_groups.contains(warning.group()) || their_resources.contains(warning.resource());
}

}  // namespace

Problems problems_of(const api::Status& status) {
  Problems problems;
  std::set<std::string> failed_groups, their_resources, offline_groups;
  for (const auto& group : status.groups()) {
    if (group.state_text() != "Failed" || group.parallel()) continue;  // Each instance has its own alert.
    failed_groups.insert(group.name());
    their_resources.insert(group.resources().begin(), group.resources().end());
  }
  std::map<std::string, core::ServiceHealth> down;
  const core::Health health = core::assess_health(status);
  for (const auto& service : health.services)
    if (service.state == core::ServiceState::down) down[service.name] = service;
  for (const auto& problem : health.problems)
    if (problem.code == core::finding::network_down)
      add_problem(warning_problem(status, core::make_warning(core::finding::network_down, {}, problem.text)),
                  &problems);
  const core::ProblemList causes(status);
  std::set<std::string> blocking_disks;  // The alert of their service names them.
  for (const auto& disk : status.resources())
    if (core::is_silent(disk) && down.contains(disk.group())) blocking_disks.insert(disk.name());
  for (const auto& warning : core::warnings_of(status)) {
    if (warning.code() == core::warning::node_down)
      add_problem(make_problem(Onset::after_failover, Level::warning, "node", warning.node(),
                               fmt::format("node {} of {} is down", warning.node(), status.cluster_name()),
                               "Show the cause and the timeline: holdfast postmortem\n"),
                  &problems);
    else if (warning.code() == core::warning::group_offline)
      offline_groups.insert(warning.group());
    else if (warning.code() == core::warning::resource_notice && blocking_disks.contains(warning.resource()))
      continue;
    else if (!is_expected(warning) && !causes.is_effect(warning) &&
             !repeats_failure(warning, failed_groups, their_resources) &&
             !(warning.code() == core::warning::group_partly_online && down.contains(warning.group())))
      add_problem(warning_problem(status, warning), &problems);
  }
  for (const auto& group : status.groups()) {
    // In maintenance, a restart by hand looks like a short failure.
    const Onset of_failure =
        group.maintenance() || status.maintenance() ? Onset::after_delay : Onset::at_once;
    const auto service = down.find(group.name());
    const bool is_down = service != down.end();
    const auto add = [&](Onset onset, const char* state) {
      // The reason of a Failed group also says why no failover follows.
      const bool has_cause = is_down && group.state_text() != "Failed";
      add_problem(
          group_problem(onset, status, group, state, has_cause ? service->second.cause : group.reason()),
          &problems);
    };
    if (failed_groups.contains(group.name()))
      add(of_failure, "failed");
    else if (is_down && service->second.has_outage)
      add(of_failure, "is down");
    else if (offline_groups.contains(group.name()))
      add(Onset::after_delay, "should be online, but is offline");
    else if (is_down && !group.parallel())
      add(Onset::after_delay, "is down");
    else if (group.state_text() == "Pending" || group.state_text() == "Unknown")
      add(Onset::never, "is pending");
  }
  return problems;
}

std::string resolution_of(const Alert& alert, const api::Status& status) {
  const std::string& cluster = status.cluster_name();
  if (alert.kind == "node") {
    const auto* node = client::find_named(status.nodes(), alert.object);
    if (node && node->state_text() != "Down")
      return fmt::format("node {} is back in {}", alert.object, cluster);
  } else if (alert.kind == "group") {
    const auto* group = client::find_named(status.groups(), alert.object);
    if (group && group->state_text() == "Online")
      return fmt::format("group {} of {} is online again, on {}", alert.object, cluster, group->owner());
  }
  const std::string prefix = cluster + ": ";
  return fmt::format("{}this is over: {}", prefix,
                     alert.subject.substr(alert.subject.starts_with(prefix) ? prefix.size() : 0));
}

}  // namespace holdfast::alerts
