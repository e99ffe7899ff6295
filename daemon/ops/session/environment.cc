#include <arpa/inet.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <time.h>
#include <unistd.h>

#include <string_view>

#include "ops/session/context.h"
#include "ops/session/files.h"
#include "ops/session/follow.h"
#include "storage/quorum/quorum_device.h"

namespace holdfast::ops {
namespace {

constexpr size_t output_bytes_max = 64 << 20;  // a journal of 20000 lines has about 4 MiB

std::vector<std::string> local_addresses() {
  std::vector<std::string> out;
  ifaddrs* all = nullptr;
  if (getifaddrs(&all) != 0) return out;
  for (ifaddrs* i = all; i; i = i->ifa_next) {
    char text[INET6_ADDRSTRLEN] = "";
    if (!i->ifa_addr) continue;
    if (i->ifa_addr->sa_family == AF_INET)
      inet_ntop(AF_INET, &reinterpret_cast<sockaddr_in*>(i->ifa_addr)->sin_addr, text, sizeof text);
    else if (i->ifa_addr->sa_family == AF_INET6)
      inet_ntop(AF_INET6, &reinterpret_cast<sockaddr_in6*>(i->ifa_addr)->sin6_addr, text, sizeof text);
    if (*text) out.push_back(text);
  }
  freeifaddrs(all);
  return out;
}

// Programs of the report may hang on a sick host (lsblk with a dead disk): each has a deadline, and one that
// cannot even be killed is left behind.
ProgramResult run_external(const std::vector<std::string>& argv, Duration limit) {
  ProgramResult result;
  const ProgramEnd end = run_to(argv, limit, [&](std::string_view part) {
    if (result.output.size() < output_bytes_max) result.output.append(part);
  });
  result.exit_code = end.exit_code;
  if (end.late) result.output += fmt::format("\n({} timed out)\n", argv[0]);
  return result;
}

}  // namespace

Environment real_environment() {
  Environment e;
  e.is_root = [] { return geteuid() == 0; };
  e.local_addresses = local_addresses;
  e.has_systemd = [] { return exists("/run/systemd/system"); };
  e.run = run_external;
  e.inspect_quorum = inspect_quorum;
  e.format_quorum = format_quorum;
  e.wipe_quorum = wipe_quorum;
  e.enroll = pki::enroll;
  e.unix_time = [] { return static_cast<int64_t>(time(nullptr)); };
  return e;
}

}  // namespace holdfast::ops
