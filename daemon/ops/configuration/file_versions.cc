#include "ops/configuration/file_versions.h"

namespace holdfast::ops {
namespace {

constexpr Duration read_timeout = Duration::seconds(60);  // 16 MiB from a quorum LUN that is slow

}  // namespace

Result<core::FileVersion> find_version(const core::Tree& tree, const std::string& resource, uint64_t number) {
  if (!tree.exists("resources/" + resource))
    return fail(ErrorCode::not_found, "there is no resource '" + resource + "'", 0,
                "'holdfast resource list' shows all");
  if (auto found = core::version_of(tree, resource, number)) return *found;
  return fail(ErrorCode::not_found,
              number == 0
                  ? "no files of resource '" + resource + "' are kept"
                  : fmt::format("version {} of the files of resource '{}' is not kept", number, resource),
              0, "'holdfast checkpoint list' shows what is");
}

Result<std::string> read_version(client::Client& client, const std::string& resource, uint64_t version) {
  api::Request request;
  request.mutable_files()->set_resource(resource);
  request.mutable_files()->set_version(version);
  HOLDFAST_TRY(auto answer, client.call(std::move(request), read_timeout));
  return std::move(*answer.mutable_files());
}

}  // namespace holdfast::ops
