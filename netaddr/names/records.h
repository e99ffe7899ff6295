// What a name server is told, as nsupdate reads it.
#pragma once

#include <string>
#include <vector>

#include "netaddr/address.h"

namespace holdfast::names {

struct Records {
  std::string name;  // "db.example.com"
  std::vector<netaddr::Address> addresses;
  int64_t ttl_s = 60;
  std::string server, zone;  // either may be empty: nsupdate finds out
  bool reverse = true;
  bool operator==(const Records&) const = default;
};

// Letters, digits and hyphens in labels of 1 to 63, RFC 1123; at least two of them.
bool is_host_name(const std::string& name);
// "7.2.0.192.in-addr.arpa", and the nibbles of IPv6.
std::string reverse_name(const netaddr::Address& address);

// The addresses of the name become these, and no others. Fails (YXRRSET) where the name is an alias.
std::string forward_update(const Records& records);
// The name that an address stands for becomes this one. Another zone, so another message.
std::string reverse_update(const Records& records, const netaddr::Address& address);
// The name no longer has this address, and the address no longer leads to the name; whatever else there is
// stays.
std::string forward_withdrawal(const Records& records, const netaddr::Address& address);
std::string reverse_withdrawal(const Records& records, const netaddr::Address& address);
// Succeeds when the server has exactly these addresses for the name; changes nothing.
std::string forward_question(const Records& records);
// Succeeds when the server answers and knows the key, whatever addresses it has; changes nothing.
std::string empty_update(const Records& records);

}  // namespace holdfast::names
