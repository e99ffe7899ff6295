// Machines that are to become nodes, compared with each other.
#pragma once

#include <string>
#include <vector>

#include "check/host/host_facts.h"
#include "check/report/report.h"

namespace holdfast::ops {

struct CheckedHost {
  std::string name;             // as it was given
  std::string trouble, remedy;  // it says nothing
  HostFacts facts;
  int64_t clock_ahead_ms = 0;  // of this machine's
};

// Asks nobody. One machine alone is judged as far as that goes.
CheckReport judge_hosts(const std::vector<CheckedHost>& hosts);
// Its parts.
void judge_host_networks(const std::vector<CheckedHost>& hosts, CheckReport* report);
void judge_host_disks(const std::vector<CheckedHost>& hosts, CheckReport* report);

// A network that all machines have. Those by which each has the same address, as containers have them, are
// not among them.
struct CommonNetwork {
  std::string subnet;                   // "10.0.1.0/24"
  std::vector<const HostNetwork*> own;  // of each host, in their order; null: it has none there
  size_t hosts = 0;                     // that have one
};
std::vector<CommonNetwork> shared_networks(const std::vector<CheckedHost>& hosts);

struct CheckOptions {
  std::string html;              // a file for it
  std::string disk;              // on which the nodes try reservations
  std::vector<std::string> ssh;  // machines that are no cluster yet
};
int check_by_ssh(Context&, const CheckOptions&);
struct HostCheckOptions {
  std::vector<std::string> peers;  // NAME=ADDRESS
  uint32_t seconds = 10;           // for meeting them
  uint16_t port = default_port;
};
int host_check(Context&, const HostCheckOptions&);

}  // namespace holdfast::ops
