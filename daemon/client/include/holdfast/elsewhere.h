// The cluster through another of its nodes, for when the service of this machine does not run or is not in
// the cluster. The others want to see the certificate of this node, which only root can read; there they call
// him "root@n1". Everything blocks until its deadline at most.
#pragma once

#include <string>

#include "config/node_config.h"
#include "holdfast/client.h"

namespace holdfast::client {

// Node `name`, whatever its part in the cluster is. Errors: not_found (the hint names those that there are),
// permission (not root, or the node turns this one away: it was evicted), unreachable, timeout, version.
Result<Client> connect_node(const NodeConfig& config, const std::string& name, Duration timeout,
                            const std::string& program);
// The first other node that answers and is in the cluster. They are asked one after the other, each for 3 s
// at most. Errors: not_found (this node knows no other), permission (not root), unreachable: what each of
// them said.
Result<Client> connect_elsewhere(const NodeConfig& config, Duration timeout, const std::string& program);

struct Wish {
  std::string config_path = {};  // empty: $HOLDFAST_CONFIG, or the usual one
  std::string node = {};         // only this one; empty: this machine's, or else another
  bool member = true;            // this machine's service will do only while it is in the cluster
};
// The service of this machine if that can help, otherwise connect_elsewhere(). Where $HOLDFAST_SOCKET names a
// service, no other is asked. `why_elsewhere` (may be null): what is wrong with this machine's.
Result<Client> connect_anywhere(const Wish& wish, Duration timeout, const std::string& program,
                                std::string* why_elsewhere);

}  // namespace holdfast::client
