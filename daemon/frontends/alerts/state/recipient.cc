#include "frontends/alerts/state/recipient.h"

#include <algorithm>
#include <regex>

#include "base/text/utf8.h"
#include "model/database/tree.h"
#include "model/properties/secrets.h"

namespace holdfast::alerts {
namespace {

constexpr uint32_t level_of_settings = 4;
constexpr size_t setting_bytes_max = 4096;
// RFC 3414 sets the minimum and the length of a user name. Net-SNMP reads only short configuration values.
constexpr size_t password_bytes_min = 8, password_bytes_max = 255, user_bytes_max = 32;
constexpr const char* auth_protocols[] = {"MD5", "SHA", "SHA-224", "SHA-256", "SHA-384", "SHA-512"};
constexpr const char* privacy_protocols[] = {"DES", "AES", "AES-192", "AES-256"};

std::unexpected<Error> refuse(const std::string& cause, std::string hint = {}) {
  return fail(ErrorCode::invalid_argument, "Cannot add the recipient: " + in_one_line(cause), 0,
              std::move(hint));
}

bool matches(const std::string& text, const char* pattern) {
  return std::regex_match(text, std::regex(pattern));
}

// HOST or [IPv6], with an optional port.
bool is_endpoint(const std::string& text) {
  std::smatch parts;
  if (!std::regex_match(text, parts, std::regex(R"((?:\[[\w:.%]+\]|[^-\s:/\[\]][^\s:/\[\]]*)(?::(\d+))?)")))
    return false;
  return !parts[1].matched || to_number<uint16_t>(parts[1].str()).value_or(0) != 0;
}

bool is_url(const std::string& text, const std::string& schemes) {
  std::smatch parts;
  return std::regex_match(text, parts, std::regex("(?:" + schemes + R"()://(?:[^/?#\s]*@)?([^/?#]*)\S*)")) &&
         is_endpoint(parts[1]);
}

// Net-SNMP also accepts a transport prefix, and an IPv6 address without brackets.
bool is_snmp_destination(const std::string& text) {
  const std::string rest =
      std::regex_replace(text, std::regex("^(udp|tcp)(6|v6|ipv6)?:", std::regex::icase), "");
  return is_endpoint(rest) || matches(rest, "[[:xdigit:]]*(:[[:xdigit:].]*){2,7}");
}

Status check_characters(const Recipient& r) {
  std::vector<std::string> values{r.to,        r.argument,           r.proxy,
                                  r.snmp.user, r.snmp.auth_password, r.snmp.privacy_password,
                                  r.snmp.oid,  r.snmp.engine_id};
  values.insert(values.end(), r.environment.begin(), r.environment.end());
  for (const std::string& value : values) {
    if (value.size() > setting_bytes_max)
      return refuse(
          fmt::format("a setting has {} bytes, and the limit is {}", value.size(), setting_bytes_max));
    if (in_one_line(value) != value) return refuse("a setting contains control characters or invalid UTF-8");
  }
  return {};
}

Status check_address(const Recipient& r) {
  if (r.uses_http() && !is_url(r.to, "https?"))
    return refuse(fmt::format("'{}' is not a valid URL", core::public_address(r.to)),
                  "Write http[s]://HOST[:PORT][/PATH], without spaces");
  if (!r.proxy.empty() && !is_url(r.proxy, "https?|socks4a?|socks5h?"))
    return refuse("the proxy is not a valid URL", "Write http://[USER:PASSWORD@]HOST[:PORT]");
  if (r.way == "mail" && !matches(r.to, R"(.*[^\s<,]@[^\s>,].*)"))
    return refuse(fmt::format("'{}' is not a mail address", r.to), "Write NAME@DOMAIN");
  if (r.way == "snmp" && !is_snmp_destination(r.to))
    return refuse(fmt::format("'{}' is not an SNMP destination", core::public_address(r.to)),
                  "Write HOST[:PORT]");
  if (r.way == "program" && !r.to.starts_with("/"))
    return refuse(fmt::format("the path '{}' is not absolute", r.to),
                  "Install the program at the same path on every node");
  return {};
}

Status check_environment(const std::vector<std::string>& environment) {
  for (const std::string& entry : environment) {
    if (!matches(entry, R"([A-Za-z_]\w*=.*)")) return refuse("--env needs NAME=VALUE");
    if (entry.starts_with("CRM_alert_") || entry.starts_with("HOLDFAST_ALERT_"))
      return refuse(fmt::format("Holdfast sets the variable {} itself", entry.substr(0, entry.find('='))));
  }
  return {};
}

Status check_snmp_security(const SnmpSettings& s) {
  if (s.user.size() > user_bytes_max)
    return refuse(fmt::format("the SNMP user '{}' has more than {} bytes", s.user, user_bytes_max));
  if (s.auth_password.empty() && !(s.auth_protocol + s.privacy_password).empty())
    return refuse("SNMPv3 authentication and privacy need --snmp-auth-file");
  if (s.privacy_password.empty() && !s.privacy_protocol.empty())
    return refuse("--snmp-privacy needs --snmp-privacy-file");
  for (const std::string& password : {s.auth_password, s.privacy_password})
    if (!password.empty() && (password.size() < password_bytes_min || password.size() > password_bytes_max))
      return refuse(
          fmt::format("an SNMPv3 password needs {} to {} bytes", password_bytes_min, password_bytes_max));
  if (!s.auth_protocol.empty() && !is_in(s.auth_protocol, auth_protocols))
    return refuse(fmt::format("'{}' is not an authentication protocol", s.auth_protocol),
                  "Use one of " + join(auth_protocols));
  if (!s.privacy_protocol.empty() && !is_in(s.privacy_protocol, privacy_protocols))
    return refuse(fmt::format("'{}' is not a privacy protocol", s.privacy_protocol),
                  "Use one of " + join(privacy_protocols));
  return {};
}

Status check_snmp(const Recipient& r) {
  const SnmpSettings& s = r.snmp;
  if (!s.oid.empty() && !matches(s.oid, R"(\.?[0-2](\.\d{1,9}){1,100})"))
    return refuse(fmt::format("'{}' is not a numeric OID", s.oid), "Write for example 1.3.6.1.4.1.99999.1");
  if (s.user.empty()) {
    if (s == SnmpSettings{"", "", "", "", "", "", s.oid, s.inform}) return {};
    return refuse("the SNMPv3 settings need --snmp-user");
  }
  if (!r.argument.empty()) return refuse("SNMPv3 has no community", "Remove --to");
  if (!s.engine_id.empty() && s.inform)
    return refuse("an inform uses the engine id of the receiver", "Remove --snmp-engine-id");
  if (!s.engine_id.empty() && !matches(s.engine_id, "(0x)?([[:xdigit:]]{2}){5,32}"))
    return refuse(fmt::format("the engine id '{}' is not 5 to 32 hexadecimal bytes", s.engine_id));
  return check_snmp_security(s);
}

}  // namespace

Status check(const Recipient& r) {
  if (!core::valid_component(r.name) || in_one_line(r.name) != r.name)
    return refuse(fmt::format("the name '{}' is invalid", to_utf8(r.name, 200)),
                  "Use 1 to 128 bytes, without '/', control characters or outer spaces");
  if (!is_in(r.way, ways))
    return refuse(r.way.empty() ? "no channel was given" : fmt::format("'{}' is not a single channel", r.way),
                  "Give one of --mail, --webhook, --slack, --alertmanager, --snmp and --program");
  if (!r.proxy.empty() && !r.uses_http()) return refuse("--proxy needs --webhook, --slack or --alertmanager");
  if (!r.environment.empty() && r.way != "program") return refuse("--env needs --program");
  if (r.snmp != SnmpSettings{} && r.way != "snmp") return refuse("the SNMP settings need --snmp");
  RETURN_IF_ERROR(check_characters(r));
  RETURN_IF_ERROR(check_address(r));
  RETURN_IF_ERROR(check_environment(r.environment));
  return check_snmp(r);
}

Status check_functional_level(const Recipient& r, uint32_t level) {
  if (level >= level_of_settings || (r.proxy.empty() && r.environment.empty() && r.snmp == SnmpSettings{}))
    return {};
  return fail(ErrorCode::version,
              fmt::format("Cannot add the recipient: its settings need functional level {}, and the cluster "
                          "has level {}",
                          level_of_settings, level),
              0, "Upgrade all nodes, then run: holdfast cluster upgrade");
}

}  // namespace holdfast::alerts
