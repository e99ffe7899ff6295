// Knows the names and addresses of the other nodes.
#pragma once
#include <map>
#include <string>
#include "model/database/tree.h"
#include "service/runtime/ports.h"

namespace holdfast {

// The sources are, best first: the live database, a member's roster, the replica, the configuration file.
class PeerDirectory {
 public:
  // `config` and `live` must outlive this object. `live` is empty until the node has joined.
  PeerDirectory(const NodeConfig& config, const core::Tree& live, core::Tree replica)
      : config_(config), live_(live), stored_(std::move(replica)) {}

  const core::Tree& best_tree() const { return live_.exists("nodes") ? live_ : stored_; }
  std::string name_of(NodeId id) const;
  Status learn_roster(const tree::Tree& roster);
  // Accepts a node that was added or renumbered while this node was away. Returns false if that changes
  // nothing.
  bool add_unknown_peer(const NodeConfig::Peer& peer);
  void configure(NetworkPort& network) const;

 private:
  std::map<NodeId, NodeConfig::Peer> all_known() const;

  const NodeConfig& config_;
  const core::Tree& live_;
  core::Tree stored_;
  std::map<NodeId, NodeConfig::Peer> unknown_;
};

// Returns the nodes of `tree`, or the peers of the configuration file if the tree has no nodes.
std::map<NodeId, NodeConfig::Peer> known_nodes(const NodeConfig& config, const core::Tree& tree);

}  // namespace holdfast
