#include "base/version.h"

#include <algorithm>

#include "build_config.h"

// Set only for the programs that simulate a later release in upgrade tests.
#ifndef HOLDFAST_VERSION_OFFSET
#define HOLDFAST_VERSION_OFFSET 0
#endif

namespace holdfast {

constexpr uint32_t version = 6 + HOLDFAST_VERSION_OFFSET;
// The oldest version does not follow the newest: nodes of every release can join for an upgrade. Only the
// simulated releases drop old versions, so that the tests can reach the refusal.
constexpr uint32_t oldest_version = HOLDFAST_VERSION_OFFSET == 0 ? 2 : version - 1;

const uint32_t protocol_version_max = version;
const uint32_t protocol_version_min = oldest_version;
const uint32_t functional_level_max = version;
const uint32_t functional_level_min = oldest_version;

uint32_t common_version(uint32_t their_min, uint32_t their_max) {
  uint32_t top = std::min(their_max, version);
  return top >= their_min && top >= protocol_version_min ? top : 0;
}

bool understands_client(uint32_t their_min, uint32_t their_max) {
  return std::min(their_max, version) >= std::max(their_min, client_version_min);
}

std::string version_text() {
  return HOLDFAST_RELEASE " (protocol " + std::to_string(protocol_version_min) + "-" +
         std::to_string(protocol_version_max) + ")";
}

}  // namespace holdfast
