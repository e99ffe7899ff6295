#include "witness/client/names.h"

#include "base/text/pasted.h"
#include "base/threads/priority.h"
#include "base/witness_name.h"
#include "witness/protocol/protocol.h"

namespace holdfast::witness {
namespace {

constexpr size_t pin_digits = 32;
constexpr std::string_view node_token_prefix = "hf1.";

}  // namespace

std::string pin_of(const std::string& fingerprint) {
  return fingerprint.substr(0, pin_digits);
}

std::string OutsideName::text() const {
  return fmt::format("{}{}/{}", outside_witness_prefix, host_port(endpoint.address, endpoint.port), pin);
}

Result<OutsideName> OutsideName::parse(const std::string& device) {
  const size_t start = outside_witness_prefix.size(), colon = device.rfind(':'), slash = device.rfind('/');
  if (device.starts_with(outside_witness_prefix) && start < colon && colon < slash) {
    OutsideName name{{device.substr(start, colon - start),
                      to_number<uint16_t>(device.substr(colon + 1, slash - colon - 1)).value_or(0)},
                     device.substr(slash + 1)};
    std::erase_if(name.endpoint.address, [](char c) { return c == '[' || c == ']'; });
    if (name.text() == device && check_ip_address(name.endpoint.address) && name.endpoint.port != 0 &&
        name.pin.size() == pin_digits && is_alphanumeric(name.pin, ""))
      return name;
  }
  return fail(ErrorCode::invalid_argument,
              fmt::format("'{}' does not have the form witness://ADDRESS:PORT/PIN", device), 0,
              "Use the name that 'holdfast witness join' has printed");
}

// The encoding is that of a node's join token, with another prefix.
std::string Token::text() const {
  return pki::encode_token({.addresses = {device}, .secret = secret})
      .replace(0, node_token_prefix.size(), prefix);
}

Result<Token> Token::parse(const std::string& text) {
  const std::string word = trim_pasted(text);
  if (!word.starts_with(prefix))
    return fail(ErrorCode::invalid_argument, fmt::format("the token does not start with '{}'", prefix), 0,
                "Create a token on the witness with: holdfast witness token --address ADDRESS");
  HOLDFAST_TRY(const auto token,
               pki::decode_token(std::string(node_token_prefix) + word.substr(prefix.size())));
  HOLDFAST_TRY(const auto name, OutsideName::parse(join(token.addresses)));
  return Token{name.text(), token.secret};
}

// The units serve only the node in /etc/holdfast.
std::string local_directory(const NodeConfig& config) {
  if (config.tls_dir.starts_with(std::string(default_config_dir) + "/")) return default_directory;
  return config.state_dir.substr(0, config.state_dir.find_last_not_of('/') + 1) + "-witness";
}

Peers::Peers(std::vector<NodeConfig::Peer> peers) : peers_(std::move(peers)) {
  inherit_priority(mutex_);
}

void Peers::set(std::vector<NodeConfig::Peer> peers, std::set<std::string> revoked) {
  const std::lock_guard lock(mutex_);
  peers_.swap(peers);
  revoked_.swap(revoked);
}

Result<NodeConfig::Peer> Peers::find(std::string_view name) const {
  const std::lock_guard lock(mutex_);
  for (const auto& peer : peers_)
    if (same_letters(peer.name, name)) return peer;
  return fail(ErrorCode::not_found, fmt::format("this node knows no node '{}'", name), 0,
              "Show the nodes with: holdfast node list");
}

bool Peers::is_revoked(const std::string& fingerprint) const {
  const std::lock_guard lock(mutex_);
  return revoked_.contains(fingerprint);
}

}  // namespace holdfast::witness
