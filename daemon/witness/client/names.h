// The names and tokens of outside witnesses, and the addresses of witnesses on nodes.
#pragma once

#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <vector>

#include "config/node_config.h"
#include "witness/client/dialer.h"

namespace holdfast::witness {

// "witness://ADDRESS:PORT/PIN"
struct OutsideName {
  Endpoint endpoint;
  std::string pin;

  static Result<OutsideName> parse(const std::string& device);
  std::string text() const;
};
// Returns the first 128 bits of a certificate's fingerprint.
std::string pin_of(const std::string& fingerprint);

struct Token {
  std::string device, secret;

  static constexpr std::string_view prefix = "hfw1.";
  static Result<Token> parse(const std::string& text);
  std::string text() const;
};

// Returns the directory of the witness on this node.
std::string local_directory(const NodeConfig& config);

// The other nodes, as this node knows them now. Thread-safe.
class Peers {
 public:
  explicit Peers(std::vector<NodeConfig::Peer> peers);
  void set(std::vector<NodeConfig::Peer> peers, std::set<std::string> revoked);
  Result<NodeConfig::Peer> find(std::string_view name) const;
  bool is_revoked(const std::string& fingerprint) const;
  const std::shared_ptr<FailedAddresses>& failed_addresses() const { return failed_addresses_; }

 private:
  const std::shared_ptr<FailedAddresses> failed_addresses_ = std::make_shared<FailedAddresses>();
  mutable std::mutex mutex_;
  std::vector<NodeConfig::Peer> peers_;
  std::set<std::string> revoked_;
};

}  // namespace holdfast::witness
