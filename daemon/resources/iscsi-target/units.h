// What the properties of an iscsi-target say, checked.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "lio.h"

namespace holdfast::lio {

// "192.0.2.1:3260", "[2001:db8::1]:3260".
std::string portal(const std::string& address, int64_t port);

// Each "NUMBER=DEVICE". The serial follows from the target's name and the number, so that a unit stays the
// same one for its initiators wherever and on whatever device it is served.
Result<std::vector<LogicalUnit>> parse_units(const std::vector<std::string>& texts,
                                             const std::string& target);

// Names and paths that can be used as they are: no blanks, nothing that a shell or a path would take for
// more.
Status check_words(const Target& target);

}  // namespace holdfast::lio
