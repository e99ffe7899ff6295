// What a machine says of itself before it belongs to a cluster: `holdfast host check`. It travels as JSON
// (docs/cli.md), also from machines of another release.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "ops/session/context.h"
#include "ops/session/output.h"

namespace holdfast::ops {

struct HostNetwork {
  std::string interface, address;
  uint32_t prefix = 0, mtu = 0;
};
struct HostDisk {
  std::string device, identity;
  uint64_t size_bytes = 0;
  uint32_t paths = 0, working_paths = 0;
  bool reservations = false;  // persistent ones, as data disks need them
  std::string in_use;         // by what; it was not asked then
};
// Another machine, tried on the port of the service.
struct HostPeer {
  std::string name, address, tcp_error, udp_error;
  bool resolves = true;  // its name
};

struct HostFacts {
  std::string name, release, kernel, cluster, initiator;
  int64_t time_ms = 0;
  bool clock_synchronized = true, module = false;
  uint64_t free_bytes = 0;
  std::string port_error;  // why the port of the service cannot be had
  std::vector<HostNetwork> networks;
  std::vector<HostDisk> disks;
  std::vector<HostPeer> peers;
};

Json to_json(const HostFacts& facts);
// The first JSON object in `output` that is one, whatever a login or ssh says around it. What is missing or
// of another kind has its default. not_found: there is none.
Result<HostFacts> read_host_facts(const std::string& output);

// Of this machine, without the peers. Asks disks only what changes nothing, and only those that nobody uses.
HostFacts look_at_host(const Context& context);

}  // namespace holdfast::ops
