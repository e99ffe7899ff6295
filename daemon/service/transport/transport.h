// Transport: how this node talks to the others. Heartbeats are sealed UDP datagrams on every network;
// everything else goes through one ordered, acknowledged, resending channel a peer, over one TLS 1.3 session
// that moves to another network when its own goes silent. Payloads are opaque here. See
// docs/internals/protocols/transport.md.
//
// Everything runs on the caller's io_context, which one thread runs; no call blocks, none throws. Events are
// delivered from that thread and may call back into the Transport, but must not destroy it.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/error.h"
#include "base/ids.h"
#include "base/time/lifetimes.h"
#include "base/time/time.h"
#include "pki/enroll.h"

namespace asio {
class io_context;
}

namespace holdfast {

class ApiStream;

// The index in TransportConfig::networks is the network's number on this node.
struct NetworkConfig {
  std::string name;
  std::string local_address;  // IPv4 or IPv6 literal
  uint16_t port = 0;          // UDP and TCP
  bool operator==(const NetworkConfig&) const = default;
};

struct PeerConfig {
  NodeId id;
  std::string name;
  std::vector<std::string> addresses;  // one per network; "" = not on it
  uint16_t port = 0;
};

struct TransportConfig {
  std::string cluster_id;
  NodeId self;
  std::string self_name;
  Incarnation incarnation;
  std::vector<NetworkConfig> networks;
  std::string authority_pem, certificate_pem, private_key_pem;
  uint32_t version_min = 0, version_max = 0;
  std::string software;  // shown to people at the other end

  // Below: each bounds what a dead network or peer may cost. Heartbeats at 100 ms and a regroup at 1 s set
  // the scale.
  Duration connect_timeout = Duration::seconds(1);    // TCP connection
  Duration handshake_timeout = Duration::seconds(3);  // from there to the end of the hello
  Duration tcp_user_timeout = Duration::seconds(1);   // a session that confirms nothing for so long is closed
  Duration stall_timeout = Duration::milliseconds(300);  // ... and for so long: try another network beside it
  Duration keepalive_interval = Duration::milliseconds(100);
  Duration quiet_interval = Duration::seconds(5);      // instead, while heartbeats prove the network
  Duration dial_spread = Duration::milliseconds(150);  // head start of one network before the next is tried
  Duration dial_backoff_min = Duration::milliseconds(100);
  Duration dial_backoff_max = redial_max;
  uint64_t send_queue_bytes = 64 << 20;  // a peer; a message is taken while less is queued
};

constexpr size_t datagram_payload_max = 8 << 10;
constexpr size_t message_payload_max = 64 << 20;

// A heartbeat that is kept: `bytes` go from `from` to `to` by UDP.
struct KeptDatagram {
  std::string from, to;  // IP addresses
  uint16_t from_port = 0, to_port = 0;
  std::string bytes;
};

class TransportEvents {
 public:
  virtual ~TransportEvents() = default;
  virtual void on_datagram(NodeId from, Incarnation, int network, const std::string& payload,
                           Instant received_at) = 0;
  virtual void on_message(NodeId from, Incarnation, const std::string& payload) = 0;
  virtual void on_peer_connected(NodeId, Incarnation, uint32_t version, const std::string& software) = 0;
  // No TLS session over any network. Heartbeats may go on, and messages stay queued for this life of the
  // peer.
  virtual void on_peer_disconnected(NodeId, const std::string& why) = 0;
  // Somebody was turned away, or turned us away. The same `who` and `why` is repeated at most every 10
  // seconds.
  virtual void on_peer_refused(const std::string& who, const std::string& why) = 0;
  // Somebody was turned away who is not in the list, though its certificate says that it belongs to the
  // cluster. It is known by the address from which it came; its port is taken to be this node's. Also called
  // when a listed node without a session calls from an unlisted address.
  virtual void on_unknown_peer(const PeerConfig& stranger) = 0;
  // Once for every network after start(), then at each change of its interface or address.
  virtual void on_network_state(int network, bool carrier_up) = 0;
};

// The handler calls `reply` once, on the same thread. It may first wait for a commit.
using EnrollDone = std::function<void(Result<pki::EnrollAnswer>)>;
using AsyncEnrollHandler = std::function<void(const pki::EnrollAsk&, EnrollDone reply)>;

// Somebody on another node who asks for the cluster API, with that node's certificate: root there. To drop
// the stream is to close it. It is closed when the node leaves the list of peers or its certificate is
// revoked.
using ApiHandler = std::function<void(std::shared_ptr<ApiStream> client, const std::string& node)>;

class Transport {
 public:
  Transport(asio::io_context& io, TransportConfig config, TransportEvents& events);
  ~Transport();
  Transport(const Transport&) = delete;
  Transport& operator=(const Transport&) = delete;

  // Opens the sockets. Errors: invalid_argument (addresses, certificates), io (a port is taken).
  // An address that this node does not have (yet) is no error: its network is reported down.
  Status start();
  void stop();

  // Replaces the list of nodes that may talk to this one. Sessions and keys of those that are gone end at
  // once.
  void set_peers(std::vector<PeerConfig> peers);
  // Like set_peers(), but first replaces the networks of a started transport. Heartbeats continue on each
  // address that stays. A network whose port cannot be opened carries nothing, and gives the error.
  Status set_networks(std::vector<NetworkConfig> networks, std::vector<PeerConfig> peers);
  // Certificates that no longer count, by fingerprint. Their sessions and keys end at once.
  void set_revoked(std::set<std::string> fingerprints);
  // Replaces this node's certificate for new sessions; running ones go on.
  Status set_certificate(std::string certificate_pem, std::string private_key_pem);
  // The same with the authorities that it believes. One of them has signed its own.
  Status set_authorities(std::string authority_pem);
  void set_enrollment_async(AsyncEnrollHandler handler);
  // Without it such callers are turned away.
  void set_api(ApiHandler handler);

  // Best effort: what cannot be sent now is counted and forgotten.
  void send_datagram(NodeId to, int network, std::string_view payload);
  // For whoever sends it when this process cannot any more. The peer refuses all other datagrams of the
  // session after it. Nothing: the peer has no address there, or no session yet.
  std::optional<KeptDatagram> seal_last_datagram(NodeId to, int network, std::string_view payload);
  // Names the key of datagrams to this peer; 0: none yet. What was sealed under another one may be refused.
  uint32_t datagram_key(NodeId to) const;

  // Queues a message for the current life of the peer. False: this life is not known yet (never connected),
  // the queue is full, the payload is too long, or the epoch is already an old one. epoch 0 = of no epoch.
  bool send_message(NodeId to, uint64_t epoch, std::string payload);

  // From now on messages of an older epoch (other than 0) are neither sent nor delivered.
  void set_epoch(uint64_t epoch);

  bool connected(NodeId peer) const;
  // Version agreed with the peer; 0 when not connected.
  uint32_t version(NodeId peer) const;
  std::map<std::string, uint64_t> counters() const;

 private:
  class Impl;
  std::shared_ptr<Impl> impl_;
};

}  // namespace holdfast
