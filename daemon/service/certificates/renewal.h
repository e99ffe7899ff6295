// Renewal: how a node gets its next certificate. It writes a request below its own key of the database, a
// node with the authority's key answers it there, and the node takes the answer. Each step is one guarded
// update, so whatever ends in between, the next look goes on from what the database says.
// docs/protocols/transport.md.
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

// Has the database changed (core::TransactionAsked). `done` is called once, later or at once.
using Propose =
    std::function<void(core::Transaction change, std::string cause, std::function<void(const Status&)> done)>;

// False: there may be nodes of an earlier release, which do nothing of the kind.
bool renewal_is_known(const core::Tree& tree);
Duration certificate_life(const core::Tree& tree);

struct RenewalRequest {
  NodeId node;
  std::string node_name, csr_pem;
  std::string fingerprint;                       // of the certificate that it has
  std::vector<std::string> former_fingerprints;  // newest first
};
std::vector<RenewalRequest> renewal_requests(const core::Tree& tree);

core::Transaction ask_for_renewal(NodeId node, const std::string& csr_pem);
// The node goes by `certificate_pem` from now on. The one that it had counts until it is evicted, as sessions
// may have begun with it.
core::Transaction answer_renewal(const RenewalRequest& request, const std::string& certificate_pem);
// Nothing is asked or answered any more.
core::Transaction end_renewal(NodeId node);

// While the authority is being replaced: the last step that all nodes have taken.
std::optional<core::AuthorityStep> authority_step(const core::Tree& tree);

// The nodes that have the authority's key.
NodeSet authority_nodes(const core::Tree& tree);
// Why nobody answers a request, and what a person can do.
std::string why_not_renewed(const core::Tree& tree, NodeSet members);

}  // namespace holdfast
