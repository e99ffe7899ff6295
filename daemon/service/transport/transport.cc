#include "service/transport/transport.h"

#include <time.h>

#include <algorithm>
#include <asio/io_context.hpp>
#include <asio/steady_timer.hpp>
#include <utility>

#include "service/transport/api_server.h"
#include "service/transport/heartbeat_socket.h"
#include "service/transport/link_watch.h"
#include "service/transport/listener.h"
#include "service/transport/peer_link.h"
#include "service/transport/wire/api_stream.h"

namespace holdfast {

using namespace transport;

namespace {

// A third of the smallest interval that something waits for (keepalive, dial back-off), so that rounding
// costs little.
constexpr Duration tick_interval = Duration::milliseconds(30);
// While every session is quiet, heartbeats bring the ticks. The timer exceeds two default intervals, because
// Asio still wakes up for a cancelled timer that was the earliest.
constexpr Duration tick_quiet = Duration::milliseconds(250);
constexpr Duration tick_by_heartbeat = Duration::milliseconds(50);  // the shortest pause for that
constexpr Duration tick_late = Duration::milliseconds(100);

// The sockets of one local address. Their number changes when an earlier network is removed.
struct Endpoint {
  int number = 0;
  asio::ip::address address;
  std::shared_ptr<HeartbeatSocket> socket;
  std::shared_ptr<Listener> listener;

  void close() const {
    socket->close();
    listener->close();
  }
};

bool same_endpoint(const NetworkConfig& a, const NetworkConfig& b) {
  return a.local_address == b.local_address && a.port == b.port;
}

}  // namespace

class Transport::Impl : public std::enable_shared_from_this<Transport::Impl> {
 public:
  Impl(asio::io_context& io, TransportConfig config, TransportEvents& events)
      : context_(std::make_shared<Context>(io, std::move(config), events)),
        cluster_tag_(cluster_tag(context_->config.cluster_id)),
        tick_(io) {}

  Status start();
  void stop();
  Status open_network(size_t number);
  void watch_links();
  Status set_networks(std::vector<NetworkConfig> networks, std::vector<PeerConfig> peers);
  void schedule_tick();
  void tick(Instant at);
  void receive(int network, const uint8_t* bytes, size_t size);
  const char* open_datagram(const uint8_t* bytes, size_t size, std::shared_ptr<PeerLink>& link,
                            SessionKeysPtr& keys, std::string& payload);
  void send_datagram(NodeId to, int network, std::string_view payload);
  std::optional<KeptDatagram> seal_last_datagram(NodeId to, int network, std::string_view payload);
  void set_peers(std::vector<PeerConfig> peers);
  std::shared_ptr<PeerLink> find(NodeId id) const {
    auto it = context_->peers.find(id);
    return it == context_->peers.end() ? nullptr : it->second;
  }
  template <typename F>
  void for_each_peer(F f) {
    auto peers = context_->peers;  // event handlers may change the list meanwhile
    for (auto& [id, link] : peers) f(*link);
  }

  std::shared_ptr<Context> context_;

 private:
  DatagramHeader header_to(NodeId to, int network) const;

