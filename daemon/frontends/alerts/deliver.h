// Sends alerts to one recipient with sendmail, curl, snmptrap or a custom program.
#pragma once

#include <vector>

#include "base/error.h"
#include "base/process/process.h"
#include "frontends/alerts/state/recipient.h"

namespace holdfast::alerts {

// Succeeds if the receiver has accepted the message. Blocks for at most 30 s. An error is one line without
// the secrets of the recipient. Thread-safe.
Status deliver(const Recipient& recipient, const Alert& alert, const Origin& origin,
               const KeepWaiting& keep_waiting = {});

// True if `count` pending alerts should go to the recipient in one message. People get a digest of a storm.
// Other receivers track each alert.
bool takes_together(const Recipient& recipient, size_t count);
// Like deliver(), for alerts that takes_together() has approved.
Status deliver_together(const Recipient& recipient, std::vector<Alert> alerts, const Origin& origin,
                        const KeepWaiting& keep_waiting);

// Returns the program that the recipient needs on every node.
std::string required_program(const Recipient& recipient);

}  // namespace holdfast::alerts
