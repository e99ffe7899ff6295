// A blocking connection to an authenticated witness.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "witness/client/names.h"
#include "witness/protocol/protocol.h"

namespace holdfast::witness {

class Stream;

// The time that a busy witness gets for a login over one network.
inline constexpr Duration slow_login_timeout = Duration::seconds(4);

// Not thread-safe.
class Connection {
 public:
  // Connects as the node of `config`, with its present certificate. The node's own witness first learns the
  // cluster.
  static Result<Connection> open(const NodeConfig& config, const Peers& peers, const std::string& device,
                                 Instant deadline);
  // Connects to the witness on this machine as its administrator.
  static Result<Connection> open_local(const std::string& directory, Instant deadline);
  // Makes an outside witness serve the cluster of `config`. Can be repeated.
  static Status join(const NodeConfig& config, const Token& token, Instant deadline);

  // After any error except `conflict`, the connection is unusable.
  Result<Reply> call(const Request& request, Instant deadline);
  const std::string& fingerprint() const { return fingerprint_; }
  // The fingerprint of the other node on which the witness runs, or an empty string.
  const std::string& endorser() const { return endorser_; }

 private:
  using Authenticate = std::function<Status(Connection&, Instant deadline)>;
  static Result<Connection> dial(const std::vector<Endpoint>& endpoints,
                                 const std::shared_ptr<FailedAddresses>& failed, const pki::KeyPair& own,
                                 Instant deadline, const Authenticate& authenticate);
  static Result<Connection> open_outside(const std::string& device, const pki::KeyPair& own,
                                         const Request& first, Instant deadline);

  std::shared_ptr<Stream> stream_;
  std::function<void()> on_failure_;  // makes the next session prefer another network; may be empty
  std::string fingerprint_, endorser_;
};

// Deletes the cluster of `config`, with its data, from the witness `config.quorum.device`.
Status remove_cluster(const NodeConfig& config, Duration timeout);

}  // namespace holdfast::witness
