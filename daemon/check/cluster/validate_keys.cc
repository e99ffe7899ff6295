#include "check/cluster/validate_keys.h"

#include "model/lun/store.h"
#include "ops/session/read.h"

namespace holdfast::ops {
namespace {

void check_stored_versions(client::Client& client, const std::string& current,
                           std::vector<std::string>* warnings) {
  const auto tree = read_database(client, "resources");
  if (!tree) return warnings->push_back("Cannot check which files need an old key: " + tree.error().message);
  for (const auto& resource : tree->children("resources")) {
    const auto versions = core::versions_of(*tree, resource);
    for (const auto& version : versions) {
      api::Request request;
      request.mutable_files()->set_resource(resource);
      request.mutable_files()->set_version(version.number);
      const auto answer = client.call(std::move(request), service_timeout);
      const std::string files =
          fmt::format("Version {}{} of the files of resource '{}'", version.number,
                      version.number == versions.back().number ? " (the newest)" : "", resource);
      if (!answer)
        warnings->push_back(
            fmt::format("{} cannot be read, and may need an old key: {}", files, answer.error().message));
      else if (!answer->sealed_with().empty() && answer->sealed_with() != current)
        warnings->push_back(fmt::format("{} needs the old key {}", files, answer->sealed_with()));
    }
  }
}

}  // namespace

std::vector<std::string> key_warnings(client::Client& client, const std::vector<CheckedNode>& nodes) {
  std::vector<std::string> warnings;
  const CheckedNode* first = nullptr;
  for (const CheckedNode& node : nodes) {
    if (!node.node_preflight.has_keys()) {
      warnings.push_back("Cannot ask node '" + node.name + "' whether it needs an old key");
      continue;
    }
    if (first == nullptr) first = &node;
    if (node.node_preflight.keys().current() != first->node_preflight.keys().current())
      warnings.push_back(fmt::format(
          "Nodes '{}' and '{}' have different first lines in checkpoint.key, so one still uses an old key",
          first->name, node.name));
    for (const auto& path : node.node_preflight.keys().needing_old_keys())
      warnings.push_back(fmt::format("{} on node '{}' needs an old key", path, node.name));
  }
  if (first != nullptr) check_stored_versions(client, first->node_preflight.keys().current(), &warnings);
  return warnings;
}

}  // namespace holdfast::ops
