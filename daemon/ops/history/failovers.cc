#include "ops/history/failovers.h"

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>

#include "base/text/counted.h"
#include "ops/history/events.h"
#include "ops/session/output.h"
#include "ops/session/resource_goals.h"
#include "ops/session/service.h"

namespace holdfast::ops {
namespace {

constexpr Duration journal_limit = Duration::seconds(60);
constexpr const char* kinds_of_steps[] = {"GROUP_OWNER", "RESOURCE_STATE", "REGROUP",      "QUORUM_STATE",
                                          "VIEW",        "CLUSTER_STATE",  "NODE_REMOVED", "CLIENTS"};

std::string text_in(const Json& entry, const char* name) {
  auto field = entry.find(name);
  return field != entry.end() && field->is_string() ? field->get<std::string>() : std::string();
}
int64_t number_in(const Json& entry, const char* name) {
  return strtoll(text_in(entry, name).c_str(), nullptr, 10);
}

std::vector<Noted> noted_in(const std::string& journal) {
  std::vector<Noted> out;
  for (auto& line : split(journal, '\n')) {
    const Json entry = Json::parse(line, nullptr, false);
    if (!entry.is_object() || !entry.contains("HOLDFAST_KIND")) continue;
    // A busy journald stores an entry seconds after it was sent.
    const char* sent = "_SOURCE_REALTIME_TIMESTAMP";
    Noted event{number_in(entry, entry.contains(sent) ? sent : "__REALTIME_TIMESTAMP"),
                text_in(entry, "HOLDFAST_NODE"),
                text_in(entry, "HOLDFAST_KIND"),
                text_in(entry, "HOLDFAST_OBJECT"),
                text_in(entry, "HOLDFAST_OLD_VALUE"),
                text_in(entry, "HOLDFAST_VALUE"),
                text_in(entry, "HOLDFAST_CAUSE"),
                {text_in(entry, "HOLDFAST_SILENT_NODES"), number_in(entry, "HOLDFAST_SILENCE_MS")}};
    // This is the time of the original event, converted to the local clock.
    if (entry.contains("HOLDFAST_ORIGIN_TIME"))
      event.time_us = number_in(entry, "HOLDFAST_ORIGIN_TIME") - number_in(entry, "HOLDFAST_CLOCK_AHEAD_US");
    out.push_back(std::move(event));
  }
  return out;
}

// Returns the recent events in the memory of holdfastd.
Result<std::vector<Noted>> noted_by_service(client::Client& client) {
  std::vector<Noted> out;
  RETURN_IF_ERROR(read_events(client, *select_events({}, true), false, [&](const api::Event& e) {
    out.push_back({static_cast<int64_t>(e.wall_time_ms()) * 1000,
                   e.node(),
                   e.kind(),
                   e.object(),
                   e.old_value(),
                   e.new_value(),
                   e.cause(),
                   {e.silent_nodes(), e.silence_ms()}});
    return true;
  }));
  return out;
}

}  // namespace

Result<std::vector<Failover>> known_failovers(const Context& context, client::Client& client, uint32_t days,
                                              Detail detail) {
  HOLDFAST_TRY(const auto status, client.status(service_timeout));
  KnownResources resources;
  for (const auto& goal : resource_goals(status)) {
    // An online group can lack the half of a mirror, and a partly online group its offline resources.
    const std::string& state = goal.group->state_text();
    const bool is_optional =
        !goal.is_online() && (state == "Online" || (state != "Offline" && !goal.is_wanted));
    resources[goal.resource->name()] = {goal.resource->type(), goal.group->name(), is_optional,
                                        goal.is_wanted && !goal.is_online()};
  }
  // Read the newest entries first, so that a size limit drops the oldest.
  std::vector<std::string> argv{"journalctl",
                                "--no-pager",
                                "--quiet",
                                "--reverse",
                                "-o",
                                "json",
                                "--since",
                                "-" + std::to_string(days) + "d",
                                "SYSLOG_IDENTIFIER=holdfastd",
                                "_UID=0",
                                "_SYSTEMD_UNIT=holdfastd.service"};
  if (detail == Detail::steps)
    for (const char* kind : kinds_of_steps) argv.push_back(std::string("HOLDFAST_KIND=") + kind);
  auto events = noted_in(context.environment.run(argv, journal_limit).output);
  std::reverse(events.begin(), events.end());
  if (events.empty()) {
    HOLDFAST_TRY(events, noted_by_service(client));
  }
  return find_failovers(std::move(events), resources);
}

Result<std::vector<Failover>> select_failovers(const Context& context, client::Client& client,
                                               const PostmortemOptions& o) {
  HOLDFAST_TRY(auto found, known_failovers(context, client, o.days, Detail::everything));
  if (!o.id.empty()) std::erase_if(found, [&](const Failover& f) { return f.id != o.id && f.group != o.id; });
  if (!found.empty()) return found;
  return fail(ErrorCode::not_found,
              o.id.empty()
                  ? fmt::format("Cannot show a failover: no group has changed its node in the last {}",
                                counted(o.days, "day"))
                  : fmt::format("Cannot find the failover '{}' on this node", o.id),
              0, "Search further back with --days, or list the failovers with: holdfast postmortem --list");
}

Json to_json(const Failover& f) {
  Json steps = Json::array(), timeline = Json::array();
  for (const auto& s : f.steps)
    steps.push_back({{"name", s.name},
                     {"begun_us", s.begun_us},
                     {"duration_us", s.ended_us - s.begun_us},
                     {"text", s.text}});
  for (const auto& e : f.timeline)
    timeline.push_back({{"time_us", e.time_us},
                        {"node", e.node},
                        {"kind", e.kind},
                        {"object", e.object},
                        {"old_value", e.old_value},
                        {"value", e.value},
                        {"cause", e.cause}});
  return {{"id", f.id},
          {"group", f.group},
          {"from", f.from},
          {"to", f.to},
          {"reason", f.reason},
          {"first_cause", f.first_cause},
          {"counted_from", f.counted_from},
          {"begun_us", f.begun_us},
          {"duration_us", f.ended_us ? f.ended_us - f.begun_us : 0},
          {"missing", f.missing},
          {"steps", steps},
          {"timeline", timeline}};
}

Json summary_json(const std::vector<Failover>& failovers) {
  Json all = Json::array();
  for (const auto& f : failovers)
    all.push_back({{"id", f.id}, {"group", f.group}, {"from", f.from}, {"to", f.to}, {"reason", f.reason}});
  return all;
}

}  // namespace holdfast::ops
