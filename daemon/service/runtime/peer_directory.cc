#include "service/runtime/peer_directory.h"
#include "model/properties/fields.h"
#include "model/state/nodes.h"

namespace holdfast {

std::map<NodeId, NodeConfig::Peer> known_nodes(const NodeConfig& config, const core::Tree& tree) {
  std::map<NodeId, NodeConfig::Peer> nodes;
  if (!tree.exists("nodes"))
    for (const auto& peer : config.peers) nodes[peer.node] = peer;
  for (const auto& node : core::all_nodes(tree)) {
    auto& peer = nodes[node.id] = {
        node.name, node.id, {}, static_cast<uint16_t>(tree.number(node.key, core::node::Port, default_port))};
    for (const auto& network : config.networks) {
      std::string& address = peer.addresses.emplace_back();
      for (const auto& entry : tree.get(node.key, core::node::Addresses))
        if (entry.starts_with(network.name + "=")) address = entry.substr(network.name.size() + 1);
    }
  }
  return nodes;
}

std::string PeerDirectory::name_of(NodeId id) const {
  if (!best_tree().exists(core::node_path(id)))
    for (const auto& peer : config_.peers)
      if (peer.node == id) return peer.name;
  return core::node_name(best_tree(), id);
}

Status PeerDirectory::learn_roster(const tree::Tree& roster) {
  unknown_.clear();
  return stored_.load(roster);
}

bool PeerDirectory::add_unknown_peer(const NodeConfig::Peer& peer) {
  return !live_.exists("nodes") && unknown_.emplace(peer.node, peer).second;
}

void PeerDirectory::configure(NetworkPort& network) const {
  auto nodes = known_nodes(config_, best_tree());
  if (!live_.exists("nodes")) nodes.insert(unknown_.begin(), unknown_.end());
  std::vector<NodeConfig::Peer> peers;
  for (auto& [id, peer] : nodes)
    if (id != config_.node) peers.push_back(std::move(peer));
  const auto revoked = best_tree().children("revoked");
  network.set_peers(peers, {revoked.begin(), revoked.end()}, best_tree().exists("nodes"));
}

}  // namespace holdfast
