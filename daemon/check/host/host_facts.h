// The facts of `holdfast host check`. They are exchanged as JSON, also between releases.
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
  bool reservations = false;  // Supports the reservations that data disks need.
  std::string in_use;         // Describes its user. A disk in use is not queried.
};
// The result of the port test with another machine.
struct HostPeer {
  std::string name, address, tcp_error, udp_error;
  bool resolves = true;  // Whether its name resolves.
};

struct HostFacts {
  std::string name, release, kernel, cluster, initiator, nvme_host_id;
  int64_t time_ms = 0;
  bool clock_synchronized = true, module = false;
  uint64_t free_bytes = 0;
  std::string port_error;  // Why the cluster port cannot be bound.
  std::vector<HostNetwork> networks;
  std::vector<HostDisk> disks;
  std::vector<HostPeer> peers;
};

Json to_json(const HostFacts& facts);
// Parses the first valid JSON object in `output`, ignoring login messages. Missing or mistyped fields get
// their defaults. Returns not_found without an object.
Result<HostFacts> read_host_facts(const std::string& output);

// Inspects this machine without its peers. It sends only read-only commands, and only to unused disks.
HostFacts look_at_host(const Context& context);

}  // namespace holdfast::ops
