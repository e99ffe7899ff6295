// Tells one recipient, with the program that everybody uses for it: sendmail, curl, snmptrap, or one of the
// site.
#pragma once

#include "base/error.h"
#include "frontends/alerts/alert.h"
#include "frontends/alerts/book.h"

namespace holdfast::alerts {

struct Origin {
  std::string cluster, node;  // that tells it
};

// Blocks for 30 s at most. Errors: what the program said, or that it is not installed.
Status deliver(const Recipient& recipient, const Alert& alert, const Origin& origin);
// What is wrong with a recipient that somebody wants to add.
Status check(const Recipient& recipient);

}  // namespace holdfast::alerts
