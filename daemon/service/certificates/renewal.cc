#include "service/certificates/renewal.h"

#include <algorithm>

#include "model/properties/fields.h"
#include "model/state/nodes.h"
#include "pki/pki.h"

namespace holdfast {
namespace {

constexpr uint64_t level_of_renewal = 3;
// After an eviction, older certificates are refused by their node id, which is never reused.
constexpr size_t former_max = 4;

}  // namespace

bool renewal_is_known(const core::Tree& tree) {
  return tree.get("cluster", core::cluster::FunctionalLevel) >= level_of_renewal;
}

Duration certificate_lifetime(const core::Tree& tree) {
  return Duration::seconds(60 * static_cast<int64_t>(tree.get("cluster", core::cluster::CertificateLife)));
}

std::vector<RenewalRequest> renewal_requests(const core::Tree& tree) {
  std::vector<RenewalRequest> out;
  for (const auto& node : core::all_nodes(tree))
    if (std::string csr = tree.get(node.key, core::node::CertificateRequest); !csr.empty())
      out.push_back({node.id, node.name, std::move(csr), tree.get(node.key, core::node::Fingerprint),
                     tree.get(node.key, core::node::FormerFingerprints)});
  return out;
}

core::Transaction ask_for_renewal(NodeId node, const std::string& csr_pem) {
  const std::string key = core::node_path(node);
  return core::Edit()
      .require_key(key)
      .set(key, core::node::CertificateRequest, csr_pem)
      .unset(key, core::node::Certificate)
      .done();
}

core::Transaction answer_renewal(const RenewalRequest& request, const std::string& certificate_pem) {
  const std::string key = core::node_path(request.node);
  std::vector<std::string> former = request.former_fingerprints;
  former.insert(former.begin(), request.fingerprint);
  former.resize(std::min(former.size(), former_max));
  return core::Edit()
      .require_equal(key, core::node::CertificateRequest, request.csr_pem)
      .require_equal(key, core::node::Fingerprint, request.fingerprint)
      .unset(key, core::node::CertificateRequest)
      .set(key, core::node::Certificate, certificate_pem)
      .set(key, core::node::Fingerprint, pki::fingerprint(certificate_pem))
      .set(key, core::node::FormerFingerprints, former)
      .done();
}

core::Transaction finish_renewal(NodeId node) {
  const std::string key = core::node_path(node);
  return core::Edit()
      .require_key(key)
      .unset(key, core::node::CertificateRequest)
      .unset(key, core::node::Certificate)
      .done();
}

std::optional<core::AuthorityStep> ca_replacement_step(const core::Tree& tree) {
  if (tree.get("cluster", core::cluster::NextAuthority).empty()) return std::nullopt;
  auto least = static_cast<uint64_t>(core::AuthorityStep::believes_new);
  for (const auto& node : core::all_nodes(tree))
    if (!tree.get(node.key, core::node::Fingerprint).empty())  // skips nodes that have not joined yet
      least = std::min(least, tree.get(node.key, core::node::AuthorityStep));
  return static_cast<core::AuthorityStep>(least);
}

NodeSet ca_key_nodes(const core::Tree& tree) {
  NodeSet out;
  for (const auto& node : core::all_nodes(tree))
    if (tree.get(node.key, core::node::HasAuthorityKey)) out.add(node.id);
  return out;
}

std::string why_not_renewed(const core::Tree& tree, NodeSet members) {
  if (!renewal_is_known(tree))
    return "the cluster's functional level is too low for automatic renewal. Upgrade Holdfast on all nodes, "
           "then run: holdfast cluster upgrade";
  if (ca_replacement_step(tree) == core::AuthorityStep::none)
    return "the CA is being replaced, and a node does not trust the new CA yet. Show the progress with: "
           "holdfast cluster authority";
  const NodeSet having = ca_key_nodes(tree);
  if (having.empty())
    return "no node has the CA key. Restore authority.key from a backup to /etc/holdfast/tls on any node, or "
           "create a new CA with: holdfast cluster authority --replace";
  const std::string name = core::node_name(tree, (having & members).lowest());
  if ((having & members).empty())
    return fmt::format("all nodes that have the CA key are down. Start node '{}'",
                       core::node_name(tree, having.lowest()));
  return fmt::format(
      "node '{}' has the CA key but has not signed the request. Read the journal on that node with: "
      "journalctl -u holdfastd",
      name);
}

}  // namespace holdfast
