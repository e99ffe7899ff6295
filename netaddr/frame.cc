#include "netaddr/frame.h"

#include <net/ethernet.h>
#include <netinet/in.h>
#include <string.h>

#include "base/bytes.h"

namespace holdfast::netaddr {
namespace {

constexpr uint8_t hops = 64;

// RFC 1071: the ones' complement sum of 16-bit words, not yet complemented.
uint32_t sum(std::string_view bytes, uint32_t so_far = 0) {
  for (size_t i = 0; i < bytes.size(); ++i) {
    const uint32_t byte = static_cast<uint8_t>(bytes[i]);
    so_far += i % 2 == 0 ? byte << 8 : byte;
  }
  return so_far;
}

uint16_t checksum(uint32_t sum) {
  while (sum >> 16 != 0) sum = (sum & 0xffff) + (sum >> 16);
  return static_cast<uint16_t>(~sum);
}

void put(std::string& out, uint64_t value, size_t bytes) {
  out.resize(out.size() + bytes);
  put_be(as_u8(out) + out.size() - bytes, value, bytes);
}

void put(std::string& out, const Address& address) {
  out.append(reinterpret_cast<const char*>(address.bytes.data()), address.size());
}

// RFC 791, without options.
std::string ipv4_header(const Address& from, const Address& to, size_t payload) {
  std::string out;
  put(out, 0x45c0, 2);  // traffic class CS6, as of the heartbeats themselves
  put(out, 20 + payload, 2);
  put(out, 0, 4);  // no fragment
  put(out, hops, 1);
  put(out, IPPROTO_UDP, 1);
  put(out, 0, 2);
  put(out, from);
  put(out, to);
  put_be(as_u8(out) + 10, checksum(sum(out)), 2);
  return out;
}

// RFC 8200.
std::string ipv6_header(const Address& from, const Address& to, size_t payload) {
  std::string out;
  put(out, 0x6c000000, 4);
  put(out, payload, 2);
  put(out, IPPROTO_UDP, 1);
  put(out, hops, 1);
  put(out, from);
  put(out, to);
  return out;
}

// The checksum of UDP and TCP covers a pseudo header, whose sum is computed alike for both families.
uint16_t segment_checksum(const Address& from, const Address& to, int protocol, std::string_view segment) {
  std::string pseudo;
  put(pseudo, from);
  put(pseudo, to);
  put(pseudo, protocol, 2);
  put(pseudo, segment.size(), 2);
  return checksum(sum(segment, sum(pseudo)));
}

// RFC 768.
std::string udp(const Endpoint& from, const Endpoint& to, std::string_view payload) {
  std::string out;
  put(out, from.port, 2);
  put(out, to.port, 2);
  put(out, 8 + payload.size(), 2);
  put(out, 0, 2);
  out += payload;
  const uint16_t check = segment_checksum(from.address, to.address, IPPROTO_UDP, out);
  put_be(as_u8(out) + 6, check == 0 ? 0xffff : check, 2);  // 0 means that there is none
  return out;
}

}  // namespace

Result<std::string> udp_frame(const NextHop& hop, const Endpoint& from, const Endpoint& to,
                              std::string_view payload) {
  const bool v4 = to.address.family == AF_INET;
  if (from.address.family != to.address.family)
    return fail(ErrorCode::invalid_argument, fmt::format("Cannot send from {} to {}: the IP versions differ",
                                                         from.address.to_string(), to.address.to_string()));
  const std::string datagram = udp(from, to, payload);
  std::string frame(reinterpret_cast<const char*>(hop.mac.data()), hop.mac.size());
  frame.append(reinterpret_cast<const char*>(hop.interface.mac.data()), hop.interface.mac.size());
  put(frame, v4 ? ETHERTYPE_IP : ETHERTYPE_IPV6, 2);
  frame += v4 ? ipv4_header(from.address, to.address, datagram.size())
              : ipv6_header(from.address, to.address, datagram.size());
  frame += datagram;
  if (frame.size() > ETH_FRAME_LEN)
    return fail(ErrorCode::invalid_argument,
                fmt::format("Cannot build a frame of {} bytes: it exceeds the Ethernet limit", frame.size()));
  return frame;
}

// RFC 9293.
std::string tcp_ack(const Endpoint& from, const Endpoint& to) {
  std::string out;
  put(out, from.port, 2);
  put(out, to.port, 2);
  put(out, 0, 8);       // sequence and acknowledgement numbers
  put(out, 0x5010, 2);  // a header of five words, and the flag
  put(out, 0xffff, 2);  // window
  put(out, 0, 4);       // checksum and urgent pointer
  put_be(as_u8(out) + 16, segment_checksum(from.address, to.address, IPPROTO_TCP, out), 2);
  return out;
}

}  // namespace holdfast::netaddr
