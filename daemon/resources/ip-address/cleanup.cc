#include "resources/sdk/cxx/sdk/cleanup.h"
#include <sstream>
#include "netaddr/macvlan.h"
#include "netaddr/netlink.h"

namespace holdfast::ip_address_cleanup {
namespace {

Status remove_address(const LedgerEntry& entry) {
  std::stringstream fields(entry.key);
  std::string interface, slashed;
  fields >> interface >> slashed;
  size_t slash = slashed.find('/');
  if (slash == std::string::npos)
    return damaged_cleanup_record(fmt::format("an address without a prefix: {}", entry.key));
  HOLDFAST_TRY(auto address, netaddr::Address::parse(slashed.substr(0, slash)));
  return netaddr::delete_address(interface, address,
                                 static_cast<unsigned>(atoi(slashed.c_str() + slash + 1)));
}

Status remove_interface(const LedgerEntry& entry) {
  const size_t space = entry.key.find(' ');
  if (space == std::string::npos)
    return damaged_cleanup_record(fmt::format("an interface without a MAC: {}", entry.key));
  return netaddr::delete_macvlan(entry.key.substr(0, space), entry.key.substr(space + 1));
}

const CleanupRegistration registration([](const CleanupContext&) -> Cleaners {
  return {{"address", {CleanupPhase::addresses, remove_address}},
          {"interface", {CleanupPhase::addresses, remove_interface}}};
});

}  // namespace

}  // namespace holdfast::ip_address_cleanup
