#include "netaddr/netlink.h"

#include <linux/rtnetlink.h>
#include <net/if.h>
#include <netlink/route/rtnl.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <tuple>

#include "base/time/lifetimes.h"
#include "netaddr/handles.h"
#include "netaddr/kernel_setting.h"

namespace holdfast::netaddr {
using namespace handles;
namespace {

constexpr uint32_t no_dad =
    0x02;  // IFA_F_NODAD, by its number: <linux/if_addr.h> and libnl both define names

Interface from_link(rtnl_link* link) {
  Interface out;
  out.index = rtnl_link_get_ifindex(link);
  out.name = rtnl_link_get_name(link);
  unsigned flags = rtnl_link_get_flags(link);
  out.up = (flags & IFF_UP) != 0;
  out.carrier = (flags & (1u << 16)) != 0;  // IFF_LOWER_UP
  out.mtu = rtnl_link_get_mtu(link);
  nl_addr* mac = rtnl_link_get_addr(link);
  bool has_mac = mac != nullptr && nl_addr_get_len(mac) == out.mac.size();
  if (has_mac) memcpy(out.mac.data(), nl_addr_get_binary_addr(mac), out.mac.size());
  out.resolves = has_mac && (flags & (IFF_LOOPBACK | IFF_NOARP | IFF_POINTOPOINT)) == 0;
  return out;
}

Result<Interface> get_link(int index, const char* name) {
  HOLDFAST_TRY(auto socket, connect());
  rtnl_link* raw = nullptr;
  if (int e = rtnl_link_get_kernel(socket.get(), index, name, &raw); e < 0) {
    std::string which = name != nullptr ? std::string("'") + name + "'" : "number " + std::to_string(index);
    if (-e == NLE_OBJ_NOTFOUND || -e == NLE_NODEV || -e == NLE_RANGE || -e == NLE_INVAL)
      return fail(ErrorCode::not_found, fmt::format("there is no network interface {}", which));
    return failed(fmt::format("Cannot read network interface {}", which), e);
  }
  Owned<rtnl_link> link(raw);
  return from_link(link.get());
}

Result<Owned<rtnl_addr>> make(int index, const Address& address, unsigned prefix) {
  Owned<rtnl_addr> out(rtnl_addr_alloc());
  Owned<nl_addr> local(nl_addr_build(address.family, address.bytes.data(), address.size()));
  if (!out || !local) return netlink_out_of_memory();
  nl_addr_set_prefixlen(local.get(), static_cast<int>(prefix));
  rtnl_addr_set_ifindex(out.get(), index);
  rtnl_addr_set_family(out.get(), address.family);
  rtnl_addr_set_prefixlen(out.get(), static_cast<int>(prefix));
  if (int e = rtnl_addr_set_local(out.get(), local.get()); e < 0) return failed("Cannot build an address", e);
  return out;
}

int keep_address(nl_msg* answer, void* to) {
  std::array<nlattr*, IFA_MAX + 1> has{};
  if (nlmsg_parse(nlmsg_hdr(answer), sizeof(ifaddrmsg), has.data(), IFA_MAX, nullptr) < 0) return NL_SKIP;
  const auto* head = static_cast<const ifaddrmsg*>(nlmsg_data(nlmsg_hdr(answer)));
  const nlattr* local = has[IFA_LOCAL] != nullptr ? has[IFA_LOCAL] : has[IFA_ADDRESS];
  InterfaceAddress item;
  item.address.family = head->ifa_family;
  if (local == nullptr || static_cast<size_t>(nla_len(local)) != item.address.size()) return NL_SKIP;
  memcpy(item.address.bytes.data(), nla_data(local), item.address.size());
  item.prefix = head->ifa_prefixlen;
  item.interface = static_cast<int>(head->ifa_index);
  ifa_cacheinfo lifetimes{.ifa_valid = UINT32_MAX};
  nla_memcpy(&lifetimes, has[IFA_CACHEINFO], sizeof lifetimes);  // nothing where there is none
  item.valid_s = lifetimes.ifa_valid;
  static_cast<std::vector<InterfaceAddress>*>(to)->push_back(item);
  return NL_OK;
}

int keep_route(nl_msg* answer, void* to) {
  return rtnl_route_parse(nlmsg_hdr(answer), static_cast<rtnl_route**>(to)) < 0 ? NL_SKIP : NL_OK;
}

// The kernel's own choice, as of `ip route get`.
Result<Owned<rtnl_route>> route_to(nl_sock* socket, nl_addr* to, const InterfaceAddress* from = nullptr) {
  Owned<nl_msg> question(nlmsg_alloc_simple(RTM_GETROUTE, 0));
  rtmsg head{};
  head.rtm_family = static_cast<uint8_t>(nl_addr_get_family(to));
  head.rtm_dst_len = static_cast<uint8_t>(nl_addr_get_prefixlen(to));
  if (from != nullptr) head.rtm_src_len = head.rtm_dst_len;
  if (!question || nlmsg_append(question.get(), &head, sizeof head, NLMSG_ALIGNTO) < 0 ||
      nla_put_addr(question.get(), RTA_DST, to) < 0 ||
      (from != nullptr && (nla_put_u32(question.get(), RTA_OIF, static_cast<uint32_t>(from->interface)) < 0 ||
                           nla_put(question.get(), RTA_SRC, static_cast<int>(from->address.size()),
                                   from->address.bytes.data()) < 0)))
    return netlink_out_of_memory();
  rtnl_route* raw = nullptr;
  nl_socket_modify_cb(socket, NL_CB_VALID, NL_CB_CUSTOM, keep_route, &raw);
  int e = nl_send_auto(socket, question.get());
  if (e >= 0) e = nl_recvmsgs_default(socket);
  Owned<rtnl_route> route(raw);
  if (e < 0) return failed("Cannot read a route", e);
  if (!route || rtnl_route_get_nnexthops(route.get()) < 1)
    return fail(ErrorCode::not_found, "there is no route");
  return route;
}

}  // namespace

Result<NextHop> next_hop(const Address& to) {
  HOLDFAST_TRY(auto socket, connect());
  Owned<nl_addr> target(nl_addr_build(to.family, to.bytes.data(), to.size()));
  if (!target) return netlink_out_of_memory();
  HOLDFAST_TRY(auto route, route_to(socket.get(), target.get()));
  rtnl_nexthop* hop = rtnl_route_nexthop_n(route.get(), 0);
  nl_addr* gateway = rtnl_route_nh_get_gateway(hop);
  NextHop out;
  HOLDFAST_TRY(out.interface, get_link(rtnl_route_nh_get_ifindex(hop), nullptr));

  HOLDFAST_TRY(auto second, connect());  // the first one has a callback of its own now
  nl_cache* raw = nullptr;
  if (int e = rtnl_neigh_alloc_cache(second.get(), &raw); e < 0) return failed("Cannot list neighbours", e);
  Owned<nl_cache> cache(raw);
  Owned<rtnl_neigh> neighbour(
      rtnl_neigh_get(cache.get(), out.interface.index, gateway != nullptr ? gateway : target.get()));
  nl_addr* mac = neighbour ? rtnl_neigh_get_lladdr(neighbour.get()) : nullptr;
  if (mac == nullptr || nl_addr_get_len(mac) != out.mac.size())
    return fail(ErrorCode::not_found,
                fmt::format("{} has no neighbour entry on {}", to.to_string(), out.interface.name));
  memcpy(out.mac.data(), nl_addr_get_binary_addr(mac), out.mac.size());
  return out;
}

// Looks up the route to documentation addresses, because a routing table can be too large to list. This sends
// no packet. A test network may use one of these addresses itself.
std::optional<Address> default_gateway(const InterfaceAddress& source) {
  const bool is_v4 = source.address.family == AF_INET;
  for (const char* text : {is_v4 ? "203.0.113.1" : "2001:db8:ffff::1", is_v4 ? "198.51.100.1" : "3fff::1"}) {
    Address address = Address::parse(text).value();
    const Owned<nl_addr> target(nl_addr_build(address.family, address.bytes.data(), address.size()));
    const auto socket = connect();
    if (!target || !socket) return std::nullopt;
    const auto route = route_to(socket->get(), target.get(), &source);
    nl_addr* gateway = route ? rtnl_route_nh_get_gateway(rtnl_route_nexthop_n(route->get(), 0)) : nullptr;
    if (gateway == nullptr || nl_addr_get_len(gateway) != address.size()) continue;
    memcpy(address.bytes.data(), nl_addr_get_binary_addr(gateway), address.size());
    return address;
  }
  return std::nullopt;
}

Result<Interface> find_interface(const std::string& name) {
  return get_link(0, name.c_str());
}

Result<Interface> find_interface(int index) {
  return get_link(index, nullptr);
}

Result<std::vector<InterfaceAddress>> list_addresses() {
  HOLDFAST_TRY(auto socket, connect());
  // Not by a cache of libnl, which compares each address with all before it.
  std::vector<InterfaceAddress> out;
  nl_socket_modify_cb(socket.get(), NL_CB_VALID, NL_CB_CUSTOM, keep_address, &out);
  int e = -NLE_DUMP_INTR;  // they have changed meanwhile
  while (e == -NLE_DUMP_INTR) {
    out.clear();
    e = nl_rtgen_request(socket.get(), RTM_GETADDR, AF_UNSPEC, NLM_F_DUMP);
    if (e >= 0) e = nl_recvmsgs_default(socket.get());
  }
  if (e < 0) return failed("Cannot list addresses", e);
  return out;
}

unsigned prefix_around(const Address& address, const std::vector<InterfaceAddress>& own, int interface) {
  const InterfaceAddress* best = nullptr;
  for (const auto& item : own) {
    if (item.address == address || item.prefix == 0 || item.prefix == address.prefix_max() ||
        (interface != 0 && item.interface != interface) || !item.address.same_subnet(address, item.prefix))
      continue;
    // Addresses of resources have a short lifetime, and may have been given any prefix.
    if (best == nullptr || item.valid_s > best->valid_s ||
        (item.valid_s == best->valid_s && item.prefix > best->prefix))
      best = &item;
  }
  return best != nullptr ? best->prefix : address.family == AF_INET ? 24 : 64;
}

const InterfaceAddress* address_in_subnet(const Address& address, unsigned prefix,
                                          const std::vector<InterfaceAddress>& own) {
  constexpr int loopback = 1;
  const auto rank = [&](const InterfaceAddress& item) {
    const bool contains = item.address.same_subnet(address, item.prefix);
    // A virtual IP has a short lifetime, and can have any prefix.
    const bool lasts = item.valid_s > address_lifetime_default.ms() / 1000;
    return std::tuple(item.prefix == prefix, contains, lasts, item.prefix);
  };
  const InterfaceAddress* best = nullptr;
  for (const auto& item : own) {
    if (item.address == address || item.prefix == 0 ||
        (item.interface == loopback && item.prefix != prefix) ||
        !item.address.same_subnet(address, std::min(prefix, item.prefix)))
      continue;
    if (best == nullptr || rank(item) > rank(*best)) best = &item;
  }
  return best;
}

Result<Interface> find_interface_of_subnet(const Address& address, unsigned prefix) {
  HOLDFAST_TRY(auto all, list_addresses());
  if (const auto* item = address_in_subnet(address, prefix, all)) return get_link(item->interface, nullptr);
  return fail(ErrorCode::not_found, fmt::format("no interface has an address in the subnet of {}/{} (Set the "
                                                "property Network to an interface name)",
                                                address.to_string(), prefix));
}

Result<Renewal> Renewal::make(const Interface& interface, const Address& address, unsigned prefix,
                              uint32_t valid_s, bool as_source) {
  HOLDFAST_TRY(auto entry, netaddr::make(interface.index, address, prefix));
  rtnl_addr_set_valid_lifetime(entry.get(), valid_s);
  rtnl_addr_set_preferred_lifetime(entry.get(), as_source ? valid_s : 0);
  if (address.family == AF_INET6) rtnl_addr_set_flags(entry.get(), no_dad);
  Renewal out;
  out.failure_ = fmt::format("Cannot add address {} to {}", address.to_string(), interface.name);
  nl_msg* raw = nullptr;
  if (int e = rtnl_addr_build_add_request(entry.get(), NLM_F_REQUEST | NLM_F_REPLACE, &raw); e < 0)
    return failed(out.failure_, e);
  const Owned<nl_msg> request(raw);
  out.request_.assign(reinterpret_cast<const char*>(nlmsg_hdr(raw)), nlmsg_hdr(raw)->nlmsg_len);
  return out;
}

// The kernel does it within send(), so an error is there by then.
Status Renewal::send(Descriptor& socket) const {
  if (socket.get() < 0) socket = Descriptor(::socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE));
  struct {
    nlmsghdr head;
    nlmsgerr body;
  } answer{};
  const bool sent = socket.get() >= 0 && ::send(socket.get(), request_.data(), request_.size(), 0) >= 0;
  const bool answered = sent && recv(socket.get(), &answer, sizeof answer, MSG_DONTWAIT) >= 0;
  const int error = answered ? -answer.body.error : errno;
  if (sent && !answered && error == EAGAIN) return {};
  return fail(error == EPERM ? ErrorCode::permission : ErrorCode::io, failure_, error);
}

