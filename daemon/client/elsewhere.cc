#include "holdfast/elsewhere.h"

#include <algorithm>
#include <cstdlib>

#include "base/time/clock.h"
#include "pki/enroll.h"
#include "pki/tls_client.h"

namespace holdfast::client {
namespace {

// A node that hangs may use up so much, and no node less than this.
constexpr Duration node_limit_max = Duration::seconds(3), node_limit_min = Duration::milliseconds(250);
// For a service of this machine that is there but hangs, or is not in the cluster and can help a little.
constexpr Duration local_limit = Duration::seconds(2), better_than_local_limit = Duration::seconds(4);

Result<pki::Credentials> own_credentials(const NodeConfig& config) {
  auto own = pki::load_credentials(config.tls_dir);
  if (!own) return fail("Cannot connect to other nodes without the certificate of this node", own.error());
  return own;
}

bool in_cluster(const api::Status& status) {
  return status.phase() == "member" || status.phase() == "regroup";
}

std::string part_of(const api::Status& status) {
  return fmt::format("the node is not in the cluster ({})",
                     with_reason(status.phase(), status.phase_reason()));
}

Result<Client> connect_at(const std::string& address, const NodeConfig& config, const std::string& name,
                          const pki::Credentials& credentials, Instant deadline, const std::string& program,
                          api::Status* status) {
  HOLDFAST_TRY(pki::TlsClient connection,
               pki::TlsClient::connect(address, pki::api_alpn, &credentials.own, deadline));
  HOLDFAST_TRY(const auto there, connection.identity(credentials.authority_pem));
  if (there.cluster_id != config.cluster_id || there.node_name != name)
    return fail(ErrorCode::permission,
                fmt::format("node '{}' answers at {}, which is the address of node '{}'", there.node_name,
                            address, name),
                0, "Compare the addresses of both machines with: holdfast network list");
  Client client = Client::over(std::move(connection), name, program);
  // In TLS 1.3 only the first answer tells whether the certificate of this node was good enough.
  HOLDFAST_TRY(*status, client.brief_status(deadline - uptime_now()));
  return client;
}

Result<Client> connect_peer(const NodeConfig::Peer& peer, const NodeConfig& config,
                            const pki::Credentials& credentials, Instant end, const std::string& program,
                            api::Status* status) {
  Result<Client> result =
      fail(ErrorCode::not_found, fmt::format("node '{}' has no known address", peer.name));
  for (size_t i = 0; i < peer.addresses.size(); ++i) {
    // A network that swallows everything uses up its share only.
    const Instant now = uptime_now();
    const Instant deadline = now + (end - now) / static_cast<int64_t>(peer.addresses.size() - i);
    result = connect_at(host_port(peer.addresses[i], peer.port), config, peer.name, credentials, deadline,
                        program, status);
    if (result || result.error().code == ErrorCode::permission) return result;
  }
  return result;
}

// What no other node could change.
Error with_others(Error local, const Error& others) {
  if (others.code == ErrorCode::not_found) return local;
  local.message = fmt::format("{}. {}", local.text(), others.message);
  local.os_errno = 0;
  if (others.code == ErrorCode::permission) local.hint = "Run the command as root to use another node";
  return local;
}

}  // namespace

Result<Client> connect_node(const NodeConfig& config, const std::string& name, Duration timeout,
                            const std::string& program) {
  const Instant end = uptime_now() + timeout;
  std::string known = config.node_name;
  for (const auto& peer : known_peers(config)) {
    known += ", " + peer.name;
    if (peer.name != name) continue;
    HOLDFAST_TRY(const auto credentials, own_credentials(config));
    api::Status status;
    auto client = connect_peer(peer, config, credentials, end, program, &status);
    if (client) return client;
    return fail(fmt::format("Cannot query node '{}'", name), client.error());
  }
  return fail(ErrorCode::not_found, fmt::format("Cannot connect to node '{}': no such node is known", name),
              0, fmt::format("Use one of these nodes: {}", known));
}

Result<Client> connect_elsewhere(const NodeConfig& config, Duration timeout, const std::string& program) {
  const Instant end = uptime_now() + timeout;
  const auto peers = known_peers(config);
  if (peers.empty()) return fail(ErrorCode::not_found, "Cannot use another node: no other node is known");
  HOLDFAST_TRY(const auto credentials, own_credentials(config));
  std::string said;
  for (size_t i = 0; i < peers.size() && uptime_now() < end; ++i) {
    const Instant now = uptime_now();
    const Duration share = (end - now) / static_cast<int64_t>(peers.size() - i);
    api::Status status;
    auto client = connect_peer(peers[i], config, credentials,
                               now + std::clamp(share, node_limit_min, node_limit_max), program, &status);
    if (client && in_cluster(status)) return client;
    append_item(
        said, ", ",
        fmt::format("node '{}': {}", peers[i].name, client ? part_of(status) : client.error().text()));
  }
  return fail(ErrorCode::unreachable, fmt::format("No other node is available ({})", said), 0,
              "Start holdfastd on a node with: systemctl start holdfastd");
}

Result<Client> connect_anywhere(const Wish& wish, Duration timeout, const std::string& program,
                                std::string* why_elsewhere) {
  const Instant end = uptime_now() + timeout;
  const char *socket = getenv("HOLDFAST_SOCKET"), *path = getenv("HOLDFAST_CONFIG");
  const bool told = socket && *socket;
  const auto config = load_node_config(!wish.config_path.empty() ? wish.config_path
                                       : path && *path           ? path
                                                                 : default_config_path);
  const std::string own = told || !config ? default_socket() : config->socket_path();
  if (!wish.node.empty()) {
    if (!config) return fail(config.error());
    if (wish.node == config->node_name) return Client::connect(own, timeout, program);
    return connect_node(*config, wish.node, timeout, program);
  }
  if (told) return Client::connect(own, timeout, program);
  auto local = Client::connect(own, std::min(timeout, local_limit), program);
  if (!config) {
    if (!local && config.error().code == ErrorCode::permission)
      local.error().hint =
          trim(fmt::format("Run the command as root to use another node. {}", local.error().hint));
    return local;
  }
  Error trouble;
  if (local) {
    auto status = local->brief_status(std::min(timeout, local_limit));
    if (status && (in_cluster(*status) || !wish.member)) return local;
    trouble = status ? Error{ErrorCode::not_member, 0, part_of(*status), ""} : status.error();
    if (!status) local = fail(status.error());
  } else {
    trouble = local.error();
  }
  const Duration left = end - uptime_now();
  auto other = connect_elsewhere(*config, local ? std::min(left, better_than_local_limit) : left, program);
  if (other) {
    if (why_elsewhere) *why_elsewhere = trouble.message;
    return other;
  }
  // Not being a member, it still knows why.
  if (local) return local;
  return fail(with_others(trouble, other.error()));
}

}  // namespace holdfast::client
