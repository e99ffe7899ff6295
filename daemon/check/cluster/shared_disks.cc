#include "check/cluster/shared_disks.h"

#include <future>
#include <nlohmann/json.hpp>
#include <set>

#include "base/time/clock.h"
#include "iscsi/block/disk.h"
#include "ops/nodes/preflight.h"
#include "ops/session/service.h"

namespace holdfast::ops {
namespace {

constexpr Duration disk_search_timeout = Duration::seconds(60);
// Values of api::NodeStatus::state.
constexpr int node_up = 0;
constexpr int node_paused = 2;

Result<api::Exercise> view_disk(client::Client& client, const std::string& identity, Instant deadline) {
  const Instant now = uptime_now();
  if (now >= deadline) return fail(ErrorCode::timeout, "the search timed out before it reached this disk");
  api::Request request;
  request.mutable_exercise()->set_disk(identity);
  request.mutable_exercise()->set_part(api::ExerciseRequest::LOOK);
  HOLDFAST_TRY(auto response, client.call(std::move(request), deadline - now));
  if (!response.has_exercise())
    return fail(ErrorCode::version, "the release of the node cannot check unused disks");
  return std::move(*response.mutable_exercise());
}

// Returns one view for each identity.
std::vector<DiskPart> view_disks(const Context& context, const std::string& node,
                                 const std::set<std::string>& identities) {
  const Instant deadline = uptime_now() + disk_search_timeout;
  auto client = connect_to(context, node);
  std::vector<DiskPart> views;
  views.reserve(identities.size());
  for (const auto& identity : identities)
    views.push_back({node, client ? view_disk(*client, identity, deadline) : fail(client.error())});
  return views;
}

}  // namespace

SharedDisk combine_disk_views(const std::string& identity, const std::vector<DiskPart>& views) {
  SharedDisk disk;
  disk.identity = identity;
  for (const auto& [node, answer] : views) {
    std::string problem = answer ? answer->disk().error() : answer.error().message;
    if (problem.empty() && answer) {
      const uint64_t size = answer->disk().size_bytes();
      disk.size_bytes = std::max(disk.size_bytes, size);
      // A node does not open a disk that the cluster or the node itself uses, and so reports no size.
      if (size == 0) problem = answer->in_use().empty() ? "the disk has no capacity" : answer->in_use();
      if (size != 0 && disk.contents.empty()) disk.contents = answer->in_use();
    }
    if (disk.problem.empty() && !problem.empty()) disk.problem = fmt::format("{}: {}", node, problem);
  }
  return disk;
}

Result<SharedDisks> find_shared_disks(const Context& context, client::Client& client) {
  HOLDFAST_TRY(const auto status, client.overview(service_timeout));
  const std::set<std::string> identities = disk::usable_disks();
  SharedDisks found;
  std::vector<std::future<std::vector<DiskPart>>> pending;
  for (const auto& node : status.nodes()) {
    if (node.state() == node_up || node.state() == node_paused)
      pending.push_back(
          std::async(std::launch::async, view_disks, std::cref(context), node.name(), std::cref(identities)));
    else
      found.unchecked_nodes.push_back(node.name());
  }
  if (pending.empty())
    return fail(ErrorCode::busy, "Cannot list the shared disks: no node is up", 0,
                "Show the cause with: holdfast cluster status");
  std::vector<std::vector<DiskPart>> by_disk(identities.size());
  for (auto& answer : pending) {
    auto views = answer.get();
    for (size_t i = 0; i < views.size(); ++i) by_disk[i].push_back(std::move(views[i]));
  }
  for (const auto& identity : identities)
    found.disks.push_back(combine_disk_views(identity, by_disk[found.disks.size()]));
  return found;
}

client::Json to_json(const SharedDisks& found) {
  auto disks = client::Json::array();
  for (const auto& disk : found.disks)
    disks.push_back({{"identity", disk.identity},
                     {"size_bytes", disk.size_bytes},
                     {"problem", disk.problem},
                     {"contents", disk.contents}});
  return {{"disks", disks}, {"unchecked_nodes", found.unchecked_nodes}};
}

}  // namespace holdfast::ops
