// Parses IP addresses without system calls.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string_view>

namespace holdfast::core::objects {

// An IPv4 address is stored as ::ffff:a.b.c.d.
using IpBytes = std::array<uint8_t, 16>;
// Rejects zone ids, because an address must mean the same on every node.
std::optional<IpBytes> parse_ip(std::string_view text);
bool is_ipv4(const IpBytes& ip);

}  // namespace holdfast::core::objects