Status delete_address(const std::string& name, const Address& address, unsigned prefix) {
  auto interface = find_interface(name);
  if (!interface && interface.error().code == ErrorCode::not_found) return {};
  if (!interface) return fail(interface.error());
  HOLDFAST_TRY(auto socket, connect());
  HOLDFAST_TRY(auto entry, make(interface->index, address, prefix));
  int e = rtnl_addr_delete(socket.get(), entry.get(), 0);
  if (e < 0 && -e != NLE_NOADDR && -e != NLE_OBJ_NOTFOUND)
    return failed(fmt::format("Cannot delete address {} from {}", address.to_string(), name), e);
  return {};
}

Status keep_others_of_subnet(const Interface& interface) {
  return set_at_least("ipv4/conf/" + interface.name + "/promote_secondaries", 1);
}

Result<std::unique_ptr<Watcher>> Watcher::open(Of what) {
  int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_ROUTE);
  if (fd < 0) return fail(ErrorCode::io, "Cannot open a netlink socket", errno);
  sockaddr_nl to{};
  to.nl_family = AF_NETLINK;
  to.nl_groups = what == Of::links    ? RTMGRP_LINK
                 : what == Of::routes ? RTMGRP_IPV4_ROUTE
                                      : RTMGRP_LINK | RTMGRP_IPV4_ROUTE | RTMGRP_IPV6_ROUTE;
  std::unique_ptr<Watcher> watcher(new Watcher(fd));
  if (bind(fd, reinterpret_cast<sockaddr*>(&to), sizeof to) != 0)
    return fail(ErrorCode::io, "Cannot subscribe to changes of the network interfaces", errno);
  return watcher;
}

Watcher::~Watcher() {
  close(fd_);
}

bool Watcher::drain() {
  char chunk[8192];
  bool any = false;
  // ENOBUFS means that events were lost; the caller looks at the state itself, so nothing is missed.
  while (recv(fd_, chunk, sizeof chunk, 0) > 0 || errno == ENOBUFS) any = true;
  return any;
}

}  // namespace holdfast::netaddr
