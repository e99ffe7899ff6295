#include <arpa/inet.h>

#include <algorithm>

#include "base/text/plain_name.h"
#include "config/node_config.h"

namespace holdfast {

Status check_ip_address(const std::string& address) {
  in_addr v4{};
  in6_addr v6{};
  auto refuse = [&](const char* why, const char* hint) {
    return fail(ErrorCode::invalid_argument,
                fmt::format("Cannot use '{}' as a node address: {}", address, why), 0, hint);
  };
  const bool text = address.find('\0') == std::string::npos;  // the C library would stop reading at a NUL
  if (text && inet_pton(AF_INET, address.c_str(), &v4) == 1) {
    uint32_t host = ntohl(v4.s_addr);
    if (host == 0 || host == 0xffffffff || (host >> 28) == 0xe)
      return refuse("the address is not a unicast address",
                    "Specify the address that the node has on that network");
    return {};
  }
  if (text && inet_pton(AF_INET6, address.c_str(), &v6) == 1) {
    if (IN6_IS_ADDR_UNSPECIFIED(&v6) || IN6_IS_ADDR_MULTICAST(&v6))
      return refuse("the address is not a unicast address",
                    "Specify the address that the node has on that network");
    if (IN6_IS_ADDR_LINKLOCAL(&v6))
      return refuse("link-local addresses are not supported",
                    "Specify a global address, or a unique local address in fd00::/8");
    return {};
  }
  return refuse("the value is not an IPv4 or IPv6 address",
                "Specify an IP address such as 192.0.2.11. Host names are not allowed, because the cluster "
                "must start without DNS");
}

// IPv6 may be written in many ways.
static std::string as_the_system_writes_it(const std::string& address) {
  in6_addr v6{};
  char text[INET6_ADDRSTRLEN];
  if (inet_pton(AF_INET6, address.c_str(), &v6) != 1) return address;
  return inet_ntop(AF_INET6, &v6, text, sizeof text);
}

Result<NetworkAddress> parse_network_address(std::string_view text) {
  auto equals = text.find('=');
  if (equals == std::string_view::npos)
    return fail(ErrorCode::invalid_argument,
                fmt::format("Cannot parse node address '{}': expected NETWORK=ADDRESS", text), 0,
                "Write the address as in lan=192.0.2.11, and use the same network names on every node");
  NetworkAddress out{std::string(text.substr(0, equals)), std::string(text.substr(equals + 1))};
  if (!is_plain_name(out.network))
    return fail(ErrorCode::invalid_argument, fmt::format("Invalid network name '{}'", out.network), 0,
                "Use 1 to 63 letters, digits, '-', '.' or '_', starting with a letter or digit");
  RETURN_IF_ERROR(check_ip_address(out.address));
  out.address = as_the_system_writes_it(out.address);
  return out;
}

std::string host_port(const std::string& address, uint16_t port) {
  bool v6 = address.find(':') != std::string::npos;
  return (v6 ? "[" + address + "]" : address) + ":" + std::to_string(port);
}

std::string default_initiator_name(const std::string& cluster_name, const std::string& node_name) {
  constexpr size_t part_max = 60;
  std::string name = cluster_name.substr(0, part_max) + ":" + node_name.substr(0, part_max);
  for (char& c : name) {  // RFC 3722: lower case, digits, '-', '.' and ':'
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
    const bool allowed = (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '.' || c == ':';
    if (!allowed) c = '-';
  }
  return "iqn.2026-11.io.holdfast:" + name;
}

}  // namespace holdfast
