#include "service/certificates/enrollment.h"

#include "base/disk_identity.h"
#include "base/error.h"
#include "model/properties/fields.h"
#include "model/state/nodes.h"
#include "pki/certificate_life.h"
#include "service/certificates/renewal.h"
#include "service/runtime/peer_directory.h"

namespace holdfast {
namespace {

// Comparison whose time does not tell how much of a guess was right.
bool same_secret(const std::string& a, const std::string& b) {
  if (a.size() != b.size() || a.empty()) return false;
  unsigned char difference = 0;
  for (size_t i = 0; i < a.size(); ++i) difference |= static_cast<unsigned char>(a[i] ^ b[i]);
  return difference == 0;
}

// `config` has the devices with which this incarnation started, so the database is newer.
NodeConfig::Quorum present_quorum(NodeConfig config, const core::Tree& tree) {
  auto& devices = config.quorum.witnesses = tree.get("cluster", core::cluster::Witnesses);
  const std::string first =
      devices.empty() ? tree.get("cluster", core::cluster::QuorumDevice) : devices.front();
  const auto is_configured = [&](const std::string& device) {
    return same_disk(device, config.quorum.device);
  };
  if (std::erase_if(devices, is_configured) != 0 || first.empty() || is_configured(first))
    return config.quorum;
  NodeConfig::Quorum quorum = quorum_on(config, first);
  std::erase(quorum.witnesses = devices, first);
  return quorum;
}

}  // namespace

Result<EnrollmentPlan> plan_enrollment(const pki::EnrollAsk& ask, const core::Tree& tree,
                                       const NodeConfig& own, const pki::KeyPair& authority,
                                       int64_t now_unix) {
  const std::string key = "nodes/" + std::to_string(ask.node.value);
  const std::string hash = tree.get(key, core::node::EnrollmentHash);
  // Until the node has run for the first time, the host that used the token can repeat the identical request.
  const std::string request_hash = pki::hash_secret(ask.secret + ask.csr_pem);
  const bool repeated = !tree.find_value(key, core::node::Joins) &&
                        same_secret(tree.get(key, core::node::EnrollmentRepeat), request_hash);
  // One answer for all wrong tokens: whoever guesses learns nothing.
  if (!tree.exists(key) || tree.get(key, core::node::Name) != ask.node_name ||
      !(repeated || same_secret(hash, pki::hash_secret(ask.secret))))
    return fail(
        ErrorCode::permission,
        "the join token is not valid: it is unknown, already used, or replaced by a newer token", 0,
        fmt::format(
            "Create a new token on a cluster node: run 'holdfast node evict {}', then 'holdfast node add'",
            ask.node_name));
  if (!repeated && static_cast<int64_t>(tree.get(key, core::node::EnrollmentExpires)) < now_unix * 1000)
    return fail(
        ErrorCode::permission, fmt::format("the join token for node '{}' has expired", ask.node_name), 0,
        fmt::format(
            "Create a new token on a cluster node: run 'holdfast node evict {}', then 'holdfast node add'",
            ask.node_name));

  if (ca_replacement_step(tree))
    return fail(ErrorCode::busy, "the CA of the cluster is being replaced", 0,
                fmt::format("Create a new token after the replacement: run 'holdfast node evict {}', then "
                            "'holdfast node add'",
                            ask.node_name));

  EnrollmentPlan plan;
  HOLDFAST_TRY(plan.answer.certificate_pem, pki::sign_csr(authority, ask.csr_pem, ask.node_name, ask.node,
                                                          own.cluster_id, certificate_lifetime(tree)));
  plan.answer.authority_pem = authority.certificate_pem;

  NodeConfig config = own;
  config.node_name = ask.node_name;
  config.node = ask.node;
  config.quorum = present_quorum(own, tree);
  config.peers.clear();
  for (auto& network : config.networks) {
    network.address = core::address_on(tree, ask.node, network.name);
    if (uint64_t port = tree.number(key, core::node::Port); port != 0)
      network.port = static_cast<uint16_t>(port);
  }
  for (auto& [id, peer] : known_nodes(own, tree))
    if (id != ask.node) config.peers.push_back(std::move(peer));
  if (!config.quorum.initiator_name.empty())
    config.quorum.initiator_name = default_initiator_name(own.cluster_name, ask.node_name);
  if (config.quorum.kind == "local")
    return fail(ErrorCode::unsupported, "the cluster uses a local quorum file, which supports only one node",
                0, "Create the cluster with a shared quorum LUN");
  plan.answer.config_text = to_toml(config);

  core::Edit edit;
  if (repeated)
    edit.require_equal(key, core::node::EnrollmentRepeat, request_hash).require_unset(key, core::node::Joins);
  else
    edit.require_equal(key, core::node::EnrollmentHash, hash);
  plan.transaction = edit.set(key, core::node::EnrollmentRepeat, request_hash)
                         .require_unset("cluster", core::cluster::NextAuthority)
                         .unset(key, core::node::EnrollmentHash)
                         .unset(key, core::node::EnrollmentExpires)
                         .set(key, core::node::Fingerprint, pki::fingerprint(plan.answer.certificate_pem))
                         .done();
  return plan;
}

}  // namespace holdfast
