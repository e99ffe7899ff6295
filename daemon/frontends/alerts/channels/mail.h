// An alert as a mail (RFC 5322): what sendmail -t takes.
#pragma once

#include <string>

#include "frontends/alerts/state/alert.h"

namespace holdfast::alerts {

std::string letter(const std::string& to, const Alert& alert, const Origin& origin);

}  // namespace holdfast::alerts
