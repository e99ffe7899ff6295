#include "check/cluster/disk_list.h"

#include <sys/utsname.h>

#include <future>
#include <nlohmann/json.hpp>

#include "base/text/wwn.h"
#include "check/disks/attached_disks.h"
#include "ops/nodes/preflight.h"
#include "ops/session/service.h"

namespace holdfast::ops {
namespace {

constexpr Duration disk_list_timeout = Duration::seconds(60);
constexpr const char* disk_use_codes[] = {"unknown", "unused", "host", "resource", "quorum"};

// Uses a separate connection, because a timeout closes it. An empty `node` is the local node.
Result<api::Exercise> ask_for_disks(const Context& context, const std::string& node, DiskDetail detail) {
  HOLDFAST_TRY(auto client,
               node.empty() ? client::Client::connect(socket_here(context), service_timeout, context.program)
                            : connect_to(context, node));
  // A node outside the cluster may not know which disks are in use.
  HOLDFAST_TRY(const auto status, client.overview(service_timeout));
  const bool reads = detail == DiskDetail::contents && status.phase() == "member";
  api::Request request;
  request.mutable_exercise()->set_part(reads ? api::ExerciseRequest::LIST_CONTENTS
                                             : api::ExerciseRequest::LIST);
  auto response = client.call(std::move(request), disk_list_timeout);
  if (response ? !response->has_exercise() : response.error().code == ErrorCode::invalid_argument)
    return fail(ErrorCode::version, "the release of the node cannot list disks");
  if (!response) return fail(response.error());
  return std::move(*response->mutable_exercise());
}

bool has_cluster(const Context& context) {
  const auto config = load_node_config(context.config_path);
  return config || config.error().code != ErrorCode::not_found ||
         socket_here(context) != NodeConfig().socket_path();
}

DiskUse use_of(const api::AttachedDisk& disk) {
  if (disk.quorum()) return DiskUse::quorum;
  if (!disk.resource().empty()) return DiskUse::resource;
  if (disk.used_by_host()) return DiskUse::host;
  return disk.empty() || !disk.contents().empty() ? DiskUse::unused : DiskUse::unknown;
}

}  // namespace

std::string ListedDisk::use_text() const {
  return use == DiskUse::resource ? "resource " + resource : disk_use_codes[static_cast<size_t>(use)];
}

std::string ListedDisk::contents_text() const {
  if (empty) return "empty";
  return contents.empty() ? "not read" : contents;
}

void DiskList::add(const std::string& node, const Result<api::Exercise>& answer) {
  if (!answer) {
    unchecked_nodes[node] = answer.error().message;
    return;
  }
  nodes.push_back(node);
  for (const auto& seen : answer->attached_disks()) {
    ListedDisk& disk = disks[seen.identity()];
    disk.size_bytes = std::max(disk.size_bytes, seen.size_bytes());
    disk.use = std::max(disk.use, use_of(seen));
    disk.empty = disk.empty && seen.empty();
    if (!seen.model().empty()) disk.model = seen.model();
    if (!seen.resource().empty()) disk.resource = seen.resource();
    if (!seen.contents().empty()) disk.contents = seen.contents();
    if (disk.contents.empty() && !seen.error().empty())
      disk.contents = fmt::format("unreadable on {}: {}", node, seen.error());
    if (!seen.device().empty()) disk.nodes[node] = seen;
  }
}

std::set<std::string> DiskList::attached() const {
  std::set<std::string> identities;
  for (const auto& [identity, disk] : disks)
    if (!disk.nodes.empty()) identities.insert(identity);
  return identities;
}

Result<DiskList> list_disks(const Context& context, client::Client& client, DiskDetail detail) {
  HOLDFAST_TRY(const auto status, client.overview(service_timeout));
  DiskList list;
  std::map<std::string, std::future<Result<api::Exercise>>> answers;
  for (const auto& node : status.nodes()) {
    const bool is_local = client.node().empty() && node.name() == status.node_name();
    if (node.state_text() == "Down" && !is_local)
      list.unchecked_nodes[node.name()] = "the node is down";
    else
      answers[node.name()] = std::async(std::launch::async, ask_for_disks, std::cref(context),
                                        is_local ? "" : node.name(), detail);
  }
  for (auto& [node, answer] : answers) list.add(node, answer.get());
  if (!list.nodes.empty()) return list;
  return fail(ErrorCode::busy,
              "Cannot list the disks: " + (answers.empty() ? "this node has not joined the cluster"
                                                           : list.unchecked_nodes[answers.begin()->first]),
              0, "List the disks of this host with: sudo holdfast disk list --local");
}

Result<DiskList> list_disks(Context& context) {
  if (!has_cluster(context)) return list_local_disks(context);
  HOLDFAST_TRY(auto client, connect(context));
  return list_disks(context, client, DiskDetail::contents);
}

Result<DiskList> list_local_disks(const Context& context) {
  if (!context.environment.is_root())
    return fail(ErrorCode::permission, "Cannot list the disks of this host: only root can read them", 0,
                "Repeat the command with sudo");
  api::Exercise seen;
  *seen.mutable_attached_disks() = disk::attached_disks();
  if (!has_cluster(context)) {
    disk::read_unused_disks(seen.mutable_attached_disks());
  } else if (auto answer = ask_for_disks(context, "", DiskDetail::contents)) {
    seen = std::move(*answer);
  } else {
    for (auto& disk : *seen.mutable_attached_disks()) disk.set_error(answer.error().message);
  }
  utsname host{};
  uname(&host);
  const auto config = load_node_config(context.config_path);
  DiskList list;
  list.add(config ? config->node_name : host.nodename, seen);
  std::erase_if(list.disks, [](const auto& entry) { return entry.second.nodes.empty(); });
  return list;
}

client::Json to_json(const DiskList& list) {
  const auto attached = list.attached();
  auto disks = client::Json::array(), unchecked = client::Json::array();
  for (const auto& [identity, listed] : list.disks) {
    auto nodes = client::Json::array();
    for (const auto& [node, seen] : listed.nodes)
      nodes.push_back({{"node", node},
                       {"device", seen.device()},
                       {"paths", seen.paths()},
                       {"working_paths", seen.working_paths()},
                       {"error", seen.error()}});
    disks.push_back({{"identity", identity},
                     {"suffix", disk::shortest_suffix(identity, attached)},
                     {"size_bytes", listed.size_bytes},
                     {"model", listed.model},
                     {"use", disk_use_codes[static_cast<size_t>(listed.use)]},
                     {"resource", listed.resource},
                     {"empty", listed.empty},
                     {"contents", listed.contents},
                     {"nodes", nodes}});
  }
  for (const auto& [node, reason] : list.unchecked_nodes)
    unchecked.push_back({{"node", node}, {"reason", reason}});
  return {{"disks", disks}, {"nodes", list.nodes}, {"unchecked_nodes", unchecked}};
}

}  // namespace holdfast::ops
