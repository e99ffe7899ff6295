#include "frontends/alerts/state/reports.h"

#include <algorithm>

namespace holdfast::alerts {

Problems report_of(const api::Status& status, const Problems& problems, const AlertState& state) {
  std::map<std::string, uint64_t> alerted;
  for (const auto& [serial, record] : state.records)
    if (record.alert.active()) alerted[record.alert.key()] = record.count;
  std::vector<Problem> lasting;
  for (auto [key, problem] : problems) {
    // A restart of this process restarts the delay, which must not resolve the alert.
    problem.due = std::max(problem.due, std::min(problem.count, alerted[key]));
    if (problem.alert.kind == "warning" && problem.due > 0) lasting.push_back(problem);
  }
  // The object is CODE[/NODE][/GROUP][/RESOURCE].
  const auto rank = [&](const Problem& problem) {
    const auto parts = split(problem.alert.object, '/');
    return std::pair(parts.size() > 1 && parts[1] != status.node_name(), parts.size());
  };
  std::stable_sort(lasting.begin(), lasting.end(),
                   [&](const Problem& a, const Problem& b) { return rank(a) < rank(b); });
  lasting.resize(std::min(lasting.size(), report_warnings_max));
  Problems report;
  for (Problem& problem : lasting) {
    problem.alert = shortened(problem.alert);
    report[problem.alert.key()] = problem;
  }
  return report;
}

void add_reports(const api::Status& status, const std::map<std::string, Problems>& reports,
                 Problems* problems) {
  for (const auto& node : status.nodes()) {
    const auto report = reports.find(node.name());
    if (report == reports.end() || node.name() == status.node_name() || !is_member(node)) continue;
    for (const auto& [key, problem] : report->second) {
      Problem& known = problems->emplace(key, problem).first->second;
      if (problem.due > known.due) known = problem;
    }
  }
}

}  // namespace holdfast::alerts
