// One function for each channel. All block, and expect alerts without control characters.
#pragma once

#include <string>
#include <vector>

#include "frontends/alerts/channels/command.h"
#include "frontends/alerts/state/recipient.h"

namespace holdfast::alerts {

// These succeed only if the server answers with a status of 2xx.
Status post_to_alertmanager(const Recipient& recipient, const std::vector<Alert>& alerts,
                            const Origin& origin, const KeepWaiting& keep_waiting);
Status post_to_webhook(const Recipient& recipient, const Alert& alert, const Origin& origin,
                       const KeepWaiting& keep_waiting);
Status post_to_slack(const Recipient& recipient, const Alert& alert, const KeepWaiting& keep_waiting);

// Only an inform is acknowledged. A trap succeeds when it has been sent.
Status send_trap(const Recipient& recipient, const Alert& alert, const Origin& origin,
                 const KeepWaiting& keep_waiting);
// Returns the SNMP engine id that all nodes of a cluster use by default.
std::string default_engine_id(const std::string& cluster_id);

// Calls the program as Pacemaker calls an alert agent.
Status call_program(const Recipient& recipient, const Alert& alert, const Origin& origin,
                    const KeepWaiting& keep_waiting);

}  // namespace holdfast::alerts
