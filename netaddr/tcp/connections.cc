#include "netaddr/tcp/connections.h"

#include <linux/inet_diag.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <netinet/tcp.h>

#include <cstring>

#include "base/io/read_file.h"
#include "base/strings.h"
#include "netaddr/handles.h"

namespace holdfast::netaddr {
namespace {

// In FIN_WAIT1 the client has not acknowledged the close. In CLOSE_WAIT it can still wait for a reply.
constexpr uint32_t open_states = 1 << TCP_ESTABLISHED | 1 << TCP_FIN_WAIT1 | 1 << TCP_CLOSE_WAIT;
constexpr size_t dump_buffer_bytes = 32 << 10;  // the largest part that the kernel sends

struct SocketDump {
  ConnectionLists* lists;
  size_t room;
  size_t omitted = 0;
  int error = 0;
};

Address diag_address(int family, const void* bytes) {
  in6_addr whole{};
  memcpy(&whole, bytes, sizeof whole);
  const bool is_mapped = family == AF_INET6 && IN6_IS_ADDR_V4MAPPED(&whole);
  Address out{is_mapped ? AF_INET : family};
  memcpy(out.bytes.data(), whole.s6_addr + (is_mapped ? 12 : 0), out.size());
  return out;
}

int add_socket(nl_msg* message, void* argument) {
  auto& dump = *static_cast<SocketDump*>(argument);
  if (!nlmsg_valid_hdr(nlmsg_hdr(message), sizeof(inet_diag_msg))) return NL_SKIP;
  const auto& socket = *static_cast<const inet_diag_msg*>(nlmsg_data(nlmsg_hdr(message)));
  const auto list = dump.lists->find(diag_address(socket.idiag_family, socket.id.idiag_src));
  const Address client = diag_address(socket.idiag_family, socket.id.idiag_dst);
  if (list == dump.lists->end() || client == list->first) return NL_OK;
  if (dump.room == 0) {
    ++dump.omitted;
    return NL_OK;
  }
  --dump.room;
  list->second.push_back({client, ntohs(socket.id.idiag_dport), ntohs(socket.id.idiag_sport)});
  return NL_OK;
}

// libnl ignores the error code in the last message of a dump.
int finish_dump(nl_msg* message, void* argument) {
  if (nlmsg_valid_hdr(nlmsg_hdr(message), sizeof(int)))
    static_cast<SocketDump*>(argument)->error = -*static_cast<const int*>(nlmsg_data(nlmsg_hdr(message)));
  return NL_STOP;
}

}  // namespace

Result<size_t> list_connections(size_t limit, ConnectionLists* lists) {
  HOLDFAST_TRY(const auto socket, handles::connect(NETLINK_SOCK_DIAG));
  SocketDump dump{lists, limit};
  nl_socket_disable_msg_peek(socket.get());
  nl_socket_set_msg_buf_size(socket.get(), dump_buffer_bytes);
  nl_socket_modify_cb(socket.get(), NL_CB_VALID, NL_CB_CUSTOM, add_socket, &dump);
  nl_socket_modify_cb(socket.get(), NL_CB_FINISH, NL_CB_CUSTOM, finish_dump, &dump);
  for (const uint8_t family : {AF_INET, AF_INET6}) {
    inet_diag_req_v2 request{
        .sdiag_family = family, .sdiag_protocol = IPPROTO_TCP, .idiag_states = open_states};
    int result = nl_send_simple(socket.get(), SOCK_DIAG_BY_FAMILY, NLM_F_DUMP, &request, sizeof request);
    if (result >= 0) result = nl_recvmsgs_default(socket.get());
    if (result < 0) return handles::failed("Cannot list the TCP connections", result);
    if (dump.error != 0) return fail(ErrorCode::io, "Cannot list the TCP connections", dump.error);
  }
  return dump.omitted;
}

// The file has a line with the names of the TCP counters, and then a line with their values.
Result<std::string> connection_counters() {
  std::vector<std::string> names;
  for (const auto& line : read_lines("/proc/net/snmp")) {
    if (!line.starts_with("Tcp: ")) continue;
    if (names.empty()) {
      names = split(line, ' ');
      continue;
    }
    const auto values = split(line, ' ');
    std::string out;
    for (size_t i = 0; i < std::min(names.size(), values.size()); ++i)
      if (names[i] == "ActiveOpens" || names[i] == "PassiveOpens" || names[i] == "CurrEstab")
        append_item(out, " ", values[i]);
    if (!out.empty()) return out;
  }
  return fail(ErrorCode::not_found, "Cannot read the TCP counters in /proc/net/snmp");
}

}  // namespace holdfast::netaddr
