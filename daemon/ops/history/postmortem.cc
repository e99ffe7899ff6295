#include "ops/history/postmortem.h"
#include "model/state/nodes.h"
#include "ops/history/plain_events.h"

#include <algorithm>
#include <cstdlib>
#include <set>
#include <string_view>
#include <utility>

namespace holdfast::ops {
namespace {

constexpr int64_t second = 1'000'000;
// What leads to a failover lies so close before it: a regroup with a slow quorum LUN, restarts of a resource.
constexpr int64_t before_max = 120 * second;
constexpr int64_t after_max = 900 * second;

bool is_trouble(const Noted& event) {
  return event.kind == "REGROUP" && event.value != "join" && event.value != "configuration" &&
         event.value != "told-by-peer";
}

// Values of the database are many, and tell nothing of a failover that its events do not.
bool is_detail(const Noted& event) {
  return event.kind == "VALUE" || event.kind == "KEY_CREATED" || event.kind == "KEY_DELETED";
}

class Story {
 public:
  Story(const std::vector<Noted>& events, size_t owner, int64_t until, const KnownResources& resources,
        std::set<std::string> needed)
      : events_(events), owner_(owner), until_(until), resources_(resources), needed_(std::move(needed)) {}

  Failover tell(Failover out) {
    out_ = std::move(out);
    const int64_t placed = events_[owner_].time_us;
    find_beginning(placed);
    int64_t at = out_.begun_us;
    if (regroup_ < events_.size()) at = membership_steps(at);
    add("placement", at, placed, events_[owner_].node + ": " + out_.reason);
    resource_steps(placed);
    client_step();
    for (const auto& event : events_)
      if (event.time_us >= noticed_us_ && event.time_us <= out_.steps.back().ended_us)
        out_.timeline.push_back(event);
    return std::move(out_);
  }

 private:
  void add(std::string name, int64_t begun, int64_t ended, std::string text) {
    out_.steps.push_back({std::move(name), begun, std::max(begun, ended), std::move(text)});
  }
  bool of_group(const Noted& event, std::string_view kind = "RESOURCE_STATE") const {
    const auto resource = resources_.find(event.object);
    return event.kind == kind && resource != resources_.end() && resource->second.group == out_.group;
  }

  void begin_with(size_t i) {
    const Noted& event = events_[i];
    const core::Silence silence = event.silence.ms != 0 ? event.silence : core::released_silence(event.cause);
    noticed_us_ = event.time_us;
    out_.begun_us = event.time_us - silence.ms * 1000;
    if (!silence.nodes.empty())
      out_.counted_from = fmt::format("the last heartbeat of {}", silence.nodes);
    else
      out_.counted_from = event.kind == "REGROUP" ? "when " + event.node + " noticed"
                                                  : fmt::format("the failure of {}", event.object);
    out_.first_cause = event.kind == "REGROUP"
                           ? fmt::format("{} (noticed by {})", plain_cause(event.cause), event.node)
                           : fmt::format("{} failed on {}: {}", event.object, event.node, event.cause);
  }

  // A crash of the whole cluster is the cause unless the old owner has reported the group since the restart.
  bool begin_with_restart(size_t first) {
    for (size_t i = owner_; i-- > first && !(of_group(events_[i]) && events_[i].node == out_.from);) {
      if (events_[i].kind != "CLUSTER_STATE" || events_[i].value != "restarted") continue;
      noticed_us_ = out_.begun_us = events_[i].time_us;
      out_.counted_from = "the restart of the cluster";
      out_.first_cause = events_[i].cause;
      return true;
    }
    return false;
  }

  void find_beginning(int64_t placed) {
    noticed_us_ = out_.begun_us = placed;
    out_.counted_from = "the change of its owner";
    out_.first_cause = out_.reason;
    size_t first = owner_, removed = SIZE_MAX;
    const auto is_earlier_move = [&](const Noted& event) {
      return event.kind == "GROUP_OWNER" && event.object == out_.group && event.value == out_.from;
    };
    for (; first > 0 && events_[first - 1].time_us >= placed - before_max &&
           !is_earlier_move(events_[first - 1]);
         --first)
      if (removed == SIZE_MAX && events_[first - 1].kind == "NODE_REMOVED" &&
          events_[first - 1].object == out_.from)
        removed = first - 1;
    if (begin_with_restart(removed == SIZE_MAX ? first : removed)) return;
    if (removed == SIZE_MAX) {
      // The failures in a row that ended here.
      for (size_t i = first; i < owner_; ++i)
        if (of_group(events_[i]) && events_[i].value == "Failed") return begin_with(i);
      return;
    }
    // The first sign since everything was well. Where only this node's events are known, another may have
    // noticed first.
    size_t told = SIZE_MAX;
    for (size_t i = removed + 1; i-- > first && events_[i].value != "ready";) {
      if (is_trouble(events_[i])) regroup_ = i;
      if (events_[i].kind == "REGROUP" && events_[i].value == "told-by-peer") told = i;
    }
    if (regroup_ == SIZE_MAX) regroup_ = told;
    if (regroup_ != SIZE_MAX) begin_with(regroup_);
  }

