#include "witness/client/connection.h"

#include "base/text/utf8.h"
#include "base/time/clock.h"
#include "base/witness_name.h"
#include "witness/protocol/stream.h"

namespace holdfast::witness {
namespace {

constexpr size_t error_bytes_max = 500;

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
  const auto bytes = stream_->send(request.SerializeAsString(), deadline).and_then([&] {
    return stream_->receive(message_bytes_max, deadline);
  });
  if (!bytes && on_failure_) on_failure_();
  if (!bytes) return fail(bytes.error());
  Reply reply;
  if (!reply.ParseFromString(*bytes)) return fail(ErrorCode::corrupt, "the reply cannot be decoded");
  if (reply.error() == 0) return reply;
  const auto shown = [](const std::string& text) { return in_one_line(text, error_bytes_max); };
  return fail(error_code_from(reply.error()), shown(reply.message()), 0, shown(reply.hint()));
}

Result<Connection> Connection::dial(const std::vector<Endpoint>& endpoints,
                                    const std::shared_ptr<FailedAddresses>& failed, const pki::KeyPair& own,
                                    Instant deadline, const Authenticate& authenticate) {
  if (endpoints.empty()) return fail(ErrorCode::unreachable, "the node has no known address");
  Dialer dialer(endpoints, *failed);
  HOLDFAST_TRY(auto connected, dialer.next(deadline));
  HOLDFAST_TRY(const auto tls, make_tls_context(own));
  while (true) {
    Connection connection;
    connection.stream_ = std::make_shared<Stream>(std::move(connected.socket));
    connection.on_failure_ = [failed, address = connected.address] { failed->add(address); };
    const Instant login_by =
        dialer.has_more() ? std::min(deadline, uptime_now() + slow_login_timeout) : deadline;
    const Status done = connection.stream_->start_tls(tls.get(), Stream::Role::client, login_by)
                            .and_then([&](const std::string& certificate) {
                              connection.fingerprint_ = pki::fingerprint(certificate);
                              return authenticate(connection, login_by);
                            });
    if (done) return connection;
    connection.on_failure_();
    auto other = dialer.next(deadline);
    if (!other) return fail(done.error());
    connected = std::move(*other);
  }
}

Result<Connection> Connection::open_outside(const std::string& device, const pki::KeyPair& own,
                                            const Request& first, Instant deadline) {
  HOLDFAST_TRY(const auto name, OutsideName::parse(device));
  return dial({name.endpoint}, std::make_shared<FailedAddresses>(), own, deadline,
              [&](Connection& connection, Instant login_by) -> Status {
                if (pin_of(connection.fingerprint_) != name.pin)
                  return fail(
                      ErrorCode::permission, "the machine at this address has another key", 0,
                      "If the witness was reinstalled, get its new name with: holdfast witness join TOKEN");
                RETURN_IF_ERROR(connection.call(first, login_by));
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
  return dial(
      endpoints, peers.failed_addresses(), credentials.own, deadline,
      [&](Connection& connection, Instant login_by) -> Status {
        HOLDFAST_TRY(const auto hello, connection.call(request_of(Request::HELLO), login_by));
        HOLDFAST_TRY(const auto host,
                     endorser_of(hello.endorsement(), connection.fingerprint_, credentials.authority_pem));
        // A replacement has the same name and a higher id, which this node may not know yet.
        if (host.node_name != peer.name || host.node < peer.node || peers.is_revoked(host.fingerprint))
          return fail(ErrorCode::permission,
                      fmt::format("the witness at this address belongs to node '{}' with id {}",
                                  host.node_name, host.node.value));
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
