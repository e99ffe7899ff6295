#include "service/runtime/last_words.h"

#include <cstdint>
#include <limits>

#include "proto/wire.pb.h"

namespace holdfast {

std::string last_words(const std::string& heartbeat, bool resources_ended) {
  wire::Heartbeat words;
  if (!words.ParseFromString(heartbeat) || words.phase() != wire::Heartbeat::MEMBER) return {};
  words.set_phase(wire::Heartbeat::LEAVING);
  words.set_going(true);
  words.set_resources_ended(resources_ended);
  // Newer than whatever the node says until then. Nobody echoes it, since it is no member's.
  words.set_sent_at_ns(static_cast<uint64_t>(std::numeric_limits<int64_t>::max()));
  words.clear_echo_ns();
  words.clear_won();
  return words.SerializeAsString();
}

}  // namespace holdfast
