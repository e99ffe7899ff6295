#include "ops/configuration/file_versions.h"

namespace holdfast::ops {
namespace {

constexpr Duration read_timeout = Duration::seconds(60);  // Enough for 16 MiB from a slow LUN.

}  // namespace

Result<core::FileVersion> find_version(const core::Tree& tree, const std::string& resource, uint64_t number) {
  if (!tree.exists("resources/" + resource))
    return fail(ErrorCode::not_found, fmt::format("Cannot find resource '{}'", resource), 0,
                "List the resources with: holdfast resource list");
  if (auto found = core::version_of(tree, resource, number)) return *found;
  return fail(
      ErrorCode::not_found,
      number == 0
          ? fmt::format("Cannot read the checkpointed files of resource '{}': no version is stored", resource)
          : fmt::format("Cannot read the checkpointed files of resource '{}': version {} is not stored",
                        resource, number),
      0, "List the versions with: holdfast checkpoint list");
}

Result<std::string> read_version(client::Client& client, const std::string& resource, uint64_t version) {
  api::Request request;
  request.mutable_files()->set_resource(resource);
  request.mutable_files()->set_version(version);
  HOLDFAST_TRY(auto answer, client.call(std::move(request), read_timeout));
  return std::move(*answer.mutable_files());
}

}  // namespace holdfast::ops
