#include "witness/client/connection.h"

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>

#include "base/text/utf8.h"
#include "base/time/clock.h"
#include "base/witness_name.h"
#include "witness/protocol/stream.h"

namespace holdfast::witness {
namespace {

// A connection gives up a silent network after this time, if the witness has another network. A slow witness
// is not affected, because its kernel still acknowledges.
constexpr unsigned silent_network_ms = 500;
constexpr size_t error_bytes_max = 500;

tl::unexpected<Error> connect_error(const Endpoint& to, int error) {
  return fail(ErrorCode::unreachable, fmt::format("Cannot connect to {}", host_port(to.address, to.port)),
              error, "Check the firewall, and run on that machine: systemctl status holdfast-witness");
}

Result<Descriptor> start_connect(const Endpoint& to, bool has_alternative) {
  const addrinfo hints{.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV, .ai_socktype = SOCK_STREAM};
  addrinfo* found = nullptr;
  if (getaddrinfo(to.address.c_str(), std::to_string(to.port).c_str(), &hints, &found) != 0)
    return connect_error(to, EINVAL);
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> owner(found, freeaddrinfo);
  Descriptor out(socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  if (out.get() < 0 ||
      (has_alternative && setsockopt(out.get(), IPPROTO_TCP, TCP_USER_TIMEOUT, &silent_network_ms,
                                     sizeof silent_network_ms) != 0) ||
      (connect(out.get(), found->ai_addr, found->ai_addrlen) != 0 && errno != EINPROGRESS))
    return connect_error(to, errno);
  return out;
}

// Returns the index of a socket whose connect has succeeded or failed. Skips closed sockets.
std::optional<size_t> next_finished(const std::vector<Descriptor>& sockets, Instant deadline) {
  std::vector<pollfd> entries;
  entries.reserve(sockets.size());
  for (const auto& socket : sockets) entries.push_back({socket.get(), POLLOUT, 0});
  if (std::ranges::all_of(entries, [](const pollfd& entry) { return entry.fd < 0; })) return std::nullopt;
  for (int64_t left_ms = 0; (left_ms = (deadline - uptime_now()).ms()) > 0;) {
    if (poll(entries.data(), entries.size(), static_cast<int>(left_ms)) < 0 && errno != EINTR) break;
    for (size_t i = 0; i < entries.size(); ++i)
      if (entries[i].revents != 0) return i;
  }
  return std::nullopt;
}

Request introduction(Request::Kind kind, const NodeConfig& config, const pki::Credentials& credentials) {
  Request request = request_of(kind);
  ClusterRecord& cluster = *request.mutable_cluster();
  cluster.set_id(config.cluster_id);
  cluster.set_name(config.cluster_name);
  cluster.mutable_trust()->set_authority_pem(credentials.authority_pem);
  return request;
}

}  // namespace

Result<Reply> Connection::call(const Request& request, Instant deadline) {
  RETURN_IF_ERROR(stream_->send(request.SerializeAsString(), deadline));
  HOLDFAST_TRY(const auto bytes, stream_->receive(message_bytes_max, deadline));
  Reply reply;
  if (!reply.ParseFromString(bytes)) return fail(ErrorCode::corrupt, "the reply cannot be decoded");
  if (reply.error() == 0) return reply;
  const auto shown = [](const std::string& text) { return in_one_line(text, error_bytes_max); };
  return fail(error_code_from(reply.error()), shown(reply.message()), 0, shown(reply.hint()));
}

// Connects to all endpoints at once, so that a dead network costs no time.
Result<Connection> Connection::dial(const std::vector<Endpoint>& endpoints, const pki::KeyPair& own,
                                    Instant deadline, const Authenticate& authenticate) {
  if (endpoints.empty()) return fail(ErrorCode::unreachable, "the node has no known address");
  Status result = connect_error(endpoints.front(), ETIMEDOUT);
  std::vector<Descriptor> sockets;
  for (const auto& endpoint : endpoints) {
    auto started = start_connect(endpoint, endpoints.size() > 1);
    if (!started) result = fail(started.error());
    sockets.push_back(started ? std::move(*started) : Descriptor());
  }
  while (const auto index = next_finished(sockets, deadline)) {
    Connection connection;
    connection.stream_ = std::make_shared<Stream>(std::move(sockets[*index]));
    int error = 0;
    socklen_t size = sizeof error;
    if (getsockopt(connection.stream_->descriptor(), SOL_SOCKET, SO_ERROR, &error, &size) != 0) error = errno;
    if (error != 0) {
      result = connect_error(endpoints[*index], error);
      continue;
    }
    HOLDFAST_TRY(const auto tls, make_tls_context(own));
    result = connection.stream_->start_tls(tls.get(), Stream::Role::client, deadline)
                 .and_then([&](const std::string& certificate) {
                   connection.fingerprint_ = pki::fingerprint(certificate);
                   return authenticate(connection);
                 });
    if (result) return connection;
  }
  return fail(result.error());
}

Result<Connection> Connection::open_outside(const std::string& device, const pki::KeyPair& own,
                                            const Request& first, Instant deadline) {
  HOLDFAST_TRY(const auto name, OutsideName::parse(device));
  return dial({name.endpoint}, own, deadline, [&](Connection& connection) -> Status {
    if (pin_of(connection.fingerprint_) != name.pin)
      return fail(ErrorCode::permission, "the machine at this address has another key", 0,
                  "If the witness was reinstalled, get its new name with: holdfast witness join TOKEN");
    RETURN_IF_ERROR(connection.call(first, deadline));
    return {};
  });
}

Result<Connection> Connection::open_local(const std::string& directory, Instant deadline) {
  auto socket = connect_in(directory, socket_name);
  if (!socket)
    return fail(ErrorCode::unreachable, socket.error().message, socket.error().os_errno,
                socket.error().os_errno == EACCES ? "Run the command as root"
                : directory == default_directory
                    ? "Start the witness with: systemctl start holdfast-witness"
                    : fmt::format("Start the witness with: {}/holdfast-witness --dir {}", HOLDFAST_HELPER_DIR,
                                  directory));
  Connection connection;
  connection.stream_ = std::make_shared<Stream>(std::move(*socket));
  HOLDFAST_TRY(const auto hello, connection.call(request_of(Request::HELLO), deadline));
  connection.fingerprint_ = hello.fingerprint();
  return connection;
}

Result<Connection> Connection::open(const NodeConfig& config, const Peers& peers, const std::string& device,
                                    Instant deadline) {
  HOLDFAST_TRY(const auto credentials, pki::load_credentials(config.tls_dir));
  const std::string_view node = node_of_witness(device);
  if (node.empty()) return open_outside(device, credentials.own, request_of(Request::HELLO), deadline);
  if (same_letters(node, config.node_name)) {
    HOLDFAST_TRY(auto connection, open_local(local_directory(config), deadline));
    Request request = introduction(Request::HOST, config, credentials);
    HOLDFAST_TRY(*request.mutable_cluster()->mutable_endorsement(),
                 endorse(credentials.own, connection.fingerprint_));
    RETURN_IF_ERROR(connection.call(request, deadline));
    return connection;
  }
  HOLDFAST_TRY(const auto peer, peers.find(node));
  std::vector<Endpoint> endpoints;
  for (const auto& address : peer.addresses)
    if (!address.empty()) endpoints.push_back({address, witness_port});
  return dial(endpoints, credentials.own, deadline, [&](Connection& connection) -> Status {
    HOLDFAST_TRY(const auto hello, connection.call(request_of(Request::HELLO), deadline));
    HOLDFAST_TRY(const auto host,
                 endorser_of(hello.endorsement(), connection.fingerprint_, credentials.authority_pem));
    // A replacement has the same name and a higher id, which this node may not know yet.
    if (host.node_name != peer.name || host.node < peer.node || peers.is_revoked(host.fingerprint))
      return fail(ErrorCode::permission,
                  fmt::format("the witness at this address belongs to node '{}' with id {}", host.node_name,
                              host.node.value));
    connection.endorser_ = host.fingerprint;
    return {};
  });
}

Status Connection::join(const NodeConfig& config, const Token& token, Instant deadline) {
  HOLDFAST_TRY(const auto credentials, pki::load_credentials(config.tls_dir));
  Request request = introduction(Request::JOIN, config, credentials);
  request.set_secret(token.secret);
  RETURN_IF_ERROR(open_outside(token.device, credentials.own, request, deadline));
  return {};
}

Status remove_cluster(const NodeConfig& config, Duration timeout) {
  const Instant deadline = uptime_now() + timeout;
  HOLDFAST_TRY(auto connection,
               Connection::open(config, Peers(known_peers(config)), config.quorum.device, deadline));
  RETURN_IF_ERROR(connection.call(request_of(Request::REMOVE), deadline));
  return {};
}

}  // namespace holdfast::witness
