// libnl's objects with owners, for the files of this folder.
#pragma once

#include <netlink/msg.h>
#include <netlink/netlink.h>
#include <netlink/route/addr.h>
#include <netlink/route/link.h>
#include <netlink/route/neighbour.h>
#include <netlink/route/nexthop.h>
#include <netlink/route/route.h>

#include <memory>
#include <string>

#include "base/error.h"

namespace holdfast::netaddr::handles {

struct Free {
  void operator()(nl_sock* p) const { nl_socket_free(p); }
  void operator()(nl_cache* p) const { nl_cache_free(p); }
  void operator()(rtnl_addr* p) const { rtnl_addr_put(p); }
  void operator()(rtnl_link* p) const { rtnl_link_put(p); }
  void operator()(nl_addr* p) const { nl_addr_put(p); }
  void operator()(nl_msg* p) const { nlmsg_free(p); }
  void operator()(rtnl_neigh* p) const { rtnl_neigh_put(p); }
  void operator()(rtnl_route* p) const { rtnl_route_put(p); }
};
template <typename T>
using Owned = std::unique_ptr<T, Free>;

inline std::unexpected<Error> failed(const std::string& what, int nl_error) {
  ErrorCode code = -nl_error == NLE_PERM ? ErrorCode::permission : ErrorCode::io;
  return fail(code, what + ": " + nl_geterror(nl_error));
}

inline Result<Owned<nl_sock>> connect(int protocol = NETLINK_ROUTE) {
  Owned<nl_sock> socket(nl_socket_alloc());
  if (!socket) return fail(ErrorCode::internal, "Cannot allocate a netlink socket");
  if (int e = nl_connect(socket.get(), protocol); e < 0) return failed("Cannot open a netlink socket", e);
  return socket;
}

inline std::unexpected<Error> netlink_out_of_memory() {
  return fail(ErrorCode::internal, "Cannot change the network configuration: this node is out of memory", 0,
              "Check the memory with: free -h");
}

}  // namespace holdfast::netaddr::handles
