#include "frontends/cli/status/status_text.h"

#include <algorithm>
#include <ostream>

#include "base/strings.h"
#include "model/health/problem_list.h"
#include "ops/session/output.h"

namespace holdfast::cli {
namespace {

constexpr size_t problems_shown_max = 8;

void print_problems(std::ostream& out, const core::Health& health, bool verbose) {
  size_t count = 0;
  for (const auto& problem : health.problems) {
    if (problem.severity == core::Severity::note || (++count > problems_shown_max && !verbose)) continue;
    out << problem_line(health, problem);
    if (!verbose && !problem.details.empty()) out << fmt::format(" (+{} related)", problem.details.size());
    out << "\n";
    if (verbose)
      for (const auto& detail : problem.details) out << "  related: " << in_one_line(detail) << "\n";
    if (!problem.next.empty()) out << "  next: " << in_one_line(problem.next) << "\n";
  }
  if (count > problems_shown_max && !verbose)
    out << fmt::format("Show all {} problems with: holdfast status --verbose\n", count);
}

void print_quorum_summary(std::ostream& out, const api::Status& status, const core::Health& health) {
  const auto& quorum = status.quorum();
  const std::string place =
      quorum.witnesses_size() > 1 ? fmt::format("{} witnesses", quorum.witnesses_size()) : quorum.device();
  const bool works = quorum.state() == "held" || quorum.state() == "observed";
  out << in_one_line(with_reason(fmt::format("Quorum on {}{}", place, works ? "" : ", " + quorum.state()),
                                 quorum.reason()))
      << "\n";
  // Under a service that is down, this line would read like a promise.
  const bool is_one_down =
      std::ranges::count(health.services, core::ServiceState::down, &core::ServiceHealth::state) != 0;
  if (!quorum.survives().empty() && !is_one_down)
    out << "The quorum survives " << in_one_line(quorum.survives()) << "\n";
}

}  // namespace

std::string problem_line(const core::Health& health, const core::HealthProblem& problem) {
  std::vector<std::string> services;
  for (const auto& service : health.services) {
    if (core::severity_of(service.state) != core::Severity::critical) break;
    if (std::ranges::binary_search(problem.services, service.name)) services.push_back(service.name);
  }
  if (services.empty() || problem.severity != core::Severity::critical) services = problem.services;
  std::string text = problem.text;
  if (!text.empty() && text[0] >= 'a' && text[0] <= 'z') text[0] = static_cast<char>(text[0] - 'a' + 'A');
  return in_one_line(fmt::format(
      "{}{}: {}", std::array{"CRITICAL", "WARNING", "Note"}.at(static_cast<size_t>(problem.severity)),
      services.empty() ? "" : " for " + core::some_names(services), text));
}

void print_status(std::ostream& out, const api::Status& status, bool verbose) {
  const core::Health health = core::assess_health(status);
  const bool is_member = core::is_seen_from_member(status);
  out << in_one_line(fmt::format("Cluster {}, seen from {}: {}", status.cluster_name(), status.node_name(),
                                 health.summary))
      << "\n";
  print_problems(out, health, verbose);
  out << "\n";
  if (is_member) {
    if (status.groups().empty())
      out << "No groups yet. Choose a template from: holdfast group templates\n";
    else
      ops::print_groups(out, status);
    if (!status.resources().empty()) ops::print_resources(out << "\n", status);
    ops::print_nodes(out << "\n", status);
    out << "\n";
  }
  print_quorum_summary(out, status, health);
  if (is_member && verbose)
    out << in_one_line(with_reason("Phase " + status.phase(), status.phase_reason())) << "\n";
  for (const auto& note : health.problems)
    if (note.severity == core::Severity::note)
      out << problem_line(health, note) << ". " << in_one_line(note.next) << "\n";
}

}  // namespace holdfast::cli
