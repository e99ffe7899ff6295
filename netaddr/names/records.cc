#include "netaddr/names/records.h"

#include <sys/socket.h>

#include <algorithm>
#include <cctype>

namespace holdfast::names {
namespace {

constexpr size_t name_max = 253, label_max = 63;

const char* type_of(const netaddr::Address& address) {
  return address.family == AF_INET6 ? "AAAA" : "A";
}

std::string head(const Records& records, const std::string& zone) {
  return (records.server.empty() ? "" : "server " + records.server + "\n") +
         (zone.empty() ? "" : "zone " + zone + ".\n");
}

}  // namespace

bool is_host_name(const std::string& name) {
  if (name.size() > name_max || name.find('.') == std::string::npos || name.ends_with(".")) return false;
  for (auto& label : split(name, '.')) {
    if (label.empty() || label.size() > label_max || label.front() == '-' || label.back() == '-')
      return false;
    for (unsigned char c : label)
      if (isalnum(c) == 0 && c != '-') return false;
  }
  return true;
}

std::string reverse_name(const netaddr::Address& address) {
  std::string out;
  for (size_t i = address.size(); i-- > 0;) {
    const unsigned byte = address.bytes[i];
    if (address.family == AF_INET) {
      out += std::to_string(byte) + ".";
    } else {
      constexpr char digits[] = "0123456789abcdef";
      out += {digits[byte & 15], '.', digits[byte >> 4], '.'};
    }
  }
  return out + (address.family == AF_INET ? "in-addr.arpa" : "ip6.arpa");
}

std::string forward_update(const Records& records) {
  // Beside an alias a server ignores addresses, and says that all went well.
  std::string out = fmt::format("{}prereq nxrrset {}. CNAME\n", head(records, records.zone), records.name);
  for (const char* type : {"A", "AAAA"}) out += fmt::format("update delete {}. {}\n", records.name, type);
  for (const auto& address : records.addresses)
    out += fmt::format("update add {}. {} {} {}\n", records.name, records.ttl_s, type_of(address),
                       address.to_string());
  return out + "send\n";
}

std::string reverse_update(const Records& records, const netaddr::Address& address) {
  const std::string reverse = reverse_name(address);
  return fmt::format("{}update delete {}. PTR\nupdate add {}. {} PTR {}.\nsend\n", head(records, ""), reverse,
                     reverse, records.ttl_s, records.name);
}

std::string forward_withdrawal(const Records& records, const netaddr::Address& address) {
  return fmt::format("{}update delete {}. {} {}\nsend\n", head(records, records.zone), records.name,
                     type_of(address), address.to_string());
}

std::string reverse_withdrawal(const Records& records, const netaddr::Address& address) {
  return fmt::format("{}update delete {}. PTR {}.\nsend\n", head(records, ""), reverse_name(address),
                     records.name);
}

std::string forward_question(const Records& records) {
  std::string out = head(records, records.zone);
  for (const auto& address : records.addresses)
    out += fmt::format("prereq yxrrset {}. {} {}\n", records.name, type_of(address), address.to_string());
  for (const std::string type : {"A", "AAAA"})
    if (std::none_of(records.addresses.begin(), records.addresses.end(),
                     [&](const auto& address) { return type == type_of(address); }))
      out += fmt::format("prereq nxrrset {}. {}\n", records.name, type);
  return out + "send\n";
}

std::string empty_update(const Records& records) {
  return fmt::format("{}prereq nxrrset {}. CNAME\nsend\n", head(records, records.zone), records.name);
}

}  // namespace holdfast::names
