// Connects the runtime to the other nodes.
#pragma once
#include <functional>
#include <memory>
#include <optional>
#include "base/threads/loop_queue.h"
#include "journal/journal_exchange.h"
#include "pki/pki.h"
#include "service/host/panic_notification.h"
#include "service/runtime/node_runtime.h"
#include "service/tickle/tickle_acks.h"
#include "service/transport/transport.h"
#include "witness/client/names.h"

namespace holdfast {

class PeerNetwork final : public NetworkPort, private TransportEvents {
 public:
  // `grant` is null without the kernel module. `on_ca_key` receives a sealed CA key from another node.
  // `publish` receives the events that do not come from the core.
  PeerNetwork(asio::io_context& io, NodeRuntime& runtime, const pki::Credentials& credentials,
              const std::shared_ptr<gates::Grant>& grant, witness::Peers& witness_peers,
              std::function<void(const std::string&)> on_ca_key, std::function<void(api::Event)> publish);
  ~PeerNetwork() override;
  Transport& transport() { return transport_; }
  TickleAcks& tickle_acks() { return tickle_acks_; }
  void select_journal_entries(const core::Tree& tree);

  void set_peers(const std::vector<NodeConfig::Peer>& peers, const std::set<std::string>& revoked,
                 bool from_database) override;
  void set_epoch(uint64_t epoch) override;
  void send_datagram(NodeId to, const std::string& payload) override;
  void send_message(NodeId to, uint64_t epoch, const std::string& payload) override;

 private:
  void save_peers(std::vector<NodeConfig::Peer> peers);

  void on_datagram(NodeId from, Incarnation incarnation, int network, const std::string& payload,
                   Instant received_at) override;
  void on_message(NodeId from, Incarnation incarnation, const std::string& payload) override;
  void on_peer_connected(NodeId peer, Incarnation incarnation, uint32_t version,
                         const std::string& software) override;
  void on_peer_disconnected(NodeId peer, const std::string& why) override;
  void on_peer_refused(const std::string& who, const std::string& why) override;
  void on_unknown_peer(const PeerConfig& peer) override;
  void on_network_state(int network, bool carrier_up) override;

  NodeRuntime& runtime_;
  witness::Peers& witness_peers_;
  const std::function<void(const std::string&)> on_ca_key_;
  LoopQueue loop_;
  JournalExchange journals_;
  TickleAcks tickle_acks_;
  Transport transport_;
  std::optional<PanicNotification> panic_notification_;
  std::string saved_peers_;
  WorkerThread saver_{"peer-file"};
};

}  // namespace holdfast
