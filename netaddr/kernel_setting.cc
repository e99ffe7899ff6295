#include "netaddr/kernel_setting.h"

#include <fstream>

namespace holdfast::netaddr {

Status set_at_least(const std::string& setting, int wanted) {
  const std::string path = "/proc/sys/net/" + setting;
  int now = 0;
  std::ifstream(path) >> now;
  if (now >= wanted) return {};
  std::ofstream file(path);
  file << wanted << std::flush;
  if (!file) return fail(ErrorCode::io, fmt::format("Cannot set {} to {}", path, wanted));
  return {};
}

}  // namespace holdfast::netaddr
