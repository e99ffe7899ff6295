// A recipient of alerts, and the validation of its settings.
#pragma once

#include <string>
#include <vector>

#include "base/error.h"
#include "frontends/alerts/state/alert.h"

namespace holdfast::alerts {

// An empty setting means the default. SNMPv3 is used if `user` is set.
struct SnmpSettings {
  std::string user, auth_protocol, auth_password, privacy_protocol, privacy_password;
  std::string engine_id;  // hexadecimal; identifies the cluster as the sender of SNMPv3 traps
  std::string oid;
  bool inform = false;
  bool operator==(const SnmpSettings&) const = default;
};

struct Recipient {
  std::string name;
  std::string way;       // one of `ways`
  std::string to;        // address, URL, host, or path of the program
  std::string argument;  // the SNMP community, or the recipient that is passed to the program
  Level level = Level::warning;
  std::string proxy = {};
  std::vector<std::string> environment = {};  // NAME=VALUE, for the program
  SnmpSettings snmp = {};

  bool operator==(const Recipient&) const = default;
  bool uses_http() const { return way == "webhook" || way == "slack" || way == "alertmanager"; }
};

constexpr const char* ways[] = {"mail", "webhook", "slack", "alertmanager", "snmp", "program"};

// Validates a new recipient. Stored recipients are not validated, because older releases accepted more.
Status check(const Recipient& recipient);
// Refuses the settings that the older nodes of a cluster at this functional level would ignore.
Status check_functional_level(const Recipient& recipient, uint32_t level);

}  // namespace holdfast::alerts
