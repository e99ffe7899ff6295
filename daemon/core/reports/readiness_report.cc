#include "core/reports/readiness_report.h"

#include <utility>

#include "core/connectivity/connectivity.h"
#include "core/failover/executor/space.h"
#include "model/properties/fields.h"
#include "model/properties/secrets.h"
#include "model/state/nodes.h"

namespace holdfast::core {
namespace {

constexpr Duration checks_overdue_after = Duration::seconds(120);

std::vector<ReadinessProblem> without_secrets(const Tree& tree, std::vector<ReadinessProblem> problems) {
  for (auto& problem : problems) problem.why = without_secrets_of(tree, problem.resource, problem.why);
  return problems;
}

}  // namespace

// Problems are stored only after two equal samples, so a flapping link causes no updates.
void ReadinessReport::on_checked(const ReadinessChecked& results, bool is_member, Instant now) {
  const NodeSet unchecked = results.unchecked_nodes & host_.members();
  std::erase_if(unchecked_since_, [&](const auto& entry) { return !unchecked.contains(entry.first); });
  for (const NodeId node : unchecked) unchecked_since_.try_emplace(node, now);

  const Tree& tree = host_.database();
  const auto earlier = std::exchange(problems_, without_secrets(tree, results.readiness_problems));
  const std::string path = node_path(host_.self());
  if (earlier != problems_ || is_publishing_ || !is_member || !tree.exists(path)) return;
  Edit edit;
  const auto store = [&](ListField field, const std::vector<std::string>& items) {
    if (tree.get(path, field) != items)
      items.empty() ? edit.unset(path, field) : edit.set(path, field, items);
  };
  const auto names = names_of(problems_);
  store(node::Unreachable, names);
  store(node::ReadinessProblems, reasons_of(problems_));
  if (tree.get("cluster", cluster::FunctionalLevel) >= level_of_measurements)
    store(node::ReadinessNotes, reasons_of(without_secrets(tree, results.notes)));
  const char* cause = edit.empty()    ? "has checked the groups"
                      : names.empty() ? "is ready for all resources"
                                      : "is not ready for a resource";
  add_evidence(results.checked, &edit);
  if (edit.empty()) return;
  is_publishing_ = true;
  host_.propose(edit.require_key(path).done(),
                fmt::format("node {} {}", node_name(tree, host_.self()), cause),
                [this](const Status&) { is_publishing_ = false; });
}

// A group also needs the first results of its connectivity checks.
void ReadinessReport::add_evidence(std::vector<GroupVersion> checked, Edit* edit) const {
  const Tree& tree = host_.database();
  const std::string path = node_path(host_.self());
  if (checked.empty() || tree.get(path, node::JoinedAs) != host_.incarnation().value) return;
  const Evidence stored(tree, host_.self());
  const auto undecided = connectivity_.undecided_groups();
  std::erase_if(checked, [&](const GroupVersion& version) {
    return undecided.contains(version.group) && !stored.covers(version);
  });
  write_evidence(tree, host_.self(), checked, edit);
}

NodeSet ReadinessReport::overdue_nodes(Instant now) const {
  NodeSet nodes;
  for (const auto& [node, since] : unchecked_since_)
    if (now - since >= checks_overdue_after) nodes.add(node);
  return nodes;
}

}  // namespace holdfast::core
