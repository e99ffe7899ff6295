#include "frontends/alerts/aggregator.h"

#include <algorithm>

#include "base/crc32c.h"
#include "base/strings.h"
#include "holdfast/named.h"
#include "model/codes/released_text.h"

namespace holdfast::alerts {
namespace {

// After this time, the alert lists the groups that are still down.
constexpr Duration failover_timeout = Duration::seconds(60);
// What passes by itself is no news.
constexpr Duration warning_delay = Duration::seconds(120);
constexpr int32_t state_down = 1;

using client::find_named;

// A node that was stopped on purpose, or is away in maintenance, has another warning.
bool is_down_unexpectedly(const api::Status& status, const std::string& node) {
  return std::ranges::any_of(core::warnings_of(status), [&](const api::Warning& warning) {
    return warning.code() == core::warning::node_down && warning.node() == node;
  });
}

// The states of nodes, groups and resources have alerts of their own.
bool has_own_alert(const api::Warning& warning) {
  using namespace core::warning;
  static const std::set<std::string> node_states{single_node,   node_down,        node_stopped,
                                                 node_draining, node_maintenance, node_leaving};
  if (warning.code() == start_would_fail || warning.code() == new_resource_failed ||
      warning.code() == files_unsaved || warning.code() == failback_window_incomplete)
    return false;
  return !warning.group().empty() || !warning.resource().empty() || node_states.contains(warning.code());
}

// Short, and the same on every node.
std::string object_of(const std::string& warning) {
  return std::to_string(crc32c(warning.data(), warning.size()));
}
std::string id_of_warning(const std::string& warning) {
  return "warning/" + object_of(warning);
}

std::string id_of_group(const api::GroupStatus& group, const char* what) {
  return "group/" + group.name() + "/" + std::to_string(group.generation()) + "/" + what;
}

}  // namespace

std::vector<Alert> Aggregator::look(const api::Status& status, Instant now) {
  std::vector<Alert> out;
  if (before_) {
    look_at_nodes(status, now, &out);
    look_at_groups(status, &out);
  }
  look_at_warnings(status, now, &out);
  before_ = status;
  return out;
}

void Aggregator::look_at_nodes(const api::Status& status, Instant now, std::vector<Alert>* out) {
  for (const auto& node : status.nodes()) {
    const auto* was = find_named(before_->nodes(), node.name());
    if (!was) continue;
    const std::string life = "node/" + node.name() + "/" + std::to_string(node.incarnation());
    if ((was->state() != state_down || was->maintenance_until_ms() != 0) && node.state() == state_down &&
        is_down_unexpectedly(status, node.name())) {
      Loss& loss = lost_[node.name()];
      // Like `holdfast postmortem`, count from the last heartbeat. In node maintenance the groups outlive it.
      const bool heard = node.heartbeat_age_ms() != 0 && was->maintenance_until_ms() == 0;
      loss.since = heard ? now - Duration::milliseconds(node.heartbeat_age_ms()) : now;
      for (const auto& group : before_->groups())
        if (group.owner() == node.name()) loss.groups[group.name()] = "";
    }
    if (was->state() == state_down && node.state() != state_down) {
      lost_.erase(node.name());
      if (down_.erase(node.name()) != 0)
        out->push_back({life + "/up", Level::info, "node", node.name(),
                        fmt::format("node {} is back in {}", node.name(), status.cluster_name()), "", true});
    }
  }
  for (auto it = lost_.begin(); it != lost_.end();) {
    auto& [name, loss] = *it;
    bool all = true;
    for (auto& [group, state] : loss.groups) {
      const auto* g = find_named(status.groups(), group);
      state = g && g->owner() != name ? g->state_text() : "Offline";
      all = all && (state == "Online" || state == "Failed");
    }
    const auto* node = find_named(status.nodes(), name);
    if (node && (all || now - loss.since >= failover_timeout)) {
      out->push_back(report_loss(status, *node, loss, now));
      down_.insert(name);
      it = lost_.erase(it);
    } else {
      it = node ? std::next(it) : lost_.erase(it);
    }
  }
}

Alert Aggregator::report_loss(const api::Status& status, const api::NodeStatus& node, const Loss& loss,
                              Instant now) {
  Alert out{"node/" + node.name() + "/" + std::to_string(node.incarnation()) + "/down",
            Level::warning,
            "node",
            node.name(),
            "",
            "",
            false,
            true};
  size_t down = 0;
  for (const auto& [name, state] : loss.groups) {
    const auto* group = find_named(status.groups(), name);
    if (!group) continue;
    down += state == "Online" ? 0 : 1;
    out.text += name +
                (state == "Online" ? " runs on " + group->owner() : " is " + state + ": " + group->reason()) +
                "\n";
  }
  const size_t all = loss.groups.size();
  out.subject = fmt::format("node {} of {} is down", node.name(), status.cluster_name());
  if (down > 0) {
    out.level = Level::error;
    out.subject += fmt::format(", and {} of its {} groups are not running", down, all);
  } else if (all > 0) {
    out.subject += fmt::format("; its {}{} elsewhere after {}", all, all == 1 ? " group runs" : " groups run",
                               format_seconds((now - loss.since).ms()));
  }
  out.text += "Show the cause and the timeline: holdfast postmortem\n";
  return out;
}

void Aggregator::look_at_groups(const api::Status& status, std::vector<Alert>* out) {
  for (const auto& group : status.groups()) {
    const auto* was = find_named(before_->groups(), group.name());
    if (!was) was = &api::GroupStatus::default_instance();  // a new group may have failed already
    const std::string of = group.name() + " of " + status.cluster_name();
    const bool failed = group.state_text() == "Failed", had_failed = was->state_text() == "Failed";
    if (failed && !had_failed)
      out->push_back({id_of_group(group, "failed"), Level::error, "group", group.name(),
                      "group " + of + " failed",
                      fmt::format("{}\nholdfast why group {}\n", group.reason(), group.name()), false, true});
    if (had_failed && group.state_text() == "Online")
      out->push_back({id_of_group(group, "online"), Level::info, "group", group.name(),
                      fmt::format("group {} is online again, on {}", of, group.owner()), "", true});
    // The loss of a node tells of its groups itself, and a planned move is no news.
    const auto* left = find_named(status.nodes(), was->owner());
    const bool moved = !was->owner().empty() && !group.owner().empty() && group.owner() != was->owner();
    if (moved && left && left->state() != state_down &&
        core::owner_cause_of(group) == core::owner_cause::resource)
      out->push_back({id_of_group(group, "moved"), Level::warning, "group", group.name(),
                      fmt::format("group {} has moved from {} to {}", of, was->owner(), group.owner()),
                      fmt::format("{}\nholdfast postmortem {}\n", group.reason(), group.name()), false});
  }
}

void Aggregator::look_at_warnings(const api::Status& status, Instant now, std::vector<Alert>* out) {
  std::map<std::string, Instant> present;
  for (const auto& coded : core::warnings_of(status)) {
    if (has_own_alert(coded)) continue;
    const std::string& warning = coded.text();
    const auto known = warned_.find(warning);
    const Instant since = known == warned_.end() ? now : known->second;
    present[warning] = since;
    const bool lasts = coded.code() == core::warning::new_resource_failed || now - since >= warning_delay;
    if (!lasts || !told_.insert(warning).second) continue;
    out->push_back({id_of_warning(warning), Level::warning, "warning", object_of(warning),
                    status.cluster_name() + ": " + warning, "holdfast cluster status\n", false, true});
  }
  warned_ = std::move(present);
  std::erase_if(told_, [&](const std::string& warning) {
    if (warned_.contains(warning)) return false;
    out->push_back({id_of_warning(warning) + std::string(over_mark), Level::warning, "warning",
                    object_of(warning), fmt::format("{}: this is over: {}", status.cluster_name(), warning),
                    "", true});
    return true;
  });
}

}  // namespace holdfast::alerts
