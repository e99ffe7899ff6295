// packaging/snmp/HOLDFAST-MIB.txt describes the trap.
#include "base/stable_id.h"
#include "base/text/utf8.h"
#include "base/time/clock.h"
#include "frontends/alerts/channels/channels.h"

namespace holdfast::alerts {
namespace {

// This OID is in the experimental range of Net-SNMP, because Holdfast has no enterprise number.
constexpr const char* default_oid = "1.3.6.1.4.1.8072.9999.9999.7420";
constexpr size_t trap_text_max = 400;
constexpr uint64_t engine_epoch = 1'577'836'800;  // 2020-01-01

std::string or_default(const std::string& value, const char* fallback) {
  return value.empty() ? fallback : value;
}

// Returns the snmp.conf with the credentials, which must not appear in the arguments.
std::string credentials_of(const Recipient& recipient) {
  const SnmpSettings& s = recipient.snmp;
  if (s.user.empty()) return "defCommunity " + in_one_line(or_default(recipient.argument, "public")) + "\n";
  std::string text;
  for (const auto& [name, value] : {std::pair{"defSecurityName", s.user},
                                    {"defAuthPassphrase", s.auth_password},
                                    {"defPrivPassphrase", s.privacy_password}})
    if (!value.empty()) text += fmt::format("{} {}\n", name, quoted_value(in_one_line(value)));
  return text;
}

std::vector<std::string> snmptrap_options(const SnmpSettings& s) {
  std::vector<std::string> argv{"snmptrap", "-m", "", "-v", s.user.empty() ? "2c" : "3"};
  if (s.inform) argv.insert(argv.end(), {"-Ci", "-t", "2", "-r", "2"});
  if (s.user.empty()) return argv;
  const char* level = s.auth_password.empty()      ? "noAuthNoPriv"
                      : s.privacy_password.empty() ? "authNoPriv"
                                                   : "authPriv";
  argv.insert(argv.end(), {"-l", level, "-a", or_default(s.auth_protocol, "SHA-256"), "-x",
                           or_default(s.privacy_protocol, "AES")});
  // A receiver drops a trap whose engine time has gone back. The default, the uptime, differs between nodes.
  const uint64_t engine_time = std::max(wall_clock_ms() / 1000, engine_epoch + 1) - engine_epoch;
  if (!s.inform) argv.insert(argv.end(), {"-e", s.engine_id, "-Z", fmt::format("1,{}", engine_time)});
  return argv;
}

}  // namespace

std::string default_engine_id(const std::string& cluster_id) {
  return "0x80001f8805" + stable_id(cluster_id).substr(0, 16);  // RFC 3411: enterprise 8072, format "octets"
}

Status send_trap(const Recipient& recipient, const Alert& alert, const Origin& origin,
                 const KeepWaiting& keep_waiting) {
  const std::string base = or_default(recipient.snmp.oid, default_oid);
  Command command{snmptrap_options(recipient.snmp)};
  command.argv.insert(command.argv.end(), {"--", recipient.to, "", base + ".0.1"});
  const std::pair<const char*, std::string> values[] = {
      {"s", origin.cluster},     {"s", origin.node},
      {"s", alert.message_id()}, {"s", alert.subject},
      {"s", alert.text},         {"i", std::to_string(static_cast<int>(alert.message_level()))},
      {"s", alert.id},           {"i", alert.over ? "2" : alert.lasts ? "1" : "3"}};
  int number = 0;
  for (const auto& [type, value] : values)
    command.argv.insert(command.argv.end(),
                        {fmt::format("{}.1.{}", base, ++number), type, in_one_line(value, trap_text_max)});
  return with_private_file("snmp.conf", credentials_of(recipient), [&](const std::string& directory) {
    command.environment = {{"SNMPCONFPATH", "/etc/snmp:" + directory}};
    return run_command(command, keep_waiting).transform([](auto&&) {});
  });
}

}  // namespace holdfast::alerts
