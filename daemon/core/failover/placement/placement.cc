#include "core/failover/placement/placement.h"
#include "base/strings.h"

#include <algorithm>
#include <tuple>

namespace holdfast::core {
namespace {

constexpr size_t text_bytes_max = 600;  // The text is stored as the Reason of the group.

bool by_failure(PlacementCause cause) {
  return cause == PlacementCause::node_failure || cause == PlacementCause::resource_failure;
}

// Returns the preferred owners followed by the other nodes, as in Windows. After a failure, the list is
// rotated to start after the owner, unless that owner was evicted.
std::vector<const CandidateNode*> walk(const PlacementQuestion& q) {
  std::vector<const CandidateNode*> order;
  for (NodeId id : q.preferred)
    for (const auto& node : q.nodes)
      if (node.id == id) order.push_back(&node);
  for (const auto& node : q.nodes)
    if (!is_in(node.id, q.preferred)) order.push_back(&node);
  if (!by_failure(q.cause)) return order;
  auto at = std::find_if(order.begin(), order.end(), [&](const auto* n) { return n->id == q.owner; });
  if (at != order.end()) std::rotate(order.begin(), at + 1, order.end());
  return order;
}

std::string load_text(const CandidateNode& node) {
  const Load& load = node.load;
  std::string text = std::to_string(node.groups) + (node.groups == 1 ? " group, cpu " : " groups, cpu ") +
                     std::to_string(load.cpu_percent) + " %";
  if (!load.strained()) return text;
  return fmt::format("high load: {}, memory {} %, pressure {} %", text, load.memory_percent,
                     load.pressure_percent);
}

bool lighter(const CandidateNode* a, const CandidateNode* b) {
  const auto weight = [](const CandidateNode* n) {
    return std::tuple(n->load.strained(), n->groups, n->load, n->id);
  };
  return weight(a) < weight(b);
}

}  // namespace

std::string CandidateNode::penalty_text() const {
  if (!out_of_reach.empty()) return fmt::format("is not ready for resource '{}'", out_of_reach);
  if (connectivity != 0) return fmt::format("has poor connectivity ({})", connectivity_text);
  if (!stops_group.empty()) return fmt::format("would keep group '{}' from running there", stops_group);
  if (quarantined) return "is quarantined after repeated failures";
  if (!avoided_group.empty()) return fmt::format("has group '{}' (PreferApartFrom)", avoided_group);
  if (neighbour) return "runs a group of the same anti-affinity class";
  if (!awaited_instance.empty())
    return fmt::format("is still starting the required group '{}'", awaited_instance);
  return fmt::format("has a score of {} from {}", score, score_text);
}

int CandidateNode::penalties() const {
  constexpr uint32_t connectivity_max = 127;
  return (out_of_reach.empty() ? 0 : 8192) + static_cast<int>(std::min(connectivity, connectivity_max)) * 64 +
         (stops_group.empty() ? 0 : 32) + (quarantined ? 16 : 0) + (avoided_group.empty() ? 0 : 8) +
         (neighbour ? 4 : 0) + (awaited_instance.empty() ? 0 : 2) + (score < score_good ? 1 : 0);
}

std::string Fitness::text() const {
  switch (unfit) {
    case Unfit::no:
      return {};
    case Unfit::unconfigured:
      return "is not configured";
    case Unfit::down:
      return "is down";
    case Unfit::leaving:
      return "is leaving the cluster";
    case Unfit::draining:
      return "is being drained";
    case Unfit::paused:
      return "is paused";
    case Unfit::not_with:
      return fmt::format("is not the node of group '{}' (SameNodeAs)", detail);
    case Unfit::apart:
      return fmt::format("has group '{}' (ApartFrom)", detail);
    case Unfit::no_instance:
      return fmt::format("does not run the required group '{}'", detail);
    case Unfit::failed_before:
      return "has failed to run the group within FailoverPeriod";
    case Unfit::unsuitable:
      return detail.empty() ? "has a penalty, or has only just returned" : detail;
    case Unfit::not_possible:
      return fmt::format("is not a possible owner of resource '{}'", detail);
    case Unfit::lacks_files:
      return fmt::format("lacks the newest files of resource '{}'", detail);
    case Unfit::vetoed:
      return fmt::format("is vetoed by {}", detail);
    case Unfit::no_watchdog:
      return "has no armed watchdog, which AwaitReset needs";
    case Unfit::excluded:
      return detail.empty() ? "is the current owner" : detail;
    case Unfit::no_better:
      return "has not confirmed a better connectivity";
  }
  return "cannot own the group";
}

Placement place(const PlacementQuestion& q) {
  const auto order = walk(q);
  std::vector<const CandidateNode*> candidates;
  int least = INT32_MAX;
  for (const auto* node : order) {
    if (!node->can_take(q.enforced)) continue;
    if (node->penalties() < least) candidates.clear();
    least = std::min(least, node->penalties());
    if (node->penalties() == least) candidates.push_back(node);
  }

  const CandidateNode* chosen = nullptr;
  std::string why;
  bool by_load = false;
  const auto is_preferred = [&](const CandidateNode* n) { return is_in(n->id, q.preferred); };
  if (candidates.empty()) {
  } else if (by_failure(q.cause) && !q.preferred.empty()) {
    chosen = candidates.front();
    why = is_preferred(chosen) ? "next in the preferred list"
          : std::any_of(candidates.begin(), candidates.end(), is_preferred)
              ? "next node after the end of the preferred list"
              : "no preferred owner is available, next node";
  } else if (q.cause == PlacementCause::resource_failure) {
    chosen = candidates.front();
    why = "next node";
  } else if (is_preferred(candidates.front())) {  // Preferred owners come first.
    chosen = candidates.front();
    why = "best available preferred owner";
  } else if (auto home = std::find_if(candidates.begin(), candidates.end(),
                                      [&](const auto* n) { return n->id == q.home; });
             home != candidates.end() && q.cause == PlacementCause::created) {
    chosen = *home;
    why = "default owner";
  } else {
    chosen = *std::min_element(candidates.begin(), candidates.end(), lighter);
    by_load = true;
    why = "least loaded (" + load_text(*chosen) + ")";
  }

  Placement out;
  if (chosen != nullptr) out.chosen = chosen->id;
  for (const auto* node : order) {
    Placement::Verdict verdict{node->id, node->name, false, {}};
    verdict.candidate = node->can_take(q.enforced);
    if (node == chosen) {
      verdict.why = why;
      if (node->penalties() != 0) verdict.why += fmt::format(", though it {}", node->penalty_text());
    } else if (!node->fitness.ok()) {
      verdict.why = node->fitness.text();
    } else if (node->penalties() != 0) {
      verdict.why = node->penalty_text();
    } else {
      verdict.why = by_load ? "has " + load_text(*node) : "is ranked lower";
    }
    out.verdicts.push_back(std::move(verdict));
  }
  return out;
}

std::string Placement::text() const {
  if (verdicts.empty()) return "no node is configured";
  std::string out = chosen.is_none() ? "no node can take the group" : "";
  for (const auto& verdict : verdicts)
    if (verdict.node == chosen) out = verdict.name + ": " + verdict.why;
  std::vector<bool> said(verdicts.size());
  for (size_t i = 0; i < verdicts.size(); ++i) {
    if (said[i] || verdicts[i].node == chosen) continue;
    std::string names;
    for (size_t k = i; k < verdicts.size(); ++k) {
      if (verdicts[k].why != verdicts[i].why || verdicts[k].node == chosen) continue;
      said[k] = true;
      append_item(names, ", ", verdicts[k].name);
    }
    if (out.size() + names.size() + verdicts[i].why.size() > text_bytes_max) return out + "; and others";
    out += "; " + names + ": " + verdicts[i].why;
  }
  return out;
}

}  // namespace holdfast::core