  const uint16_t cluster_tag_;
  asio::steady_timer tick_;
  Instant tick_due_;
  Duration tick_pause_;  // between the last tick and that one
  bool running_ = false;
  std::vector<std::unique_ptr<Endpoint>> endpoints_;  // by network number
  std::shared_ptr<LinkWatch> watch_;
};

Status Transport::Impl::start() {
  const TransportConfig& config = context_->config;
  if (running_ || context_->stopped)
    return fail(ErrorCode::invalid_argument,
                "Cannot open the cluster networks twice: this is a bug in holdfastd", 0,
                "Restart holdfastd, and attach the output of this command to a bug report: holdfast report");
  if (config.self.value < 1 || config.self.value > nodes_max || config.incarnation.is_none())
    return fail(ErrorCode::invalid_argument,
                "Cannot open the cluster networks: the node has no valid id or incarnation number", 0,
                "Check the [node] section of /etc/holdfast/holdfast.toml");
  if (config.networks.empty() || config.networks.size() > networks_max)
    return fail(ErrorCode::invalid_argument,
                fmt::format("Cannot open the cluster networks: the node has {} networks, but needs 1 to 8",
                            config.networks.size()),
                0, "Correct the [[network]] sections of /etc/holdfast/holdfast.toml");
  const auto parsed = pki::read_identity(config.certificate_pem);
  if (!parsed) return fail("Cannot use the certificate of this node", parsed.error());
  const pki::NodeIdentity& identity = *parsed;
  if (identity.cluster_id != config.cluster_id || identity.node != config.self ||
      identity.node_name != config.self_name)
    return fail(ErrorCode::invalid_argument,
                fmt::format("this node's certificate is for node '{}' (id {}) of cluster {}, which does not "
                            "match holdfast.toml",
                            identity.node_name, identity.node.value, identity.cluster_id),
                0, "Restore the certificate or holdfast.toml of this node from a backup");
  HOLDFAST_TRY(context_->tls,
               make_tls_context(config.authority_pem, config.certificate_pem, config.private_key_pem));
  endpoints_.resize(config.networks.size());
  for (size_t i = 0; i < config.networks.size(); ++i) {
    Status opened = open_network(i);
    if (!opened) {
      stop();
      return opened;
    }
  }
  running_ = true;
  watch_links();
  schedule_tick();
  return {};
}

void Transport::Impl::watch_links() {
  if (watch_) watch_->close();
  std::vector<asio::ip::address> addresses;
  for (const auto& endpoint : endpoints_) addresses.push_back(endpoint->address);
  watch_ = std::make_shared<LinkWatch>(context_->io, std::move(addresses),
                                       [context = context_](int network, bool up) {
                                         if (!context->stopped) context->events.on_network_state(network, up);
                                       });
  watch_->start();
}

// Creates the endpoint even if it cannot be opened.
Status Transport::Impl::open_network(size_t number) {
  const NetworkConfig& network = context_->config.networks[number];
  Endpoint& endpoint = *(endpoints_[number] = std::make_unique<Endpoint>());
  endpoint.number = static_cast<int>(number);
  endpoint.socket = std::make_shared<HeartbeatSocket>(
      *context_,
      [this, &endpoint](const uint8_t* bytes, size_t size) { receive(endpoint.number, bytes, size); });
  endpoint.listener = std::make_shared<Listener>(*context_, endpoint.number);
  asio::error_code error;
  endpoint.address = asio::ip::make_address(network.local_address, error);
  if (error)
    return fail(ErrorCode::invalid_argument,
                fmt::format("the address '{}' of network '{}' is not an IP address", network.local_address,
                            network.name));
  Status opened = endpoint.socket->open(endpoint.address, network.port);
  if (opened) opened = endpoint.listener->open(endpoint.address, network.port);
  if (!opened) endpoint.close();
  return opened;
}

Status Transport::Impl::set_networks(std::vector<NetworkConfig> networks, std::vector<PeerConfig> peers) {
  if (!running_ || networks == context_->config.networks) {
    set_peers(std::move(peers));
    return {};
  }
  const auto before = std::exchange(context_->config.networks, networks);
  auto old_endpoints = std::exchange(endpoints_, decltype(endpoints_)(networks.size()));
  for (size_t old = 0; old < before.size(); ++old) {
    const auto kept =
        std::ranges::find_if(networks, [&](const auto& n) { return same_endpoint(n, before[old]); });
    if (kept == networks.end()) {
      old_endpoints[old]->close();
      continue;
    }
    const auto number = static_cast<int>(kept - networks.begin());
    old_endpoints[old]->number = number;
    old_endpoints[old]->listener->set_network(number);
    endpoints_[static_cast<size_t>(number)] = std::move(old_endpoints[old]);
  }
  Status result;
  for (size_t i = 0; i < endpoints_.size(); ++i)
    if (Status opened = endpoints_[i] ? Status() : open_network(i); !opened) result = std::move(opened);
  watch_links();
  // Closing a session dials again, so the peers need their new addresses first.
  const auto sessions = context_->sessions;
  set_peers(std::move(peers));
  for (const auto& session : sessions) {
    const auto number = static_cast<size_t>(session->network());
    if (number >= std::min(networks.size(), before.size()) ||
        !same_endpoint(networks[number], before[number]))
      session->close("the networks of this node have changed");
  }
  return result;
}

void Transport::Impl::stop() {
  if (std::exchange(context_->stopped, true)) return;
  running_ = false;
  tick_.cancel();
  if (watch_) watch_->close();
  for (const auto& endpoint : endpoints_)
    if (endpoint) endpoint->close();
  for_each_peer([](PeerLink& link) { link.stop(); });
  auto sessions = context_->sessions;
  for (auto& session : sessions) session->close("this node is stopping");
  context_->peers.clear();
  end_unwelcome_api_clients(*context_);
}

void Transport::Impl::schedule_tick() {
  const Instant at = now();
  bool quiet = !context_->peers.empty();
  for (const auto& [id, link] : context_->peers) quiet = quiet && link->quiet(at);
  tick_pause_ = quiet ? tick_quiet : tick_interval;
  tick_.expires_after(std::chrono::nanoseconds(tick_pause_.ns));
  tick_due_ = at + tick_pause_;
  tick_.async_wait([weak = weak_from_this()](const asio::error_code& error) {
    auto self = weak.lock();
    if (self && self->running_ && !error) self->tick(now());
  });
}

void Transport::Impl::tick(Instant at) {
  bool late = at - tick_due_ > tick_late;
  if (late) context_->count("tick-late");
  for_each_peer([&](PeerLink& link) { link.tick(at, late); });
  if (running_) schedule_tick();
}

void Transport::Impl::receive(int network, const uint8_t* bytes, size_t size) {
  std::shared_ptr<PeerLink> link;
  SessionKeysPtr keys;
  std::string payload;
  if (const char* refused = open_datagram(bytes, size, link, keys, payload)) return context_->count(refused);
  Instant at = now();
  link->heard(network, at, keys->window.reveals(keys->last_counter));
  keys->window.mark(keys->last_counter);
  link->keys().heard_with(keys);
  context_->count("datagram-received");
  context_->events.on_datagram(link->config().id, keys->peer_incarnation, network, payload, at);
  // A tick comes along with what wakes this thread anyway: most of an idle node's cost are wakeups.
  if (running_ && at - (tick_due_ - tick_pause_) > std::min(tick_pause_ / 2, tick_by_heartbeat)) tick(at);
}

// Null: it is genuine. Otherwise the counter of the reason.
const char* Transport::Impl::open_datagram(const uint8_t* bytes, size_t size, std::shared_ptr<PeerLink>& link,
                                           SessionKeysPtr& keys, std::string& payload) {
  DatagramHeader header;
  switch (decode_datagram_header(bytes, size, header)) {
    case DatagramCheck::malformed:
      return "datagram-malformed";
    case DatagramCheck::version:
      return "datagram-version";
    case DatagramCheck::ok:
      break;
  }
  if (size > datagram_header_size + datagram_payload_max + datagram_tag_size) return "datagram-malformed";
  if (header.cluster_tag != cluster_tag_) return "datagram-wrong-cluster";
  if (header.to != context_->config.self) return "datagram-wrong-destination";
  link = find(header.from);
  if (!link) return "datagram-unknown-node";
  keys = link->keys().find(header.key_id);
  if (!keys || !keys->used) return "datagram-unknown-key";
  if (!keys->window.is_new(header.counter)) return "datagram-replayed";
  if (!keys->receive.open(bytes, size, header.counter, payload)) return "datagram-bad-tag";
  keys->last_counter = header.counter;
  return nullptr;
}

DatagramHeader Transport::Impl::header_to(NodeId to, int network) const {
  DatagramHeader header;
  header.network = static_cast<uint8_t>(network);
  header.cluster_tag = cluster_tag_;
  header.from = context_->config.self;
  header.to = to;
  return header;
}

void Transport::Impl::send_datagram(NodeId to, int network, std::string_view payload) {
  auto link = find(to);
  if (!running_ || !link || network < 0 || network >= static_cast<int>(endpoints_.size()) ||
      !link->address(network))
    return context_->count("datagram-not-sent-no-address");
  const SessionKeysPtr& keys = link->keys().sending();
  if (!keys) return context_->count("datagram-not-sent-no-key");
  if (payload.size() > datagram_payload_max) return context_->count("datagram-not-sent-too-long");
  std::string datagram;
  keys->send.seal(header_to(to, network), payload, datagram);
  endpoints_[static_cast<size_t>(network)]->socket->send(*link->address(network), link->config().port,
                                                         datagram);
}

std::optional<KeptDatagram> Transport::Impl::seal_last_datagram(NodeId to, int network,
                                                                std::string_view payload) {
  auto link = find(to);
  if (!running_ || !link || !link->address(network) || !link->keys().sending()) return std::nullopt;
  const NetworkConfig& local = context_->config.networks[static_cast<size_t>(network)];
  KeptDatagram out{
      local.local_address, link->address(network)->to_string(), local.port, link->config().port, {}};
  link->keys().sending()->send.seal_last(header_to(to, network), payload, out.bytes);
  return out;
}

void Transport::Impl::set_peers(std::vector<PeerConfig> peers) {
  if (context_->stopped) return;
  std::map<NodeId, PeerConfig> wanted;
  for (auto& peer : peers)
    if (peer.id != context_->config.self) wanted[peer.id] = std::move(peer);
  auto before = context_->peers;
  for (auto& [id, link] : before) {
    auto it = wanted.find(id);
    if (it != wanted.end() && it->second.name == link->config().name) continue;
    context_->peers.erase(id);
    link->end({"unknown-node", fmt::format("node '{}' was removed from the configuration of node '{}'",
                                           link->config().name, context_->config.self_name)});
  }
  for (auto& [id, config] : wanted) {
    if (auto link = find(id)) {
      link->configure(std::move(config));
    } else if (!context_->stopped) {
      context_->peers[id] = std::make_shared<PeerLink>(*context_, std::move(config));
    }
  }
  end_unwelcome_api_clients(*context_);
  if (running_) for_each_peer([](PeerLink& link) { link.dial_if_needed(now()); });
}

Transport::Transport(asio::io_context& io, TransportConfig config, TransportEvents& events)
    : impl_(std::make_shared<Impl>(io, std::move(config), events)) {}
Transport::~Transport() {
  impl_->stop();
}

Status Transport::start() {
  return impl_->start();
}
void Transport::stop() {
  impl_->stop();
}
void Transport::set_peers(std::vector<PeerConfig> peers) {
  impl_->set_peers(std::move(peers));
}

Status Transport::set_networks(std::vector<NetworkConfig> networks, std::vector<PeerConfig> peers) {
  return impl_->set_networks(std::move(networks), std::move(peers));
}

void Transport::set_revoked(std::set<std::string> fingerprints) {
  impl_->context_->revoked = fingerprints;
  impl_->for_each_peer([&](PeerLink& link) { link.revoke_if(fingerprints); });
  end_unwelcome_api_clients(*impl_->context_);
}

Status Transport::set_certificate(std::string certificate_pem, std::string private_key_pem) {
  HOLDFAST_TRY(TlsContext tls,
               make_tls_context(impl_->context_->config.authority_pem, certificate_pem, private_key_pem));
  impl_->context_->tls = std::move(tls);
  impl_->context_->config.certificate_pem = std::move(certificate_pem);
  impl_->context_->config.private_key_pem = std::move(private_key_pem);
  return {};
}

Status Transport::set_authorities(std::string authority_pem) {
  auto& context = *impl_->context_;
  HOLDFAST_TRY(context.tls, make_tls_context(authority_pem, context.config.certificate_pem,
                                             context.config.private_key_pem));
  context.config.authority_pem = std::move(authority_pem);
  return {};
}

void Transport::set_enrollment_async(AsyncEnrollHandler handler) {
  impl_->context_->enrollment = std::move(handler);
}
void Transport::set_api(ApiHandler handler) {
  impl_->context_->api = std::move(handler);
}

void Transport::send_datagram(NodeId to, int network, std::string_view payload) {
  impl_->send_datagram(to, network, payload);
}

std::optional<KeptDatagram> Transport::seal_last_datagram(NodeId to, int network, std::string_view payload) {
  return impl_->seal_last_datagram(to, network, payload);
}

uint32_t Transport::datagram_key(NodeId to) const {
  auto link = impl_->find(to);
  return link && link->keys().sending() ? link->keys().sending()->send.id() : 0;
}

bool Transport::send_message(NodeId to, uint64_t epoch, std::string payload) {
  auto link = impl_->find(to);
  return link && link->send_message(epoch, std::move(payload));
}

void Transport::set_epoch(uint64_t epoch) {
  if (epoch <= impl_->context_->epoch) return;
  impl_->context_->epoch = epoch;
  impl_->for_each_peer([&](PeerLink& link) { link.set_epoch(epoch); });
}

bool Transport::connected(NodeId peer) const {
  auto link = impl_->find(peer);
  return link && link->active();
}

uint32_t Transport::version(NodeId peer) const {
  auto link = impl_->find(peer);
  return link && link->active() ? link->active()->version : 0;
}

std::map<std::string, uint64_t> Transport::counters() const {
  std::map<std::string, uint64_t> out(impl_->context_->counters.begin(), impl_->context_->counters.end());
  for (const auto& [id, link] : impl_->context_->peers) link->add_counters(&out);
  return out;
}

}  // namespace holdfast
