// Versions that this build speaks. Every protocol and format carries [min, max] or its own version.
// Two nodes can join if their ranges overlap. The cluster's *functional level*, which the database stores,
// decides which updates may be issued.
//
// Only version.cc has the values, so the upgrade tests can simulate later releases by replacing one object
// file.
#pragma once

#include <cstdint>
#include <string>

namespace holdfast {

extern const uint32_t protocol_version_max;
extern const uint32_t protocol_version_min;  // the oldest protocol that is still understood
constexpr uint32_t client_version_min = 2;   // clients of this API version are supported permanently
extern const uint32_t functional_level_max;
extern const uint32_t functional_level_min;

// The highest version both sides speak, or 0 if there is none.
uint32_t common_version(uint32_t their_min, uint32_t their_max);
bool understands_client(uint32_t their_min, uint32_t their_max);

// "0.3.0 (protocol 2-3)".
std::string version_text();

}  // namespace holdfast
