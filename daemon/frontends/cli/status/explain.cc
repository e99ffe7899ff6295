// `holdfast why` and `holdfast whatif`.
#include <ctime>
#include <iostream>
#include <nlohmann/json.hpp>

#include "check/cluster/disk_argument.h"
#include "frontends/cli/common/actions.h"
#include "frontends/cli/status/why_text.h"
#include "ops/input/time_zone.h"
#include "ops/session/output.h"
#include "ops/session/service.h"

namespace holdfast::cli {
namespace {

using C = api::Command;

// "n=v" split at the first '='; `second` is empty without one.
std::pair<std::string, std::string> split_once(const std::string& text, char at) {
  const size_t here = text.find(at);
  if (here == std::string::npos) return {text, ""};
  return {text.substr(0, here), text.substr(here + 1)};
}

// "03:00" is the next three o'clock; else a date with a time, as the clock of this host shows it.
Result<uint64_t> time_from(const std::string& text, int64_t now) {
  const time_t present = static_cast<time_t>(now);
  tm when{};
  localtime_r(&present, &when);
  when.tm_sec = 0;
  when.tm_isdst = -1;
  const char* end = strptime(text.c_str(), "%H:%M", &when);
  if (end != nullptr && *end == '\0') {
    time_t at = mktime(&when);
    if (at < present) ++when.tm_mday, when.tm_isdst = -1, at = mktime(&when);
    return static_cast<uint64_t>(at) * 1000;
  }
  tm date{};
  date.tm_isdst = -1;
  end = strptime(text.c_str(), "%Y-%m-%d %H:%M", &date);
  if (end == nullptr || *end != '\0')
    return fail(ErrorCode::invalid_argument, fmt::format("Cannot parse the time '{}'", text), 0,
                "Write for example 03:00, or '2026-12-24 03:00'");
  return static_cast<uint64_t>(mktime(&date)) * 1000;
}

// "group:web:PreferredOwners=n2,n1", "cluster:TimeZone=UTC0", "resource:pg:RestartThreshold=0".
Result<api::Command> setting(const std::string& text) {
  const auto [path, value] = split_once(text, '=');
  const auto [kind, rest] = split_once(path, ':');
  api::Command command;
  command.set_verb(kind == "cluster" ? C::CLUSTER_SET : kind == "group" ? C::GROUP_SET : C::RESOURCE_SET);
  std::string name = rest;
  if (kind != "cluster") {
    const size_t colon = rest.rfind(':');
    if (colon == std::string::npos || (kind != "group" && kind != "resource"))
      return fail(ErrorCode::invalid_argument, fmt::format("Cannot parse the setting '{}'", text), 0,
                  "Use group:NAME:Property=Value, resource:NAME:Property=Value or cluster:Property=Value");
    command.set_object(rest.substr(0, colon));
    name = rest.substr(colon + 1);
  }
  auto* p = command.add_properties();
  p->set_name(name);
  p->set_value(kind == "cluster" && name == "TimeZone" && !value.empty() ? time_zone_rule(value) : value);
  return command;
}

Result<api::WhatIf> supposed_by(const WhatIfOptions& o, int64_t now) {
  api::WhatIf out;
  for (const auto& node : o.fail) out.add_fail(node);
  for (const auto& node : o.start) out.add_start(node);
  for (const auto& text : o.set) {
    HOLDFAST_TRY(*out.add_commands(), setting(text));
  }
  for (const auto& text : o.move) {
    auto* command = out.add_commands();
    command->set_verb(C::GROUP_MOVE);
    const auto [group, node] = split_once(text, '=');
    command->set_object(group);
    command->set_target(node);
    command->set_force(o.force);
  }
  for (const auto& node : o.drain) {
    auto* command = out.add_commands();
    command->set_verb(C::NODE_PAUSE);
    command->set_object(node);
    command->set_force(true);  // what has nowhere to go is told by the forecast
    auto* p = command->add_properties();
    p->set_name("Drain");
    p->set_value("1");
  }
  if (!o.at.empty()) {
    HOLDFAST_TRY(const uint64_t at, time_from(o.at, now));
    out.set_wall_time_ms(at);
  }
  if (out.fail().empty() && out.start().empty() && out.commands().empty() && o.at.empty())
    return fail(ErrorCode::invalid_argument, "Cannot show a preview: no event or change was specified", 0,
                "Add one of: --fail NODE, --drain NODE, --start NODE, --move GROUP=NODE, --set …, --at TIME");
  return out;
}

int why(Context& c, const api::WhyRequest& about) {
  auto client = connect(c);
  if (!client) return report_service(c, client.error());
  auto explanation = client->why(about, service_timeout);
  if (!explanation) return report_service(c, explanation.error());
  const auto status = c.json ? api::Status() : client->overview(service_timeout);
  if (!status) return report_service(c, status.error());
  c.json ? print_json(c.out, client::to_json(*explanation))
         : print_why(c.out, *explanation, *status, c.verbose);
  return exit_ok;
}

}  // namespace

int why_group(Context& c, const ShowOptions& o) {
  api::WhyRequest about;
  about.set_group(o.object);
  return why(c, about);
}
int why_resource(Context& c, const ShowOptions& o) {
  api::WhyRequest about;
  about.set_resource(o.object);
  return why(c, about);
}

int what_if(Context& c, const WhatIfOptions& o) {
  auto supposed = supposed_by(o, c.environment.unix_time());
  if (!supposed) return report(c, supposed.error(), exit_usage);
  for (auto& command : *supposed->mutable_commands())
    for (auto& property : *command.mutable_properties())
      if (property.name() == "Device")
        if (const int no = expand_disk_suffix(c, DiskAccess::read, property.mutable_value())) return no;
  auto client = connect(c);
  if (!client) return report_service(c, client.error());
  auto forecast = client->what_if(*supposed, service_timeout);
  if (!forecast) return report_service(c, forecast.error());
  c.json ? print_json(c.out, client::to_json(*forecast)) : print_forecast(c.out, *forecast);
  return exit_ok;
}

}  // namespace holdfast::cli
