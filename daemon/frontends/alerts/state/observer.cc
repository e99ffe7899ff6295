#include "frontends/alerts/state/observer.h"

#include <algorithm>

#include "base/strings.h"
#include "base/text/counted.h"
#include "base/text/shell_word.h"
#include "holdfast/named.h"
#include "model/codes/released_text.h"

namespace holdfast::alerts {
namespace {

// After this time, the alert lists the groups that are still down.
constexpr Duration failover_timeout = Duration::seconds(60);
// A node that was already down in the first status may still be booting.
constexpr Duration boot_delay = Duration::seconds(30);
constexpr int32_t state_down = 1;
constexpr size_t listed_groups_max = 50;

using client::find_named;
using GroupIndex = std::map<std::string_view, const api::GroupStatus*>;

GroupIndex index_groups(const api::Status& status) {
  GroupIndex index;
  for (const auto& group : status.groups()) index[group.name()] = &group;
  return index;
}

uint64_t own_incarnation(const api::Status& status) {
  const auto* node = find_named(status.nodes(), status.node_name());
  return node ? node->incarnation() : 0;
}

// Adds the result of the failover to the alert of a lost node. Returns nothing while groups are still
// starting, until the timeout.
std::optional<Alert> with_failover(Alert alert, const std::set<std::string>& names, const api::Status& status,
                                   Duration elapsed) {
  const GroupIndex groups = index_groups(status);
  std::set<std::string_view> incomplete;
  for (const auto& resource : status.resources())
    if (resource.state_text() != "Online" && !resource.offline_on_purpose())
      incomplete.insert(resource.group());
  std::vector<std::string> lines, running;
  for (const auto& name : names) {
    const auto found = groups.find(name);
    if (found == groups.end()) continue;
    const api::GroupStatus& group = *found->second;
    std::string state = group.owner() == alert.object ? "Offline" : group.state_text();
    if (state == "PartialOnline" && !incomplete.contains(name)) state = "Online";
    if (state != "Online" && state != "Failed" && elapsed < failover_timeout) return std::nullopt;
    if (state == "Online")
      running.push_back(fmt::format("{} runs on {}\n", name, group.owner()));
    else
      lines.push_back(fmt::format("{} is {}: {}\n", name, state, group.reason()));
  }
  const size_t down = lines.size(), all = down + running.size();
  if (down > 0) {
    alert.level = Level::error;
    alert.subject += fmt::format(", and {} of its {} {} not running", down, counted(all, "group"),
                                 down == 1 ? "is" : "are");
  } else if (all > 0) {
    alert.subject += fmt::format("; its {}{} elsewhere after {}", all,
                                 all == 1 ? " group runs" : " groups run", format_seconds(elapsed.ms()));
  }
  lines.insert(lines.end(), running.begin(), running.end());
  if (all > listed_groups_max) {
    lines.resize(listed_groups_max);
    lines.push_back(fmt::format("and {}\n", counted(all - listed_groups_max, "more group")));
  }
  alert.text = join(lines, "") + alert.text;
  return alert;
}

// The alert of a lost node covers its groups, and a planned move needs no alert.
std::vector<Alert> moves_after_failures(const api::Status& before, const api::Status& status) {
  std::vector<Alert> events;
  const GroupIndex earlier = index_groups(before);
  for (const auto& group : status.groups()) {
    const auto was = earlier.find(group.name());
    if (was == earlier.end() || group.owner().empty() || group.owner() == was->second->owner()) continue;
    const auto* left = find_named(status.nodes(), was->second->owner());
    const std::string cause = core::owner_cause_of(group);
    const bool expected =
        cause.empty() || cause == core::owner_cause::planned || cause == core::owner_cause::node;
    if (!left || left->state() == state_down || expected) continue;
    events.push_back({fmt::format("group/{}/{}/moved", group.name(), group.generation()), Level::warning,
                      "group", group.name(),
                      fmt::format("group {} of {} has moved from {} to {}", group.name(),
                                  status.cluster_name(), left->name(), group.owner()),
                      fmt::format("{}\nholdfast postmortem {}\n", group.reason(), shell_word(group.name()))});
  }
  return events;
}

}  // namespace

Observer::Observation Observer::observe(const api::Status& status, Instant now) {
  // This node has missed the changes while it was outside the cluster.
  if (before_ && own_incarnation(*before_) != own_incarnation(status)) {
    before_.reset();
    losses_.clear();
    seen_.clear();
  }
  Observation observation{problems_of(status), {}};
  track_losses(status, observation.problems, now);
  mark_due(&observation.problems, now);
  if (before_) observation.events = moves_after_failures(*before_, status);
  before_ = status;
  return observation;
}

bool Observer::measures_failover() const {
  return std::ranges::any_of(losses_, [](const auto& entry) { return !entry.second.report; });
}

void Observer::track_losses(const api::Status& status, const Problems& problems, Instant now) {
  std::erase_if(losses_, [&](const auto& entry) { return !problems.contains("node/" + entry.first); });
  if (!before_) return;
  for (const auto& node : status.nodes()) {
    const auto problem = problems.find("node/" + node.name());
    const auto* was = find_named(before_->nodes(), node.name());
    if (problem == problems.end() || !was) continue;
    const bool in_maintenance = was->maintenance_until_ms() != 0;
    if (!seen_.contains(problem->first) && (was->state() != state_down || in_maintenance)) {
      Loss& loss = losses_[node.name()];
      // Like `holdfast postmortem`, count from the last heartbeat. In node maintenance the groups outlive it.
      loss.since = in_maintenance ? now : now - Duration::milliseconds(node.heartbeat_age_ms());
      for (const auto& group : before_->groups())
        if (group.owner() == node.name() && group.state_text() != "Offline" && group.instance_of().empty())
          loss.groups.insert(group.name());
    }
    const auto loss = losses_.find(node.name());
    if (loss == losses_.end() || loss->second.report) continue;
    loss->second.report =
        with_failover(problem->second.alert, loss->second.groups, status, now - loss->second.since);
  }
}

void Observer::mark_due(Problems* problems, Instant now) {
  using Onset = Problem::Onset;
  std::erase_if(seen_, [&](const auto& entry) {
    const auto problem = problems->find(entry.first);
    return problem == problems->end() || problem->second.onset == Onset::never;
  });
  next_due_ = Instant::infinite();
  for (auto& [key, problem] : *problems) {
    if (problem.onset == Onset::never) continue;
    std::vector<Instant>& starts = seen_[key];
    starts.resize(problem.count, now);
    Duration delay = problem.onset == Onset::at_once ? Duration{} : warning_delay_;
    if (problem.onset == Onset::after_failover) {
      if (const auto loss = losses_.find(problem.alert.object); loss != losses_.end()) {
        problem.due = loss->second.report ? 1 : 0;
        problem.alert = loss->second.report.value_or(problem.alert);
        continue;
      }
      delay = std::min(delay, boot_delay);
    }
    for (const Instant start : starts) {
      if (now - start >= delay)
        ++problem.due;
      else
        next_due_ = std::min(next_due_, start + delay);
    }
  }
}

}  // namespace holdfast::alerts
