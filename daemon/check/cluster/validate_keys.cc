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
      const std::string files = "Version " + std::to_string(version.number) +
                                (version.number == versions.back().number ? " (the newest)" : "") +
                                " of the files of resource '" + resource + "'";
      if (!answer)
        warnings->push_back(files + " cannot be read, and may need an old key: " + answer.error().message);
      else if (!answer->sealed_with().empty() && answer->sealed_with() != current)
        warnings->push_back(files + " needs the old key " + answer->sealed_with());
    }
  }
}

}  // namespace

std::vector<std::string> key_warnings(client::Client& client, const std::vector<CheckedNode>& nodes) {
  std::vector<std::string> warnings;
  const CheckedNode* first = nullptr;
  for (const CheckedNode& node : nodes) {
    if (!node.foresight.has_keys()) {
      warnings.push_back("Cannot ask node '" + node.name + "' whether it needs an old key");
      continue;
    }
    if (first == nullptr) first = &node;
    if (node.foresight.keys().current() != first->foresight.keys().current())
      warnings.push_back("Nodes '" + first->name + "' and '" + node.name +
                         "' have different first lines in checkpoint.key, so one still uses an old key");
    for (const auto& path : node.foresight.keys().needing_old_keys())
      warnings.push_back(path + " on node '" + node.name + "' needs an old key");
  }
  if (first != nullptr) check_stored_versions(client, first->foresight.keys().current(), &warnings);
  return warnings;
}

}  // namespace holdfast::ops
