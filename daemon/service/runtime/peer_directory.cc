#include "service/runtime/peer_directory.h"
#include <algorithm>
#include <utility>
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
    for (const auto& network : config.networks)
      peer.addresses.push_back(core::address_on(tree, node.id, network.name));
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
  if (live_.exists("nodes")) return false;
  auto nodes = all_known();
  const auto [known, added] = nodes.emplace(peer.node, peer);
  auto& addresses = known->second.addresses;
  bool changed = added;
  for (size_t i = 0; i < std::min(addresses.size(), peer.addresses.size()); ++i)
    if (!peer.addresses[i].empty())
      changed |= std::exchange(addresses[i], peer.addresses[i]) != peer.addresses[i];
  if (changed) unknown_[peer.node] = known->second;
  return changed;
}

std::map<NodeId, NodeConfig::Peer> PeerDirectory::all_known() const {
  auto nodes = known_nodes(config_, best_tree());
  if (!live_.exists("nodes"))
    for (const auto& [id, peer] : unknown_) nodes[id] = peer;
  return nodes;
}

void PeerDirectory::configure(NetworkPort& network) const {
  std::vector<NodeConfig::Peer> peers;
  for (auto& [id, peer] : all_known())
    if (id != config_.node) peers.push_back(std::move(peer));
  const auto revoked = best_tree().children("revoked");
  network.set_peers(peers, {revoked.begin(), revoked.end()}, best_tree().exists("nodes"));
}

}  // namespace holdfast
