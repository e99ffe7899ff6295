#include "check/node/checkpoint_key.h"

#include <sys/stat.h>

#include "base/time/clock.h"
#include "holdfast/client.h"
#include "model/lun/store.h"
#include "model/properties/fields.h"
#include "storage/files/file_seal.h"

namespace holdfast {
namespace {

// The other readiness checks wait for this check, also while the quorum does not respond.
constexpr Duration read_timeout = Duration::seconds(5);

// Returns why the node cannot decrypt the newest version, or an empty string. An error means "unknown".
// `keys` is the content of the key file, which counts even if holdfastd still remembers an earlier key.
Result<std::string> decryption_problem(const std::string& socket, const std::string& resource,
                                       const Result<std::string>& keys, Duration timeout) {
  HOLDFAST_TRY(auto client, client::Client::connect(socket, timeout, "holdfastd"));
  api::Request request;
  request.mutable_files()->set_resource(resource);
  const auto response = client.call(std::move(request), timeout);
  if (!response) {
    const ErrorCode code = response.error().code;
    if (code != ErrorCode::not_found && code != ErrorCode::version && code != ErrorCode::corrupt)
      return fail(response.error());
    return response.error().text();
  }
  if (response->sealed_with().empty()) return "";
  if (!keys) return keys.error().text();
  return keys->empty() ? fmt::format("{} is missing on this node", checkpoint_key_file) : "";
}

bool has_stored_files(const core::Tree& tree, const std::string& resource) {
  return !core::paths_of(tree, resource).empty() && core::version_of(tree, resource, 0);
}

}  // namespace

CheckpointKeyCheck::Versions CheckpointKeyCheck::versions_for(const core::Tree& tree,
                                                              const monitor::Preflight& question) {
  Versions versions;
  for (const auto& order : question.orders())
    if (const auto newest = core::version_of(tree, order.resource(), 0);
        newest && has_stored_files(tree, order.resource()))
      versions[order.resource()] = fmt::format("{}/{}", newest->number, newest->token);
  return versions;
}

void CheckpointKeyCheck::add_problems(const Versions& versions,
                                      std::vector<core::ReadinessProblem>* problems) {
  if (versions.empty()) return;
  const uint64_t fingerprint = checkpoint_key_fingerprint(tls_dir_);
  FileSeal seal(tls_dir_);
  const auto keys = seal.refresh().and_then([&] { return seal.text(); });
  const Instant end = uptime_now() + read_timeout;
  for (const auto& [resource, version] : versions) {
    Checked& checked = checked_[resource];
    if ((checked.version != version || checked.key_file != fingerprint) && uptime_now() < end)
      if (auto problem = decryption_problem(socket_, resource, keys, end - uptime_now()))
        checked = {version, fingerprint, std::move(*problem)};
    if (!checked.problem.empty())
      problems->push_back({resource, "the checkpointed files cannot be restored: " + checked.problem});
  }
}

uint64_t count_stored_files(const core::Tree& tree) {
  uint64_t count = 0;
  tree.visit_children("resources", [&](std::string_view name, const core::Tree::Key& key) {
    if (key.find(core::resource::CheckpointFiles) != nullptr && has_stored_files(tree, std::string(name)))
      ++count;
  });
  return count;
}

uint64_t checkpoint_key_fingerprint(const std::string& tls_dir) {
  struct stat file {};
  if (stat(fmt::format("{}/{}", tls_dir, checkpoint_key_file).c_str(), &file) != 0) return 0;
  return file.st_ino + static_cast<uint64_t>(file.st_ctim.tv_sec * 1'000'000'000 + file.st_ctim.tv_nsec);
}

}  // namespace holdfast
