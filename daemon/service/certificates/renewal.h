// The database updates that renew a certificate. A node writes a request into its own database key, a node
// with the CA key writes the certificate there, and the first node installs it. Each step is one conditional
// update, so the next poll resumes after any interruption. See docs/internals/protocols/transport.md.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/error.h"
#include "base/ids.h"
#include "base/time/time.h"
#include "model/database/authority_step.h"
#include "model/database/tree.h"

namespace holdfast {

// Submits a transaction (core::TransactionAsked). `done` is called once, possibly before the call returns.
using Propose =
    std::function<void(core::Transaction change, std::string cause, std::function<void(const Status&)> done)>;

// Returns false while the cluster may contain nodes of a release that does not support renewal.
bool renewal_is_known(const core::Tree& tree);
Duration certificate_lifetime(const core::Tree& tree);

struct RenewalRequest {
  NodeId node;
  std::string node_name, csr_pem;
  std::string fingerprint;                       // of the current certificate
  std::vector<std::string> former_fingerprints;  // newest first
};
std::vector<RenewalRequest> renewal_requests(const core::Tree& tree);

core::Transaction ask_for_renewal(NodeId node, const std::string& csr_pem);
// Makes `certificate_pem` the node's certificate. The previous certificate stays valid until the node is
// evicted, because open sessions may use it.
core::Transaction answer_renewal(const RenewalRequest& request, const std::string& certificate_pem);
// Removes the request and the issued certificate from the database.
core::Transaction finish_renewal(NodeId node);

// Returns the last step that all nodes have completed, or nullopt unless the CA is being replaced.
std::optional<core::AuthorityStep> ca_replacement_step(const core::Tree& tree);

// Returns the nodes that have the CA key.
NodeSet ca_key_nodes(const core::Tree& tree);
// Explains why a request is not signed, and what the administrator can do.
std::string why_not_renewed(const core::Tree& tree, NodeSet members);

}  // namespace holdfast
