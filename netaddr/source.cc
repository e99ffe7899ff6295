#include <linux/rtnetlink.h>
#include <sys/socket.h>

#include <algorithm>
#include <vector>

#include "netaddr/handles.h"
#include "netaddr/netlink.h"

namespace holdfast::netaddr {
using namespace handles;
namespace {

constexpr uint8_t made_by_us = 74;  // `ip route` shows it as "proto 74"

using Routes = std::vector<rtnl_route*>;

int keep_source_route(nl_msg* answer, void* to) {
  rtnl_route* route = nullptr;
  if (rtnl_route_parse(nlmsg_hdr(answer), &route) >= 0)
    static_cast<std::vector<Owned<rtnl_route>>*>(to)->emplace_back(route);
  return NL_OK;
}

// In the order in which the kernel looks at them. A cache of libnl has only one of each destination and
// metric.
Result<std::vector<Owned<rtnl_route>>> list_routes() {
  HOLDFAST_TRY(auto socket, connect());
  std::vector<Owned<rtnl_route>> out;
  nl_socket_modify_cb(socket.get(), NL_CB_VALID, NL_CB_CUSTOM, keep_source_route, &out);
  rtmsg all{};
  all.rtm_family = AF_INET;
  int e = nl_send_simple(socket.get(), RTM_GETROUTE, NLM_F_DUMP, &all, sizeof all);
  if (e >= 0) e = nl_recvmsgs_default(socket.get());
  if (e < 0) return failed("Cannot list routes", e);
  return out;
}

bool same(nl_addr* a, nl_addr* b) {
  return a == nullptr || b == nullptr ? a == b : nl_addr_cmp(a, b) == 0;
}
bool same_key(rtnl_route* a, rtnl_route* b, uint32_t priority_of_b) {
  return same(rtnl_route_get_dst(a), rtnl_route_get_dst(b)) &&
         rtnl_route_get_tos(a) == rtnl_route_get_tos(b) && rtnl_route_get_priority(a) == priority_of_b;
}
bool same_way(rtnl_route* a, rtnl_route* b) {
  return same(rtnl_route_nh_get_gateway(rtnl_route_nexthop_n(a, 0)),
              rtnl_route_nh_get_gateway(rtnl_route_nexthop_n(b, 0)));
}

// A twin comes first by its metric, where there is room: whoever replaces the route then finds that one, not
// its twin.
uint32_t priority_of_twin(const Routes& others, rtnl_route* route) {
  const uint32_t now = rtnl_route_get_priority(route);
  const bool taken = now == 0 || std::any_of(others.begin(), others.end(), [&](rtnl_route* other) {
                       return same_key(other, route, now - 1);
                     });
  return taken ? now : now - 1;
}

struct Found {
  Routes others;
  Routes ways;  // those by the interface; of each key the first
  Routes twins;
};

Found sort_routes(const std::vector<Owned<rtnl_route>>& all, const Interface& interface, nl_addr* source) {
  Found out;
  for (const auto& each : all) {
    rtnl_route* route = each.get();
    if (rtnl_route_get_table(route) != RT_TABLE_MAIN) continue;
    const bool by_interface = rtnl_route_get_type(route) == RTN_UNICAST &&
                              rtnl_route_get_nnexthops(route) == 1 &&
                              rtnl_route_nh_get_ifindex(rtnl_route_nexthop_n(route, 0)) == interface.index;
    const bool has_source = same(rtnl_route_get_pref_src(route), source);
    if (rtnl_route_get_protocol(route) == made_by_us) {  // or a twin for another address
      if (by_interface && has_source) out.twins.push_back(route);
      continue;
    }
    const bool is_first = std::none_of(out.others.begin(), out.others.end(), [&](rtnl_route* other) {
      return same_key(other, route, rtnl_route_get_priority(route));
    });
    out.others.push_back(route);
    if (by_interface && !has_source && is_first) out.ways.push_back(route);
  }
  return out;
}

Status add_twin(nl_sock* socket, rtnl_route* route, uint32_t priority, nl_addr* source) {
  Owned<rtnl_route> twin(reinterpret_cast<rtnl_route*>(nl_object_clone(reinterpret_cast<nl_object*>(route))));
  if (!twin) return netlink_out_of_memory();
  rtnl_route_set_pref_src(twin.get(), source);
  rtnl_route_set_priority(twin.get(), priority);
  rtnl_route_set_protocol(twin.get(), made_by_us);
  // Neither EXCL nor REPLACE nor APPEND: it is put before what is there.
  if (int e = rtnl_route_add(socket, twin.get(), NLM_F_CREATE); e < 0 && -e != NLE_EXIST)
    return failed("Cannot set the source address of a route", e);
  return {};
}

}  // namespace

Status prefer_as_source(const Interface& interface, const Address& address) {
  HOLDFAST_TRY(auto socket, connect());
  Owned<nl_addr> source(nl_addr_build(address.family, address.bytes.data(), address.size()));
  if (!source) return netlink_out_of_memory();
  HOLDFAST_TRY(const auto all, list_routes());
  Found found = sort_routes(all, interface, source.get());
  for (rtnl_route* route : found.ways) {
    const uint32_t priority = priority_of_twin(found.others, route);
    const auto twin = std::find_if(found.twins.begin(), found.twins.end(), [&](rtnl_route* known) {
      return same_key(known, route, priority) && same_way(known, route);
    });
    if (twin != found.twins.end())
      found.twins.erase(twin);
    else
      RETURN_IF_ERROR(add_twin(socket.get(), route, priority, source.get()));
  }
  // Their routes are gone, or lead elsewhere.
  for (rtnl_route* twin : found.twins)
    if (int e = rtnl_route_delete(socket.get(), twin, 0); e < 0 && -e != NLE_OBJ_NOTFOUND)
      return failed(fmt::format("Cannot delete a route of {}", address.to_string()), e);
  return {};
}

}  // namespace holdfast::netaddr
