#include "frontends/cli/status/watch_view.h"

#include <algorithm>

#include "frontends/cli/common/cli.h"
#include "frontends/cli/status/status_text.h"
#include "holdfast/named.h"
#include "model/properties/bounds.h"
#include "ops/session/output.h"

namespace holdfast::cli {
namespace {

using client::find_named;
using Look = WatchLine::Look;

constexpr size_t news_kept = 50, news_shown = 5, warnings_shown = 4;
constexpr size_t name_width = 18, state_width = 14;

// Pads or cuts the text to `width` characters.
std::string column(const std::string& text, size_t width) {
  std::string out = cut(in_one_line(text), width);
  const auto letters = std::count_if(out.begin(), out.end(),
                                     [](char c) { return (static_cast<unsigned char>(c) & 0xc0) != 0x80; });
  out.append(width + 1 - static_cast<size_t>(letters), ' ');
  return out;
}

Look look_of(core::Severity severity) {
  return severity == core::Severity::critical  ? Look::bad
         : severity == core::Severity::warning ? Look::busy
                                               : Look::good;
}

}  // namespace

void WatchView::tell(time_t clock, const std::string& text) {
  tm local{};
  localtime_r(&clock, &local);
  char when[16];
  strftime(when, sizeof when, "%T ", &local);
  news_.push_front(when + text);
  if (news_.size() > news_kept) news_.pop_back();
}

void WatchView::take(api::Status status, Instant now, time_t clock) {
  trouble_.clear();
  const std::string group = chosen();
  for (const auto& node : status.nodes())
    if (const auto* was = find_named(status_.nodes(), node.name());
        was && was->state_text() != node.state_text())
      tell(clock, fmt::format("node {} is {}", node.name(), node.state_text()));
  for (const auto& g : status.groups()) {
    const auto* was = find_named(status_.groups(), g.name());
    if (was && (was->state_text() != g.state_text() || was->owner() != g.owner()) &&
        g.state_text() != "Pending")
      tell(clock, fmt::format("group {} is {}{}", g.name(), g.state_text(),
                              g.owner().empty() ? "" : " on " + g.owner()));
  }
  std::map<std::string, std::pair<std::string, Instant>> since;
  for (const auto& r : status.resources()) {
    const auto known = since_.find(r.name());
    const bool same = known != since_.end() && known->second.first == r.state_text();
    // The owner reports a pending state only after a short delay.
    since[r.name()] = same ? known->second : std::pair(r.state_text(), now - core::publish_after);
  }
  since_ = std::move(since);
  status_ = std::move(status);
  health_ = core::assess_health(status_);
  std::erase_if(health_.problems,
                [](const auto& problem) { return problem.severity == core::Severity::note; });
  for (int i = 0; i < status_.groups_size(); ++i)
    if (status_.groups(i).name() == group) chosen_ = static_cast<size_t>(i);
  choose(0);
}

void WatchView::choose(int by) {
  const auto last = static_cast<int64_t>(status_.groups_size()) - 1;
  chosen_ = static_cast<size_t>(
      std::clamp<int64_t>(static_cast<int64_t>(chosen_) + by, 0, std::max<int64_t>(last, 0)));
}

std::string WatchView::chosen() const {
  return chosen_ < static_cast<size_t>(status_.groups_size())
             ? status_.groups(static_cast<int>(chosen_)).name()
             : "";
}

bool WatchView::busy() const {
  return status_.phase() != "member" ||
         std::any_of(status_.groups().begin(), status_.groups().end(),
                     [](const auto& g) { return g.state_text() == "Pending"; });
}

// Returns the current step of the group and its duration.
std::string WatchView::step_of(const api::GroupStatus& group, Instant now) const {
  for (const auto& name : group.resources()) {
    const auto state = since_.find(name);
    const auto* resource = find_named(status_.resources(), name);
    if (state == since_.end() || !resource || !state->second.first.ends_with("Pending")) continue;
    // The seconds come first, because a narrow terminal cuts off the end.
    return format_seconds((now - state->second.second).ms()) +
           (state->second.first == "OnlinePending" ? " starting " : " stopping ") + name + " (" +
           resource->type() + ")";
  }
  return group.reason();
}

WatchLine WatchView::group_line(const api::GroupStatus& group, size_t width, Instant now) const {
  const auto service = std::ranges::find(health_.services, group.name(), &core::ServiceHealth::name);
  const bool is_instance = service == health_.services.end();
  const bool is_down = !is_instance && service->state == core::ServiceState::down;
  const std::string what = group.state_text() == "Pending" && !is_down ? step_of(group, now)
                           : is_instance                               ? group.reason()
                                         : with_reason(words_of(service->state), service->cause);
  return {cut(column(group.name(), name_width) + column(group.state_text(), state_width) +
                  column(group.owner().empty() ? "-" : group.owner(), 10) + in_one_line(what),
              width),
          is_instance || service->state == core::ServiceState::offline
              ? Look::plain
              : look_of(severity_of(service->state))};
}

std::vector<WatchLine> WatchView::lines(size_t width, size_t height, Instant now) const {
  const auto& s = status_;
  const auto& quorum = s.quorum();
  const auto* owner = [&]() -> const api::NodeStatus* {
    for (const auto& node : s.nodes())
      if (node.quorum_owner()) return &node;
    return nullptr;
  }();
  const auto works = std::count_if(quorum.paths().begin(), quorum.paths().end(),
                                   [](const auto& p) { return p.error().empty(); });
  std::vector<WatchLine> out;
  const auto add = [&](const std::string& text, Look look = Look::plain) {
    out.push_back({cut(in_one_line(text), width), look});
  };
  if (trouble_.empty())
    add(s.cluster_name() + "   " + s.node_name() + ": " + s.phase() +
            "   quorum: " + (owner ? owner->name() : "no owner") +
            (quorum.paths_size() > 1 ? fmt::format(", {} of {} paths", works, quorum.paths_size()) : ""),
        s.phase() == "member" ? Look::head : Look::bad);
  else
    add(trouble_, Look::bad);
  add(trouble_.empty() ? health_.summary : "The services are unknown. These lines show their last state.",
      trouble_.empty() ? look_of(health_.severity) : Look::bad);

  // The groups get the remaining lines.
  const size_t warnings = std::min<size_t>(warnings_shown, health_.problems.size());
  const size_t news = std::min(news_shown, news_.size());
  const size_t around =
      2 + static_cast<size_t>(s.nodes_size()) + 2 + (warnings ? warnings + 1 : 0) + (news ? news + 1 : 0) + 1;
  const size_t room = height > around + 1 ? height - around : 1;
  for (const auto& node : s.nodes()) {
    const auto groups = std::count_if(s.groups().begin(), s.groups().end(),
                                      [&](const auto& g) { return g.owner() == node.name(); });
    add(column(node.name(), name_width) + column(node.state_text(), state_width) + std::to_string(groups) +
            (groups == 1 ? " group" : " groups") +
            (node.readiness_problems_size() ? ", could not take every group" : ""),
        node.state() == 1   ? Look::bad
        : node.state() == 0 ? Look::good
                            : Look::busy);
  }
  add("");
  add(fmt::format("{}{}{}DETAILS", column("GROUP", name_width), column("STATE", state_width),
                  column("NODE", 10)),
      Look::head);
  const auto all = static_cast<size_t>(s.groups_size());
  const size_t first = chosen_ >= room ? chosen_ - room + 1 : 0;
  for (size_t i = first; i < std::min(all, first + room); ++i) {
    WatchLine line = group_line(s.groups(static_cast<int>(i)), width, now);
    if (i == chosen_) line.look = Look::chosen;
    out.push_back(std::move(line));
  }
  if (warnings) add("");
  for (size_t i = 0; i < warnings; ++i)
    add(i + 1 == warnings_shown && health_.problems.size() > warnings
            ? fmt::format("… {} more problems: holdfast cluster status", health_.problems.size() - i)
            : problem_line(health_, health_.problems[i]),
        look_of(health_.problems[i].severity));
  if (news) add("");
  for (size_t i = 0; i < news; ++i) add(news_[i]);
  if (out.size() >= height && height > 0) out.resize(height - 1);
  return out;
}

}  // namespace holdfast::cli
