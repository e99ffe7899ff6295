// Converts the usual ways of writing a virtual IP into the properties that every release understands.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "base/error.h"

namespace holdfast::core {

// Values of an ip-address resource, by property name.
using AddressProperties = std::map<std::string, std::string, std::less<>>;

// Moves the prefix and the zone of Address to PrefixLength and Network, and removes its brackets. An
// IPv4-mapped address becomes an IPv4 address. A SubnetMask that is not dotted becomes PrefixLength. All
// other values stay as written, including an invalid Address.
//
// Returns invalid_argument for an invalid prefix or mask, and for values that contradict each other.
Result<AddressProperties> normalize_address(AddressProperties properties);

}  // namespace holdfast::core
