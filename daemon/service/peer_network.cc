#include "service/peer_network.h"
#include "base/version.h"
#include "model/properties/fields.h"
#include "service/certificates/ca_key.h"

#include <utility>

namespace holdfast {
namespace {

std::vector<NetworkConfig> networks_of(const NodeConfig& config) {
  std::vector<NetworkConfig> networks;
  networks.reserve(config.networks.size());
  for (const auto& n : config.networks) networks.push_back({n.name, n.address, n.port});
  return networks;
}

TransportConfig transport_config(const NodeConfig& config, Incarnation incarnation,
                                 const pki::Credentials& credentials) {
  TransportConfig t;
  t.cluster_id = config.cluster_id;
  t.self = config.node;
  t.self_name = config.node_name;
  t.incarnation = incarnation;
  t.networks = networks_of(config);
  t.authority_pem = credentials.authority_pem;
  t.certificate_pem = credentials.own.certificate_pem;
  t.private_key_pem = credentials.own.private_key_pem;
  t.version_min = protocol_version_min;
  t.version_max = protocol_version_max;
  t.software = version_text();
  return t;
}

}  // namespace

PeerNetwork::PeerNetwork(asio::io_context& io, NodeRuntime& runtime, const pki::Credentials& credentials,
                         const std::shared_ptr<gates::Grant>& grant, witness::Peers& witness_peers,
                         std::function<void(const std::string&)> on_ca_key,
                         std::function<void(api::Event)> publish)
    : runtime_(runtime),
      witness_peers_(witness_peers),
      on_ca_key_(std::move(on_ca_key)),
      loop_(io),
      journals_(
          [this, loop = loop_](NodeId to, std::string payload) {
            loop.post([this, to, payload = std::move(payload)] { send_message(to, 0, payload); });
          },
          [](const std::string& why) { log(Priority::warning, why + ", ignoring"); }),
      tickle_acks_(
          loop_, runtime.config().node,
          [this](NodeId to, const std::string& payload) { send_message(to, 0, payload); },
          std::move(publish)),
      transport_(io, transport_config(runtime.config(), runtime.core().config().incarnation, credentials),
                 *this) {
  if (grant) panic_notification_.emplace(grant, transport_);
}

PeerNetwork::~PeerNetwork() {
  loop_.close();
  transport_.stop();
}

void PeerNetwork::select_journal_entries(const core::Tree& tree) {
  const core::Tree::Key& key = tree.key("cluster");
  journals_.select({key.get(core::cluster::EnableEventLogReplication), key.get(core::cluster::EventLogUnits),
                    static_cast<int>(key.get(core::cluster::EventLogPriority))});
}

void PeerNetwork::set_peers(const std::vector<NodeConfig::Peer>& peers, const std::set<std::string>& revoked,
                            bool from_database) {
  std::vector<PeerConfig> list;
  list.reserve(peers.size());
  for (const auto& peer : peers) list.push_back({peer.node, peer.name, peer.addresses, peer.port});
  witness_peers_.set(peers, revoked);
  transport_.set_revoked(revoked);
  if (const Status opened = transport_.set_networks(networks_of(runtime_.config()), std::move(list)); !opened)
    log(Priority::error, opened.error().text());
  if (from_database) save_peers(peers);
}

// Local clients read this file to reach the cluster while holdfastd is down.
void PeerNetwork::save_peers(std::vector<NodeConfig::Peer> peers) {
  std::erase_if(peers, [](const auto& peer) { return std::ranges::count(peer.addresses, "") != 0; });
  const std::string text = "# Written by holdfastd: the addresses of the other nodes.\n" + to_toml(peers);
  if (std::exchange(saved_peers_, text) == text) return;
  saver_.post([path = peers_path(runtime_.config()), text] {
    if (const Status written = write_config_file(text, path); !written)
      log(Priority::warning, fmt::format("Cannot save the addresses of the other nodes, ignoring: {}. Check "
                                         "the free space with: df -h /var/lib/holdfast",
                                         written.error().text()));
  });
}

void PeerNetwork::on_unknown_peer(const PeerConfig& peer) {
  runtime_.on_unknown_peer({peer.name, peer.id, peer.addresses, peer.port});
}

void PeerNetwork::on_datagram(NodeId from, Incarnation incarnation, int network, const std::string& payload,
                              Instant received_at) {
  runtime_.deliver(core::DatagramReceived{from, incarnation, network, payload, received_at});
}
void PeerNetwork::on_message(NodeId from, Incarnation incarnation, const std::string& payload) {
  if (JournalExchange::is_for(payload)) return journals_.received(from, payload);
  if (ConnectionExchange::is_for(payload)) return tickle_acks_.receive(from, payload);
  if (CaKey::is_for(payload)) return on_ca_key_(payload);
  runtime_.deliver(core::MessageReceived{from, incarnation, payload});
}
void PeerNetwork::on_peer_connected(NodeId peer, Incarnation incarnation, uint32_t version,
                                    const std::string& software) {
  journals_.connected(peer, runtime_.peers().name_of(peer));
  tickle_acks_.connected(peer, version);
  runtime_.deliver(core::PeerConnected{peer, incarnation, software});
}
void PeerNetwork::on_peer_disconnected(NodeId peer, const std::string& why) {
  journals_.disconnected(peer);
  tickle_acks_.disconnected(peer);
  runtime_.deliver(core::PeerDisconnected{peer, why});
}
void PeerNetwork::on_peer_refused(const std::string& who, const std::string& why) {
  log(Priority::warning,
      fmt::format("Cannot use the connection with {}: {}. If this repeats, run: holdfast cluster check", who,
                  why));
}
void PeerNetwork::on_network_state(int network, bool up) {
  runtime_.deliver(core::NetworkChanged{network, up});
}

void PeerNetwork::set_epoch(uint64_t epoch) {
  transport_.set_epoch(epoch);
  if (panic_notification_) panic_notification_->renew_all();
}
void PeerNetwork::send_datagram(NodeId to, const std::string& payload) {
  for (int network = 0; network < static_cast<int>(runtime_.config().networks.size()); ++network)
    transport_.send_datagram(to, network, payload);
  if (panic_notification_) panic_notification_->on_heartbeat(to, payload, runtime_.last_step());
}
void PeerNetwork::send_message(NodeId to, uint64_t epoch, const std::string& payload) {
  // Queueing fails only if the peer is gone or far behind. The acknowledgement timeout then removes that
  // peer.
  if (!transport_.send_message(to, epoch, payload))
    log(Priority::debug,
        fmt::format("Cannot queue a message for the node with id {}, dropping it", to.value));
}

}  // namespace holdfast
