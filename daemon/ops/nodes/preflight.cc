#include "ops/nodes/preflight.h"

#include "holdfast/elsewhere.h"
#include "ops/configuration/file_versions.h"
#include "ops/session/read.h"
#include "ops/session/service.h"

namespace holdfast::ops {
namespace {

// Plug-ins may take so long to look.
constexpr Duration look_timeout = Duration::seconds(70);

}  // namespace

Result<client::Client> connect_to(const Context& context, const std::string& node) {
  std::string ignored;
  return client::connect_anywhere({context.config_path, node}, service_timeout, "holdfast", &ignored);
}

Result<api::NodePreflight> run_node_preflight(client::Client& client, const std::string& node,
                                              const std::string& group, PreflightParts parts) {
  api::Request request;
  request.mutable_node_preflight()->set_group(group);
  request.mutable_node_preflight()->set_closely(parts.disks_and_networks);
  request.mutable_node_preflight()->set_measure_targets(parts.target_pings);
  HOLDFAST_TRY(auto response, client.call(std::move(request), look_timeout));
  if (!response.has_node_preflight())
    return fail(ErrorCode::version,
                fmt::format("Cannot check node {}: its release does not support readiness checks", node), 0,
                "Upgrade that node first");
  return std::move(*response.mutable_node_preflight());
}

Result<std::vector<std::string>> resources_with_files(client::Client& client) {
  HOLDFAST_TRY(const auto tree, read_database(client, "resources"));
  std::vector<std::string> names;
  for (const auto& name : tree.children("resources"))
    if (!core::paths_of(tree, name).empty() && !core::versions_of(tree, name).empty()) names.push_back(name);
  return names;
}

std::vector<api::ReadinessProblem> try_files(client::Client& client,
                                             const std::vector<std::string>& resources) {
  std::vector<api::ReadinessProblem> out;
  for (const auto& resource : resources)
    if (const auto files = read_version(client, resource, 0); !files) {
      out.emplace_back().set_resource(resource);
      out.back().set_why(fmt::format("the checkpointed files cannot be restored: {}", files.error().text()));
    }
  return out;
}

std::string text_of(const api::ReadinessProblem& readiness_problem) {
  return (readiness_problem.resource().empty() ? "" : "'" + readiness_problem.resource() + "': ") +
         readiness_problem.why();
}

}  // namespace holdfast::ops
