// What a node finds when it looks now whether it could take resources that it does not have.
#pragma once

#include "holdfast/client.h"
#include "ops/session/context.h"

namespace holdfast::ops {

// A connection to the service of this node, whichever it is.
Result<client::Client> connect_to(const Context& context, const std::string& node);
// The optional parts of a preflight, which take several seconds each.
struct PreflightParts {
  bool disks_and_networks = false;
  bool target_pings = false;
};
// `group`: only what belongs to it; empty: everything.
Result<api::NodePreflight> run_node_preflight(client::Client& client, const std::string& node,
                                              const std::string& group, PreflightParts parts = {});
// Returns the resources that have a version on the quorum LUN.
Result<std::vector<std::string>> resources_with_files(client::Client& client);
// Has the node read the newest files of each, by its own paths and key.
std::vector<api::ReadinessProblem> try_files(client::Client& client,
                                             const std::vector<std::string>& resources);
// What is in the way, with the resource that it is about.
std::string text_of(const api::ReadinessProblem& readiness_problem);

}  // namespace holdfast::ops
