#include "base/ids.h"

#include "base/crc32c.h"
#include "base/strings.h"

namespace holdfast {

std::string to_string(NodeSet set) {
  std::string out = "{";
  for (NodeId id : set) {
    if (out.size() > 1) out += ',';
    out += std::to_string(id.value);
  }
  return out + "}";
}

std::string to_string(ReservationKey key) {
  return fmt::format("0x{:016x}", key.value);
}

uint16_t cluster_tag(const std::string& cluster_id) {
  uint32_t crc = crc32c(cluster_id.data(), cluster_id.size());
  uint16_t tag = static_cast<uint16_t>(crc ^ (crc >> 16));
  return tag == 0 ? 1 : tag;
}

}  // namespace holdfast
