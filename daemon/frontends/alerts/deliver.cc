#include "frontends/alerts/deliver.h"

#include <signal.h>
#include <unistd.h>

#include <cerrno>
#include <ctime>
#include <iterator>
#include <nlohmann/json.hpp>

#include "base/io/file_io.h"
#include "base/process/process.h"
#include "base/text/utf8.h"
#include "frontends/alerts/mail.h"

namespace holdfast::alerts {
namespace {

using Json = nlohmann::json;

constexpr Duration limit = Duration::seconds(30);
constexpr size_t output_max = 400;
// Below Net-SNMP's own numbers for experiments; docs/guides/alerts.md.
constexpr const char* trap = "1.3.6.1.4.1.8072.9999.9999.7420.0.1";
constexpr const char* trap_values = "1.3.6.1.4.1.8072.9999.9999.7420.1.";

struct Program {
  std::vector<std::string> argv, environment;
  std::string input;
};

// Not in the list of processes: an address may be a password.
Status run(Program program) {
  program.environment.emplace_back("PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin");
  HOLDFAST_TRY(auto outcome, run_program(program.argv, limit, {}, {program.environment, program.input}));
  if (outcome.exit_code == 0) return {};
  outcome.output.erase(outcome.output.find_last_not_of('\n') + 1);
  return fail(ErrorCode::io, program.argv[0] + " failed: " + in_one_line(outcome.output, output_max));
}

constexpr const char* json_time = "%Y-%m-%dT%H:%M:%SZ";

// curl reads its options from its input, each a quoted word.
std::string option(const char* name, const std::string& value) {
  std::string out = std::string(name) + " = \"";
  for (const char c : value) {
    if (c == '"' || c == '\\') out += '\\';
    out += c;
  }
  return out + "\"\n";
}

Program post(const std::string& url, const Json& body) {
  return {{"curl", "--config", "-"},
          {},
          "silent\nshow-error\nfail\n" + option("max-time", "20") + option("url", url) +
              option("header", "Content-Type: application/json") +
              option("data-binary", body.dump(-1, ' ', true, Json::error_handler_t::replace))};
}

Json labels(const Alert& alert, Level level, const Origin& origin) {
  return {{"alertname", "Holdfast"},
          {"severity", name_of(level)},
          {"cluster", origin.cluster},
          {"kind", alert.kind},
          {"object", alert.object}};
}

// Alertmanager merges alerts with equal labels, and expires an alert without an end time unless it is
// repeated. A resolved alert may have had either level.
Json for_alertmanager(const Alert& alert, const Origin& origin) {
  constexpr time_t long_s = 7 * 86400;
  const time_t now = time(nullptr);
  Json out = Json::array();
  for (const Level level : {Level::info, Level::warning, Level::error}) {
    if (!alert.over && level != alert.level) continue;
    out.push_back(
        {{"labels", labels(alert, level, origin)},
         {"annotations", {{"summary", alert.subject}, {"description", alert.text}, {"id", alert.id}}}});
    if (alert.over) out.back()["endsAt"] = format_utc(now, json_time);
    if (alert.lasts) out.back()["endsAt"] = format_utc(now + long_s, json_time);
  }
  return out;
}

Program webhook(const Recipient& r, const Alert& alert, const Origin& origin) {
  const std::string now = format_utc(time(nullptr), json_time);
  const Json notes = {{"summary", alert.subject}, {"description", alert.text}};
  if (r.way == "slack") return post(r.to, {{"text", alert.subject + "\n" + alert.text}});
  if (r.way == "alertmanager") return post(r.to + "/api/v2/alerts", for_alertmanager(alert, origin));
  // As Alertmanager itself calls others, who know this shape.
  Json all = labels(alert, alert.level, origin);
  all["id"] = alert.id;
  Json one = {{"labels", all}, {"annotations", notes}, {"startsAt", now}, {"generatorURL", ""}};
  one["status"] = alert.over ? "resolved" : "firing";
  one["endsAt"] = alert.over ? now : "0001-01-01T00:00:00Z";
  one["fingerprint"] = alert.id;
  return post(r.to, {{"version", "4"},
                     {"groupKey", alert.id},
                     {"truncatedAlerts", 0},
                     {"status", one["status"]},
                     {"receiver", r.name},
                     {"groupLabels", Json::object()},
                     {"commonLabels", all},
                     {"commonAnnotations", notes},
                     {"externalURL", ""},
                     {"alerts", Json::array({one})}});
}

Program snmp(const Recipient& r, const Alert& alert, const Origin& origin) {
  Program out{{"snmptrap", "-v", "2c", "-m", "", r.to, "", trap}, {}, ""};
  const std::string texts[] = {origin.cluster, origin.node, alert.id, alert.subject, alert.text};
  for (size_t i = 0; i < std::size(texts); ++i)
    for (const std::string& word :
         {trap_values + std::to_string(i + 1), std::string("s"), in_one_line(texts[i], 400)})
      out.argv.push_back(word);
  for (const std::string& word :
       {std::string(trap_values) + "6", std::string("i"), std::to_string(static_cast<int>(alert.level))})
    out.argv.push_back(word);
  return out;
}

// The community is a password. snmptrap gets it from a private configuration file, not from its arguments.
Status send_trap(Program program, const std::string& community) {
  std::string directory = "/dev/shm/holdfast-alert.XXXXXX";
  if (mkdtemp(directory.data()) == nullptr) return file_error("create", directory);
  program.environment.push_back("SNMPCONFPATH=/etc/snmp:" + directory);
  const std::string file = directory + "/snmp.conf";
  Status sent = replace_file(file, "defCommunity " + in_one_line(community) + "\n", 0600);
  if (sent) sent = run(program);
  unlink(file.c_str());
  rmdir(directory.c_str());
  return sent;
}

// As an alert agent of Pacemaker is called.
Program agent(const Recipient& r, const Alert& alert, const Origin& origin) {
  const time_t now = time(nullptr);
  const std::map<std::string, std::string> common = {
      {"version", "2.1.5"},
      {"recipient", r.argument},
      {"node", alert.kind == "node" ? alert.object : origin.node},
      {"timestamp", format_utc(now, "%H:%M:%S")},
      {"timestamp_epoch", std::to_string(now)},
      {"timestamp_usec", "0"},
      {"node_sequence", std::to_string(now)}};
  std::map<std::string, std::string> own;
  if (alert.kind == "node") {
    own = {{"kind", "node"}, {"nodeid", "0"}, {"desc", alert.over ? "member" : "lost"}};
  } else if (alert.kind == "group") {
    own = {{"kind", "resource"},
           {"rsc", alert.object},
           {"task", "monitor"},
           {"interval", "0"},
           {"rc", alert.over ? "0" : "1"},
           {"target_rc", "0"},
           {"status", alert.over ? "0" : "4"},
           {"exec_time", "0"},
           {"desc", alert.over ? "ok" : alert.subject}};
  } else {
    own = {{"kind", "attribute"}, {"attribute_name", "warning"}, {"attribute_value", alert.subject}};
  }
  Program out{{r.to}, {}, alert.text};
  own.insert(common.begin(), common.end());
  for (const auto& [name, value] : own) out.environment.push_back("CRM_alert_" + name + "=" + value);
  for (const auto& [name, value] : std::map<std::string, std::string>{{"ID", alert.id},
                                                                      {"LEVEL", name_of(alert.level)},
                                                                      {"CLUSTER", origin.cluster},
                                                                      {"SUBJECT", alert.subject},
                                                                      {"TEXT", alert.text}})
    out.environment.push_back("HOLDFAST_ALERT_" + name + "=" + value);
  return out;
}

}  // namespace

Status check(const Recipient& r) {
  if (!is_in(r.way, ways))
    return fail(ErrorCode::invalid_argument,
                r.way.empty() ? "Cannot add the recipient: no channel was given"
                              : fmt::format("Cannot add the recipient: '{}' is not a single channel", r.way),
                0, "Give one of --mail, --webhook, --slack, --alertmanager, --snmp and --program");
  for (const std::string& word : {r.to, r.argument})
    if (in_one_line(word) != word)
      return fail(ErrorCode::invalid_argument,
                  fmt::format("Invalid address '{}': control characters are not allowed", in_one_line(word)));
  const bool url = r.to.starts_with("http://") || r.to.starts_with("https://");
  if (!url && (r.way == "webhook" || r.way == "slack" || r.way == "alertmanager"))
    return fail(ErrorCode::invalid_argument,
                fmt::format("Option --{} needs an http:// or https:// URL", r.way), 0, "https://…");
  if (r.way == "mail" && r.to.find('@') == std::string::npos)
    return fail(ErrorCode::invalid_argument, fmt::format("Invalid mail address '{}'", r.to), 0,
                "NAME@DOMAIN");
  if (r.way == "program" && !r.to.starts_with("/"))
    return fail(ErrorCode::invalid_argument,
                fmt::format("Invalid program '{}': the path must be absolute", r.to), 0,
                "Install the program at the same path on every node");
  return {};
}

Status deliver(const Recipient& r, const Alert& alert, const Origin& origin) {
  if (r.way == "mail") return run({{"/usr/sbin/sendmail", "-t", "-i"}, {}, letter(r.to, alert, origin)});
  if (r.way == "snmp") return send_trap(snmp(r, alert, origin), r.argument.empty() ? "public" : r.argument);
  if (r.way == "program") return run(agent(r, alert, origin));
  return run(webhook(r, alert, origin));
}

}  // namespace holdfast::alerts
