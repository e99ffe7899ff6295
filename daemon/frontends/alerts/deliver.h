// Sends an alert to one recipient with sendmail, curl, snmptrap or a custom program.
#pragma once

#include "base/error.h"
#include "frontends/alerts/alert.h"
#include "frontends/alerts/alert_store.h"

namespace holdfast::alerts {

struct Origin {
  std::string cluster, node;  // that tells it
};

// Blocks for 30 s at most. Errors: what the program said, or that it is not installed.
Status deliver(const Recipient& recipient, const Alert& alert, const Origin& origin);
// Validates a new recipient.
Status check(const Recipient& recipient);

}  // namespace holdfast::alerts
