// Implements the interactive `holdfast group drill`.
#include <iostream>
#include <map>
#include <nlohmann/json.hpp>

#include "base/text/counted.h"
#include "check/cluster/drill.h"
#include "frontends/cli/common/actions.h"
#include "frontends/cli/common/cli.h"
#include "model/properties/bounds.h"
#include "model/properties/timing.h"
#include "ops/history/failovers.h"
#include "ops/history/takeover_time.h"
#include "ops/session/output.h"
#include "ops/session/progress.h"
#include "ops/session/read.h"
#include "ops/session/service.h"

namespace holdfast::cli {
namespace {

// Failovers are rare.
constexpr uint32_t days_measured = 90;

// The measured durations of past failovers.
struct Measured {
  std::vector<Failover> failovers;
  Duration until_start;

  std::optional<TakeoverTime> of(const std::string& group) const {
    return expected_takeover(group, failovers, until_start);
  }
};
Result<Measured> measure(Context& c) {
  HOLDFAST_TRY(auto client, connect(c));
  HOLDFAST_TRY(const auto settings, read_database(client, "cluster", 1));
  HOLDFAST_TRY(auto known, known_failovers(c, client, days_measured, Detail::steps));
  return Measured{std::move(known), core::takeover_unguarded_from(core::timing_from(settings))};
}

// Past failovers can show that the estimate of holdfastd is too short. Moves do not show its waits.
struct Expected {
  TakeoverTime time;
  bool is_measured = false;
  Duration wait;
};
std::optional<Expected> expected_time(const std::optional<TakeoverTime>& measured,
                                      const api::Protection& protection) {
  if (!measured && protection.failover_ms() == 0) return std::nullopt;
  Expected out{measured.value_or(TakeoverTime()), false, Duration::milliseconds(protection.wait_ms())};
  const Duration estimate = Duration::milliseconds(protection.failover_ms());
  out.is_measured = measured && (out.time.expected >= estimate || out.wait.ns == 0);
  if (!out.is_measured) out.time.expected = estimate;
  return out;
}

Json to_json(const std::optional<Expected>& expected) {
  if (!expected) return nullptr;
  const TakeoverTime& time = expected->time;
  return {{"expected_ms", time.expected.ms()},
          {"failovers", time.failovers},
          {"moves", time.moves},
          {"wait_ms", expected->wait.ms()}};
}

std::string takeover_text(const Expected& expected) {
  const auto seconds = [](Duration time) {
    return fmt::format("{:.1f} s", static_cast<double>(time.ms()) / 1000);
  };
  const TakeoverTime& time = expected.time;
  const std::string source =
      expected.is_measured
          ? "measured: " + counted(time.failovers + time.moves, time.failovers != 0 ? "failover" : "move")
      : expected.wait.ns == 0 ? "estimated"
                              : "estimated, with a wait of up to " + seconds(expected.wait);
  return fmt::format("a failover would take about {} ({})", seconds(time.expected), source);
}

Json to_json(const std::string& group, const DrillResult& result, const std::optional<Expected>& time) {
  Json json = {{"group", group}};
  json.update(ops::to_json(result));
  json["takeover"] = to_json(time);
  return json;
}

void print(std::ostream& out, const std::string& group, const DrillResult& result,
           const std::optional<Expected>& time) {
  const std::string& problem = result.protection.problem();
  const auto& verdicts = result.nodes;
  const auto is_standby = [](const Verdict& verdict) { return verdict.ready && !verdict.owner; };
  out << "group " << in_one_line(group)
      << (!problem.empty()                                    ? " is not protected: " + in_one_line(problem)
          : time && std::ranges::any_of(verdicts, is_standby) ? ": " + takeover_text(*time)
                                                              : "")
      << "\n";
  Table table({"NODE", "CAN RUN THE GROUP"});
  for (const auto& v : verdicts) {
    if (v.ready) table.row({v.node, v.owner ? "owner" : "yes"});
    for (size_t i = 0; i < v.why.size(); ++i)
      table.row({i == 0 ? v.node : "", (i == 0 ? "no: " : "    ") + in_one_line(v.why[i])});
  }
  table.print(out, "  ");
  for (const auto& v : verdicts)
    for (const auto& note : v.notes)
      out << in_one_line(fmt::format("  Note for {}: {}", v.node, note)) << "\n";
}

}  // namespace

int group_drill(Context& c, const DrillOptions& o) {
  if (o.scheduled) return scheduled_drill(c);
  const auto measured = measure(c);
  if (!measured) return report_service(c, measured.error());
  auto client = connect(c);
  if (!client) return report_service(c, client.error());
  const auto status = client->overview(service_timeout);
  if (!status) return report_service(c, status.error());
  std::vector<api::GroupStatus> groups;
  for (const auto& group : status->groups())
    if (o.group.empty() ? group.instance_of().empty() : group.name() == o.group) groups.push_back(group);
  if (groups.empty() && !o.group.empty())
    groups.emplace_back().set_name(o.group);  // holdfastd then suggests a similar name.
  std::map<std::string, std::vector<const api::ResourceStatus*>> changed;  // by group
  for (const auto& resource : status->resources())
    if (!resource.pending_changes().empty()) changed[resource.group()].push_back(&resource);
  Progress progress(c, *client, "");
  bool ready = true;
  Json all = Json::array();
  for (const auto& group : groups) {
    progress.next(fmt::format("Checking group {} of {}", all.size() + 1, groups.size()));
    const auto result = drill(c, *client, group);
    if (!result) return report_service(c, result.error());
    ready = ready && result->has_passed();
    const auto time = expected_time(measured->of(group.name()), result->protection);
    Json pending = Json::object();
    if (!c.json) print(c.out, group.name(), *result, time);
    for (const auto* resource : changed[group.name()]) {
      const auto& names = resource->pending_changes();
      append_member(pending, resource->name(), std::vector<std::string>(names.begin(), names.end()));
      if (!c.json)
        c.out << in_one_line(fmt::format("  Resource '{}' has never started with its new value of {}",
                                         resource->name(), join(names)))
              << "\n";
    }
    all.push_back(to_json(group.name(), *result, time));
    all.back()["pending_changes"] = pending;
  }
  progress.next("Checking the storage targets");
  const auto warnings = drill_targets(c, *status, o.group);
  if (c.json)
    print_json(c.out, Json{{"ready", ready}, {"groups", all}, {"warnings", warnings}});
  else
    for (const auto& warning : warnings) c.out << "Warning: " << in_one_line(warning) << "\n";
  return ready ? exit_ok : exit_failed;
}

}  // namespace holdfast::cli
