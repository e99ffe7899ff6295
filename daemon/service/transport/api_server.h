// The cluster API for the other nodes: somebody there, who could read that node's key, asks this one. The
// transport finds out who it is; the connection then belongs to whoever serves the API, until the node no
// longer belongs to the cluster.
#pragma once

#include <memory>
#include <string>

#include "service/transport/session.h"

namespace holdfast::transport {

// Welcome: the node is known, its certificate counts, and there is room for one more.
Verdict judge_api_client(Context& context, const pki::NodeIdentity& identity);
void serve_api(Context& context, std::shared_ptr<TlsStream> stream, const pki::NodeIdentity& identity);
// What somebody reads who is turned away: an api::Response in its frame.
std::string api_refusal(const Verdict& verdict);
// The list of nodes or of revoked certificates has changed.
void end_unwelcome_api_clients(Context& context);

}  // namespace holdfast::transport
