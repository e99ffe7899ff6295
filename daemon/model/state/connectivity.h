// Connectivity checks test whether clients could reach a group on a node. This file defines the checks, their
// results, and the report that each node stores. See docs/internals/protocols/connectivity.md.
#pragma once
#include <map>
#include <string>
#include <vector>
#include "base/ids.h"
#include "base/time/time.h"
#include "model/database/tree.h"

namespace holdfast::core {

// Nodes store reports only from this functional level.
inline constexpr uint64_t connectivity_level = 4;

struct AddressCheck {
  std::string group, resource;
  std::vector<std::string> hosts;  // ProbeHosts. If empty, the gateway and the heartbeats are checked.
  bool needs_carrier = true;
};
struct HealthCheck {
  std::string group, command;
  Duration interval;
};
struct ConnectivityChecks {
  std::vector<AddressCheck> addresses;
  std::vector<HealthCheck> programs;
};
// Returns the checks of the groups that should be online and may run on `node`.
ConnectivityChecks connectivity_checks(const Tree& tree, NodeId node);

// The result of one probe through one interface.
struct ProbeResult {
  enum class Outcome : uint8_t { answered, no_answer, no_target, no_link };
  Outcome outcome = Outcome::no_target;
  bool gateway_answers_ping = false;  // `outcome` is about ARP or neighbour discovery
  std::vector<std::string> groups;
  std::string gateway;                // empty if the interface has none, or if `hosts` are probed
  std::vector<std::string> hosts;     // ProbeHosts
  std::vector<std::string> networks;  // the cluster networks on the interface, unless `hosts` are probed
};
// An event with the results of all address checks of the node.
struct ConnectivityProbed {
  std::vector<ProbeResult> results;
};
// An event with the result of one run of a health program.
struct HealthChecked {
  std::string group, command;
  std::string failure;  // a predicate such as "exits with status 1"; empty after a success
};

// The severities of a group's problems on a node add up.
namespace severity {
inline constexpr uint32_t no_heartbeats = 1, no_answer = 2, health_program = 2, no_link = 4;
}  // namespace severity

struct ConnectivityProblem {
  uint32_t severity = 0;    // 0 if the evidence cannot tell which node is at fault
  bool recovering = false;  // the check has passed recently
  std::string why;          // equal on all nodes for a common fault
  std::vector<std::string> groups;
};
struct ConnectivityReport {
  std::vector<ConnectivityProblem> problems;
  // The groups for which another member is worse, and whose current results are no worse than `problems`.
  std::vector<std::string> confirmed;
};
// Returns an empty report if the node has rejoined since it wrote the report.
ConnectivityReport read_connectivity(const Tree& tree, NodeId node);
// Adds no change if the database already has this report. Drops groups beyond the size limit of a value.
void write_connectivity(const Tree& tree, NodeId node, const ConnectivityReport& report, Edit* edit);

struct GroupConnectivity {
  uint32_t severity = 0;
  uint32_t current_severity = 0;  // without the problems that are recovering
  bool confirmed = false;
  std::string why;
};
using ConnectivityByGroup = std::map<std::string, GroupConnectivity, std::less<>>;
ConnectivityByGroup by_group(const ConnectivityReport& report);

}  // namespace holdfast::core