  int64_t membership_steps(int64_t at) {
    add("detection", at, events_[regroup_].time_us, out_.first_cause);
    at = events_[regroup_].time_us;
    static constexpr struct {
      const char *kind, *value, *name;
    } ends[] = {{"QUORUM_STATE", "won", "arbitration"},
                {"VIEW", "", "regroup"},
                {"CLUSTER_STATE", "ready", "recovery"}};
    size_t i = regroup_;
    for (const auto& end : ends) {
      for (size_t k = i; k <= owner_; ++k) {
        const Noted& event = events_[k];
        if (event.kind != end.kind || (*end.value && event.value != end.value)) continue;
        add(end.name, at, event.time_us, event.node + ": " + plain_cause(event.cause));
        at = event.time_us;
        i = k;
        break;
      }
    }
    return at;
  }

  void resource_steps(int64_t placed) {
    int64_t at = placed;
    std::set<std::string> online;
    std::map<std::string, const Noted*> waits;  // of the resources that are not online yet
    const auto step_name = [&](const std::string& resource) { return resources_.at(resource).type; };
    for (size_t i = owner_; i < events_.size() && events_[i].time_us < until_; ++i) {
      const Noted& event = events_[i];
      if (!of_group(event) || event.node != out_.to) continue;
      // A failure after the group was online is no longer part of the failover.
      if (event.value == "Failed" && !std::ranges::includes(online, needed_)) online.erase(event.object);
      if (online.contains(event.object)) continue;
      if (event.value == "OnlinePending" && !event.cause.empty()) waits[event.object] = &event;
      if (event.value != "Online") continue;
      online.insert(event.object);
      const auto wait = waits.extract(event.object);
      add(step_name(event.object), at, event.time_us,
          event.object + " is online" + (wait ? " after a wait: " + wait.mapped()->cause : ""));
      at = event.time_us;
    }
    std::ranges::set_difference(needed_, online, std::back_inserter(out_.missing));
    if (out_.missing.empty() && !online.empty()) out_.ended_us = at;
    online_us_ = at;
    for (const auto& [resource, wait] : waits)
      add(step_name(resource), at, wait->time_us, resource + " has not come online: " + wait->cause);
  }

  // This step follows the failover, and is not part of its duration.
  void client_step() {
    std::set<std::string> addresses;
    std::string text;
    int64_t ended = 0;
    for (size_t i = owner_; i < events_.size() && events_[i].time_us < until_; ++i) {
      const Noted& event = events_[i];
      if (of_group(event) && event.time_us > online_us_) break;  // a later restart
      if (!of_group(event, "CLIENTS") || event.node != out_.to || !addresses.insert(event.object).second)
        continue;
      append_item(text, "; ", event.object + ": " + event.cause);
      ended = event.time_us;
    }
    if (!text.empty()) add("clients", out_.steps.back().ended_us, ended, std::move(text));
  }

  const std::vector<Noted>& events_;
  size_t owner_;
  int64_t until_;
  const KnownResources& resources_;
  const std::set<std::string> needed_;  // The group is online when these resources are.
  int64_t online_us_ = 0;               // of the last resource that came online
  size_t regroup_ = SIZE_MAX;
  int64_t noticed_us_ = 0;  // when the first event of it was written
  Failover out_;
};

}  // namespace

std::vector<Failover> find_failovers(std::vector<Noted> events, const KnownResources& resources) {
  std::erase_if(events, is_detail);
  std::stable_sort(events.begin(), events.end(),
                   [](const auto& a, const auto& b) { return a.time_us < b.time_us; });
  // The journal does not record the creation of a resource, but its first event proves that it existed.
  std::map<std::string_view, int64_t> first_seen;
  for (const Noted& event : events)
    if (event.kind == "RESOURCE_STATE") first_seen.try_emplace(event.object, event.time_us);
  std::map<std::string_view, std::vector<const KnownResources::value_type*>> by_group;
  for (const auto& entry : resources)
    if (!entry.second.is_optional) by_group[entry.second.group].push_back(&entry);
  std::vector<Failover> out;
  for (size_t i = 0; i < events.size(); ++i) {
    const Noted& move = events[i];
    if (move.kind != "GROUP_OWNER" || move.old_value.empty() || move.old_value == core::no_node) continue;
    int64_t until = move.time_us + after_max;
    bool is_last = true;
    for (size_t next = i + 1; next < events.size(); ++next)
      if (events[next].kind == move.kind && events[next].object == move.object) {
        until = std::min(until, events[next].time_us);
        is_last = false;
        break;
      }
    std::set<std::string> needed;
    for (const auto* resource : by_group[move.object])
      if (const auto seen = first_seen.find(resource->first);
          (seen != first_seen.end() && seen->second < until) || (is_last && resource->second.is_awaited))
        needed.insert(resource->first);
    Failover f;
    f.id = move.object + "@" + format_utc(move.time_us / second, "%Y%m%dT%H%M%S");
    f.group = move.object;
    f.from = move.old_value;
    f.to = move.value;
    f.reason = move.cause;
    out.push_back(Story(events, i, until, resources, std::move(needed)).tell(std::move(f)));
  }
  return out;
}

}  // namespace holdfast::ops
