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
  std::string out = head(records, records.zone) + "prereq nxrrset " + records.name + ". CNAME\n";
  for (const char* type : {"A", "AAAA"}) out += "update delete " + records.name + ". " + type + "\n";
  for (const auto& address : records.addresses)
    out += "update add " + records.name + ". " + std::to_string(records.ttl_s) + " " + type_of(address) +
           " " + address.to_string() + "\n";
  return out + "send\n";
}

std::string reverse_update(const Records& records, const netaddr::Address& address) {
  const std::string reverse = reverse_name(address);
  return head(records, "") + "update delete " + reverse + ". PTR\nupdate add " + reverse + ". " +
         std::to_string(records.ttl_s) + " PTR " + records.name + ".\nsend\n";
}

std::string forward_withdrawal(const Records& records, const netaddr::Address& address) {
  return head(records, records.zone) + "update delete " + records.name + ". " + type_of(address) + " " +
         address.to_string() + "\nsend\n";
}

std::string reverse_withdrawal(const Records& records, const netaddr::Address& address) {
  return head(records, "") + "update delete " + reverse_name(address) + ". PTR " + records.name + ".\nsend\n";
}

std::string forward_question(const Records& records) {
  std::string out = head(records, records.zone);
  for (const auto& address : records.addresses)
    out += "prereq yxrrset " + records.name + ". " + type_of(address) + " " + address.to_string() + "\n";
  for (const std::string type : {"A", "AAAA"})
    if (std::none_of(records.addresses.begin(), records.addresses.end(),
                     [&](const auto& address) { return type == type_of(address); }))
      out += "prereq nxrrset " + records.name + ". " + type + "\n";
  return out + "send\n";
}

std::string empty_update(const Records& records) {
  return head(records, records.zone) + "prereq nxrrset " + records.name + ". CNAME\nsend\n";
}

}  // namespace holdfast::names
