#include "netaddr/names/registration.h"

#include <sstream>

namespace holdfast::names {

std::vector<std::string> Registration::to_published() const {
  std::string addresses;
  for (const auto& address : records.addresses) append_item(addresses, " ", address.to_string());
  std::vector<std::string> out = {"Name=" + records.name, "Addresses=" + addresses};
  const auto add = [&](const char* name, const std::string& value) {
    if (!value.empty()) out.push_back(name + ("=" + value));
  };
  add("DnsServer", records.server);
  add("DnsZone", records.zone);
  add("KeyFile", key_file);
  add("HostsFile", hosts_file);
  if (!records.reverse) add("ReverseRecords", "0");
  return out;
}

Registration Registration::from_published(const std::vector<std::string>& published) {
  Registration out;
  for (const auto& item : published) {
    const size_t equals = item.find('=');
    if (equals == std::string::npos) continue;
    const std::string name = item.substr(0, equals), value = item.substr(equals + 1);
    if (name == "Name") out.records.name = value;
    if (name == "DnsServer") out.records.server = value;
    if (name == "DnsZone") out.records.zone = value;
    if (name == "KeyFile") out.key_file = value;
    if (name == "HostsFile") out.hosts_file = value;
    if (name == "ReverseRecords") out.records.reverse = value != "0";
    if (name != "Addresses") continue;
    std::istringstream words(value);
    for (std::string word; words >> word;)
      if (auto address = netaddr::Address::parse(word)) out.records.addresses.push_back(*address);
  }
  return out;
}

}  // namespace holdfast::names
