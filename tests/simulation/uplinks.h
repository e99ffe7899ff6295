// The ports of the nodes, the gateway of the client network, and the health programs. This class also plays
// the connectivity prober of each node.
#pragma once
#include <functional>
#include <istream>
#include <map>
#include <set>
#include <string>
#include <vector>
#include "simulation/network.h"
#include "simulation/node_host.h"

namespace holdfast::sim {

class Uplinks {
 public:
  // If `client_network` equals the number of cluster networks, clients have a network of their own.
  Uplinks(Scheduler& time, Network& network, std::function<NodeHost&(int)> service, int nodes,
          int client_network, uint64_t seed);

  // Returns false for a verb that is not listed in scenarios/README.md, or for bad arguments.
  bool act(const std::string& verb, std::istream& words);
  void heal();
  bool reaches_clients(int node) const { return passes(node, client_network_); }

 private:
  enum class Port : uint8_t { works, dead_uplink, only_arp, no_link };
  enum class Gateway : uint8_t { none, up, drops_pings, down };
  struct Prober {
    Incarnation incarnation;
    Instant round_at;
    std::map<std::string, Instant> program_at;  // by group
  };
  Port port(int node, int network) const;
  bool passes(int node, int network) const { return port(node, network) == Port::works; }
  void set_port(int node, int network, Port state);
  void report_link(int node, int network);
  void tick();
  void probe(int node, const core::Core& core);
  void run_programs(int node, const core::Core& core, const std::vector<core::HealthCheck>& programs);

  Scheduler& time_;
  Network& network_;
  const std::function<NodeHost&(int)> service_;
  const int nodes_, client_network_;
  Random random_;
  std::map<std::pair<int, int>, Port> ports_;  // by node and network
  Gateway gateway_ = Gateway::none;
  std::set<int> unhealthy_;  // 0 stands for the owner of the group
  std::map<int, Prober> probers_;
};

}  // namespace holdfast::sim
