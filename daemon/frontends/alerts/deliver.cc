#include "frontends/alerts/deliver.h"

#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <ctime>
#include <iterator>
#include <nlohmann/json.hpp>

#include "base/io/file_io.h"
#include "base/text/utf8.h"
#include "frontends/alerts/mail.h"

namespace holdfast::alerts {
namespace {

using Json = nlohmann::json;

constexpr Duration limit = Duration::seconds(30);
constexpr size_t output_max = 400;
// Below Net-SNMP's own numbers for experiments; docs/alerts.md.
constexpr const char* trap = "1.3.6.1.4.1.8072.9999.9999.7420.0.1";
constexpr const char* trap_values = "1.3.6.1.4.1.8072.9999.9999.7420.1.";

struct Program {
  std::vector<std::string> argv, environment;
  std::string input;
};

// Not in the list of processes: an address may be a password.
Status run(const Program& program) {
  const int in = memfd_create("alert", MFD_CLOEXEC), out = memfd_create("answer", MFD_CLOEXEC);
  const bool written =
      write(in, program.input.data(), program.input.size()) == static_cast<ssize_t>(program.input.size());
  lseek(in, 0, SEEK_SET);
  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  posix_spawn_file_actions_adddup2(&files, in, 0);
  posix_spawn_file_actions_adddup2(&files, out, 1);
  posix_spawn_file_actions_adddup2(&files, out, 2);
  // This program ignores SIGPIPE, and its child would; scripts count on it in their pipes.
  posix_spawnattr_t how;
  posix_spawnattr_init(&how);
  sigset_t ordinary;
  sigemptyset(&ordinary);
  sigaddset(&ordinary, SIGPIPE);
  posix_spawnattr_setsigdefault(&how, &ordinary);
  posix_spawnattr_setflags(&how, POSIX_SPAWN_SETSIGDEF);
  std::vector<char*> argv, environment;
  for (const auto& word : program.argv) argv.push_back(const_cast<char*>(word.c_str()));
  argv.push_back(nullptr);
  std::vector<std::string> all = program.environment;
  all.emplace_back("PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin");
  for (const auto& entry : all) environment.push_back(const_cast<char*>(entry.c_str()));
  environment.push_back(nullptr);
  pid_t pid = 0;
  const int failed =
      written ? posix_spawnp(&pid, argv[0], &files, &how, argv.data(), environment.data()) : errno;
  posix_spawnattr_destroy(&how);
  posix_spawn_file_actions_destroy(&files);
  close(in);
  Status result;
  if (failed == ENOENT) {
    result = fail(ErrorCode::not_found, program.argv[0] + " is not installed on this node");
  } else if (failed != 0) {
    result = fail(ErrorCode::io, "cannot run " + program.argv[0], failed);
  } else {
    pollfd end{static_cast<int>(syscall(SYS_pidfd_open, pid, 0)), POLLIN, 0};
    const bool ended = poll(&end, 1, static_cast<int>(limit.ms())) > 0;
    if (!ended) kill(pid, SIGKILL);
    int status = 0;
    waitpid(pid, &status, 0);
    close(end.fd);
    std::string said(output_max, '\0');
    const ssize_t size = pread(out, said.data(), said.size(), 0);
    said.resize(size > 0 ? static_cast<size_t>(size) : 0);
    said.erase(said.find_last_not_of('\n') + 1);
    if (!ended)
      result = fail(ErrorCode::timeout,
                    program.argv[0] + " did not end within " + std::to_string(limit.ms() / 1000) + " s");
    else if (!WIFEXITED(status) || WEXITSTATUS(status) != 0)
      result = fail(ErrorCode::io, program.argv[0] + " failed: " + in_one_line(said));
  }
  close(out);
  return result;
}

constexpr const char* json_time = "%Y-%m-%dT%H:%M:%SZ";

std::string time_text(time_t at, const char* format) {
  tm utc{};
  gmtime_r(&at, &utc);
  char text[64];
  return {text, strftime(text, sizeof text, format, &utc)};
}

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

// Alertmanager takes alerts with the same labels for one. It ends those that nobody repeats, unless they say
// when they end; what ended had one level or the other.
Json for_alertmanager(const Alert& alert, const Origin& origin) {
  constexpr time_t long_s = 7 * 86400;
  const time_t now = time(nullptr);
  Json out = Json::array();
  for (const Level level : {Level::info, Level::warning, Level::error}) {
    if (!alert.over && level != alert.level) continue;
    out.push_back(
        {{"labels", labels(alert, level, origin)},
         {"annotations", {{"summary", alert.subject}, {"description", alert.text}, {"id", alert.id}}}});
    if (alert.over) out.back()["endsAt"] = time_text(now, json_time);
    if (alert.lasts) out.back()["endsAt"] = time_text(now + long_s, json_time);
  }
  return out;
}

Program webhook(const Recipient& r, const Alert& alert, const Origin& origin) {
  const std::string now = time_text(time(nullptr), json_time);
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
      {"timestamp", time_text(now, "%H:%M:%S")},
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
  if (std::find(std::begin(ways), std::end(ways), r.way) == std::end(ways))
    return fail(ErrorCode::invalid_argument,
                r.way.empty() ? "it is not said how" : "'" + r.way + "' is no way to tell anybody", 0,
                "give one of --mail, --webhook, --slack, --alertmanager, --snmp and --program");
  for (const std::string& word : {r.to, r.argument})
    if (in_one_line(word) != word)
      return fail(ErrorCode::invalid_argument,
                  "'" + in_one_line(word) + "' has characters that no address has");
  const bool url = r.to.starts_with("http://") || r.to.starts_with("https://");
  if (!url && (r.way == "webhook" || r.way == "slack" || r.way == "alertmanager"))
    return fail(ErrorCode::invalid_argument, "a " + r.way + " is a URL", 0, "https://…");
  if (r.way == "mail" && r.to.find('@') == std::string::npos)
    return fail(ErrorCode::invalid_argument, "'" + r.to + "' is no mail address", 0, "NAME@DOMAIN");
  if (r.way == "program" && !r.to.starts_with("/"))
    return fail(ErrorCode::invalid_argument, "'" + r.to + "' is no absolute path", 0,
                "the program has to be on every node");
  return {};
}

Status deliver(const Recipient& r, const Alert& alert, const Origin& origin) {
  if (r.way == "mail") return run({{"/usr/sbin/sendmail", "-t", "-i"}, {}, letter(r.to, alert, origin)});
  if (r.way == "snmp") return send_trap(snmp(r, alert, origin), r.argument.empty() ? "public" : r.argument);
  if (r.way == "program") return run(agent(r, alert, origin));
  return run(webhook(r, alert, origin));
}

}  // namespace holdfast::alerts
