#include <ctime>

#include "frontends/alerts/channels/channels.h"

namespace holdfast::alerts {
namespace {

using Variables = std::map<std::string, std::string>;

Variables pacemaker_event(const Alert& alert) {
  if (alert.kind == "node")
    return {{"kind", "node"}, {"nodeid", "0"}, {"desc", alert.over ? "member" : "lost"}};
  if (alert.kind != "group")
    return {{"kind", "attribute"}, {"attribute_name", "warning"}, {"attribute_value", alert.subject}};
  // Agents ignore a successful `monitor`, so a recovery is a `start`.
  return {{"kind", "resource"},
          {"rsc", alert.object},
          {"task", alert.over ? "start" : "monitor"},
          {"interval", "0"},
          {"rc", alert.over ? "0" : "1"},
          {"target_rc", "0"},
          {"status", alert.over ? "0" : "4"},
          {"exec_time", "0"},
          {"desc", alert.over ? "ok" : alert.subject}};
}

}  // namespace

Status call_program(const Recipient& recipient, const Alert& alert, const Origin& origin,
                    const KeepWaiting& keep_waiting) {
  Command command{{recipient.to}, {}, alert.text};
  for (const std::string& entry : recipient.environment)
    if (const size_t equals = entry.find('='); equals != std::string::npos)
      command.environment[entry.substr(0, equals)] = entry.substr(equals + 1);
  const time_t now = time(nullptr);
  Variables pacemaker = pacemaker_event(alert);
  pacemaker.insert({{"version", "2.1.5"},
                    {"recipient", recipient.argument},
                    {"node", alert.kind == "node" ? alert.object : origin.node},
                    {"timestamp", format_utc(now, "%H:%M:%S")},
                    {"timestamp_epoch", std::to_string(now)},
                    {"timestamp_usec", "0"},
                    {"node_sequence", std::to_string(now)}});
  for (const auto& [name, value] : pacemaker) command.environment["CRM_alert_" + name] = value;
  const Variables own{{"ID", alert.message_id()},
                      {"PROBLEM", alert.id},
                      {"STATE", alert.over    ? "resolved"
                                : alert.lasts ? "firing"
                                              : "event"},
                      {"LEVEL", name_of(alert.message_level())},
                      {"CLUSTER", origin.cluster},
                      {"SUBJECT", alert.subject},
                      {"TEXT", alert.text}};
  for (const auto& [name, value] : own) command.environment["HOLDFAST_ALERT_" + name] = value;
  return run_command(command, keep_waiting).transform([](auto&&) {});
}

}  // namespace holdfast::alerts
