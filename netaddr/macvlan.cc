#include "netaddr/macvlan.h"

#include <net/if.h>
#include <netlink/route/link/macvlan.h>
#include <sys/socket.h>

#include <fstream>

#include "base/crc32c.h"
#include "netaddr/arp_socket.h"
#include "netaddr/handles.h"
#include "netaddr/kernel_setting.h"

namespace holdfast::netaddr {
using namespace handles;
namespace {

Status take_up(nl_sock* socket, const Interface& interface) {
  Owned<rtnl_link> now(rtnl_link_alloc()), wanted(rtnl_link_alloc());
  if (!now || !wanted) return netlink_out_of_memory();
  rtnl_link_set_ifindex(now.get(), interface.index);
  rtnl_link_set_flags(wanted.get(), IFF_UP);
  if (int e = rtnl_link_change(socket, now.get(), wanted.get(), 0); e < 0)
    return failed(fmt::format("Cannot bring up interface {}", interface.name), e);
  return {};
}

}  // namespace

Mac mac_of(const std::string& text) {
  const uint32_t a = crc32c(text.data(), text.size());
  const std::string again = text + "+";
  const uint32_t b = crc32c(again.data(), again.size());
  return {0x02,
          static_cast<uint8_t>(b),
          static_cast<uint8_t>(a >> 24),
          static_cast<uint8_t>(a >> 16),
          static_cast<uint8_t>(a >> 8),
          static_cast<uint8_t>(a)};
}

std::string to_text(const Mac& mac) {
  return mac_text(mac.data());
}

Status admit_packets(const std::string& macvlan) {
  return set_at_least("ipv4/conf/" + macvlan + "/rp_filter", 2);
}

Result<Interface> make_macvlan(const Interface& parent, const std::string& name, const Mac& mac) {
  const std::string what = fmt::format("Cannot create interface {} on {}", name, parent.name);
  RETURN_IF_ERROR(set_at_least("ipv4/conf/" + parent.name + "/arp_ignore", 1));
  RETURN_IF_ERROR(set_at_least("ipv4/conf/" + parent.name + "/arp_announce", 2));
  HOLDFAST_TRY(auto socket, connect());
  Owned<rtnl_link> link(rtnl_link_macvlan_alloc());
  Owned<nl_addr> address(nl_addr_build(AF_LLC, mac.data(), mac.size()));
  if (!link || !address) return netlink_out_of_memory();
  rtnl_link_set_link(link.get(), parent.index);
  rtnl_link_set_name(link.get(), name.c_str());
  rtnl_link_set_addr(link.get(), address.get());
  rtnl_link_macvlan_set_mode(link.get(), rtnl_link_macvlan_str2mode("bridge"));
  if (int e = rtnl_link_add(socket.get(), link.get(), NLM_F_CREATE | NLM_F_EXCL); e < 0)
    return failed(what, e);
  HOLDFAST_TRY(auto made, find_interface(name));
  RETURN_IF_ERROR(admit_packets(name));
  // Routers would give it addresses of its own; where there is no IPv6 there is no such file.
  std::ofstream("/proc/sys/net/ipv6/conf/" + name + "/accept_ra") << 0;
  RETURN_IF_ERROR(take_up(socket.get(), made));
  return find_interface(name);
}

Status delete_macvlan(const std::string& name, const std::string& mac) {
  auto there = find_interface(name);
  if (!there && there.error().code == ErrorCode::not_found) return {};
  if (!there) return fail(there.error());
  if (to_text(there->mac) != mac)
    return fail(ErrorCode::already_exists,
                fmt::format("another interface {} already exists, with the MAC address {}", name,
                            to_text(there->mac)),
                0, "Choose another name for OwnInterface");
  HOLDFAST_TRY(auto socket, connect());
  Owned<rtnl_link> link(rtnl_link_alloc());
  if (!link) return netlink_out_of_memory();
  rtnl_link_set_ifindex(link.get(), there->index);
  if (int e = rtnl_link_delete(socket.get(), link.get()); e < 0 && -e != NLE_OBJ_NOTFOUND && -e != NLE_NODEV)
    return failed(fmt::format("Cannot delete interface {}", name), e);
  return {};
}

}  // namespace holdfast::netaddr
