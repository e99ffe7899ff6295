// Keeps the recipients and the alerts below the database key `alerts`. Only administrators can read them.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/error.h"
#include "frontends/alerts/state/alert_state.h"
#include "holdfast/client.h"

namespace holdfast::alerts {

struct AlertStore {
  std::vector<Recipient> recipients;
  std::map<std::string, std::string> test_results;  // by recipient; see model/health/test_results.h
  AlertState state;
  std::string writer;                       // identifies the process that last changed `state`
  std::map<std::string, Problems> reports;  // by node: the lasting warnings of its own status
  std::vector<std::string> released_ids;    // see AlertState::import_released()
};

Result<AlertStore> read_alert_store(client::Client& client);
// Adds or replaces a recipient.
Status write_recipient(client::Client& client, const Recipient& recipient);
Status write_test_result(client::Client& client, const Recipient& recipient, bool has_passed);
// Fails with `not_found` if the recipient does not exist.
Status remove_recipient(client::Client& client, const std::string& name);

// Stores the differences between `store.state` and `state`, and removes the released ids. A changed text
// alone is not stored. Fails with `conflict` if another process has written since `store` was read.
Status write_state(client::Client& client, const AlertStore& store, const AlertState& state,
                   const std::string& writer);
Status write_report(client::Client& client, const std::string& node, const Problems& warnings);
// Hands an event to holdfast-alert, which retries it until the recipients accept it.
Status queue_event(client::Client& client, const Alert& event, const std::vector<Recipient>& recipients);

}  // namespace holdfast::alerts
