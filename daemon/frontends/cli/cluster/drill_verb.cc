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

Json to_json(const std::optional<TakeoverTime>& time) {
  if (!time) return nullptr;
  return {{"expected_ms", time->expected.ms()}, {"failovers", time->failovers}, {"moves", time->moves}};
}

std::string takeover_text(const TakeoverTime& time) {
  const std::string seconds = fmt::format("{:.1f} s", static_cast<double>(time.expected.ms()) / 1000);
  return fmt::format("a failover would take about {} (measured: {})", seconds,
                     counted(time.failovers + time.moves, time.failovers != 0 ? "failover" : "move"));
}

Json to_json(const std::string& group, const std::vector<Verdict>& verdicts,
             const std::optional<TakeoverTime>& time) {
  Json nodes = Json::array();
  for (const auto& v : verdicts)
    nodes.push_back(
        {{"node", v.node}, {"owner", v.owner}, {"ready", v.ready}, {"why", v.why}, {"notes", v.notes}});
  return {{"group", group}, {"nodes", nodes}, {"takeover", to_json(time)}};
}

void print(std::ostream& out, const std::string& group, const std::vector<Verdict>& verdicts,
           const std::optional<TakeoverTime>& time) {
  out << "group " << in_one_line(group) << (time ? ": " + takeover_text(*time) : "") << "\n";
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
    const auto verdicts = drill(c, *client, group);
    if (!verdicts) return report_service(c, verdicts.error());
    for (const auto& v : *verdicts) ready = ready && v.ready;
    Json pending = Json::object();
    if (!c.json) print(c.out, group.name(), *verdicts, measured->of(group.name()));
    for (const auto* resource : changed[group.name()]) {
      const auto& names = resource->pending_changes();
      append_member(pending, resource->name(), std::vector<std::string>(names.begin(), names.end()));
      if (!c.json)
        c.out << in_one_line(fmt::format("  Resource '{}' has never started with its new value of {}",
                                         resource->name(), join(names)))
              << "\n";
    }
    all.push_back(to_json(group.name(), *verdicts, measured->of(group.name())));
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
