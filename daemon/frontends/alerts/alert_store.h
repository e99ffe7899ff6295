// The alert store in the cluster database: the recipients and the ids of sent alerts. Only administrators can
// read it.
#pragma once

#include <string>
#include <vector>

#include "base/error.h"
#include "frontends/alerts/alert.h"
#include "holdfast/client.h"

namespace holdfast::alerts {

struct Recipient {
  std::string name;
  std::string way;       // one of `ways`
  std::string to;        // address, URL, host, or path of the program
  std::string argument;  // passed to the program as its recipient
  Level level = Level::warning;
};

constexpr const char* ways[] = {"mail", "webhook", "slack", "alertmanager", "snmp", "program"};

Result<Level> level_named(const std::string& name);
const char* name_of(Level level);

struct AlertStore {
  std::vector<Recipient> recipients;
  std::vector<std::string> told;  // ids of alerts, oldest first
};

Result<AlertStore> read_alert_store(client::Client& client);
Status write_recipient(client::Client& client, const Recipient& recipient);
// not_found when there is none of this name.
Status remove_recipient(client::Client& client, const std::string& name);
Status record_sent(client::Client& client, const AlertStore& book, const std::vector<std::string>& ids);

}  // namespace holdfast::alerts
