// Compares machines that are not yet nodes.
#pragma once

#include <string>
#include <vector>

#include "check/host/host_facts.h"
#include "check/report/report.h"

namespace holdfast::ops {

struct CheckedHost {
  std::string name;
  std::string trouble, remedy;  // Set if the machine gave no answer.
  HostFacts facts;
  int64_t clock_ahead_ms = 0;  // Relative to the local clock.
};

// Uses only its arguments. A single machine gets the checks that need no comparison.
CheckReport validate_hosts(const std::vector<CheckedHost>& hosts);
void validate_host_networks(const std::vector<CheckedHost>& hosts, CheckReport* report);
void validate_host_disks(const std::vector<CheckedHost>& hosts, CheckReport* report);

// A subnet that the machines share. Subnets where all have the same address, such as container bridges, are
// excluded.
struct CommonNetwork {
  std::string subnet;
  std::vector<const HostNetwork*> own;  // One entry per host, null if it has no address there.
  size_t hosts = 0;                     // The number of hosts with an address.
};
std::vector<CommonNetwork> shared_networks(const std::vector<CheckedHost>& hosts);

struct CheckOptions {
  std::string html;              // The file for the HTML report.
  std::string disk;              // The disk for the fencing test.
  std::vector<std::string> ssh;  // Machines that are not a cluster yet.
};
int check_by_ssh(Context&, const CheckOptions&);
struct HostCheckOptions {
  std::vector<std::string> peers;  // NAME=ADDRESS
  uint32_t seconds = 10;           // for meeting them
  uint16_t port = default_port;
};
int host_check(Context&, const HostCheckOptions&);

}  // namespace holdfast::ops
