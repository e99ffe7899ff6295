#include "service/transport/listener.h"

#include <netinet/in.h>
#include <sys/socket.h>

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "service/transport/peer_link.h"
#include "service/transport/session.h"

namespace holdfast::transport {
namespace {

// Places of connections that have not shown who they are: of the addresses of each node, of an address where
// no node is known, and of all such addresses together.
constexpr size_t of_one_node_max = 32, of_one_stranger_max = 8, strangers_max = 32;

}  // namespace

void allow_missing_address(int fd) {
  int on = 1;
  setsockopt(fd, IPPROTO_IP, IP_FREEBIND, &on, sizeof on);  // IPv6 sockets know it under this name too
}

Status Listener::open(const asio::ip::address& local, uint16_t port) {
  asio::ip::tcp::endpoint endpoint(local, port);
  asio::error_code error;
  acceptor_.open(endpoint.protocol(), error);
  if (!error) acceptor_.set_option(asio::socket_base::reuse_address(true), error);
  if (!error && local.is_v6()) acceptor_.set_option(asio::ip::v6_only(true), error);
  if (!error) {
    allow_missing_address(acceptor_.native_handle());
    acceptor_.bind(endpoint, error);
  }
  if (!error) acceptor_.listen(asio::socket_base::max_listen_connections, error);
  if (error)
    return fail(ErrorCode::io, fmt::format("Cannot listen on TCP port {} on {}", port, local.to_string()),
                error.value(),
                fmt::format("Check whether another program uses the port with: ss -tlpn sport = :{}", port));
  accept();
  return {};
}

void Listener::accept() {
  acceptor_.async_accept(
      [self = shared_from_this()](const asio::error_code& error, asio::ip::tcp::socket socket) {
        if (self->closed_) return;
        if (!error) {
          self->accepted(std::move(socket));
          if (!self->closed_) self->accept();
          return;
        }
        // Out of file descriptors, most likely: trying again at once would only burn the processor.
        self->context_.count("accept-failed");
        self->pause_.expires_after(std::chrono::milliseconds(100));
        self->pause_.async_wait([self](const asio::error_code&) {
          if (!self->closed_) self->accept();
        });
      });
}

void Listener::accepted(asio::ip::tcp::socket socket) {
  asio::error_code error;
  const auto remote = socket.remote_endpoint(error);
  const NodeId node = error ? NodeId() : node_at(remote.address());
  if (error || (node.is_none() && !has_room_for(remote.address().to_string()))) {
    context_.count("accept-too-many-strangers");
    return;
  }
  if (!node.is_none()) make_room_for(node);
  std::make_shared<Session>(context_, make_stream(context_, std::move(socket)), network_)->accept(node);
}

NodeId Listener::node_at(const asio::ip::address& address) const {
  const auto found = std::find_if(context_.peers.begin(), context_.peers.end(), [&](const auto& peer) {
    const auto& known = peer.second->config().addresses;
    return std::any_of(known.begin(), known.end(), [&](const std::string& text) {
      asio::error_code error;
      return asio::ip::make_address(text, error) == address && !error;
    });
  });
  return found == context_.peers.end() ? NodeId() : found->first;
}

// Any user of a node may connect from its address: a new connection takes the place of the oldest, of one
// that says nothing if there is one, so that the node itself and its root always get in.
void Listener::make_room_for(NodeId node) {
  std::vector<std::shared_ptr<Session>> waiting;
  for (const auto& session : context_.sessions)
    if (!session->stranger().empty() && session->seems() == node) waiting.push_back(session);
  if (waiting.size() < of_one_node_max) return;
  const auto goes = std::min_element(waiting.begin(), waiting.end(), [](const auto& a, const auto& b) {
    return std::pair(!a->is_silent(), a->since()) < std::pair(!b->is_silent(), b->since());
  });
  context_.count("accept-made-room");
  (*goes)->close("newer connections from the same node replaced this unauthenticated connection");
}

bool Listener::has_room_for(const std::string& stranger) const {
  size_t all = 0, own = 0;
  for (const auto& session : context_.sessions) {
    const std::string other = session->stranger();
    if (other.empty()) continue;
    ++all;
    own += other == stranger;
  }
  return own < of_one_stranger_max && all < strangers_max;
}

void Listener::close() {
  closed_ = true;
  asio::error_code ignored;
  acceptor_.close(ignored);
  pause_.cancel();
}

}  // namespace holdfast::transport
