#include "frontends/dbus/queries/readiness.h"

#include <future>
#include <map>
#include <nlohmann/json.hpp>
#include <set>

#include "check/cluster/drill.h"
#include "iscsi/block/named_disks.h"
#include "model/properties/fields.h"
#include "model/properties/secrets.h"
#include "ops/nodes/preflight.h"
#include "ops/session/service.h"

namespace holdfast::dbus {
namespace {

using client::Json;
using GroupsByResource = std::map<std::string, std::string>;

// D-Bus clients wait for 25 s by default.
constexpr Duration readiness_timeout = Duration::seconds(15);

Result<std::set<std::string>> problems_on(const ops::Context& context, const api::NodeStatus& node,
                                          const api::Apply& changes, const GroupsByResource& created) {
  if (node.state_text() == "Down") return fail(ErrorCode::unreachable, "the node is down");
  HOLDFAST_TRY(auto client, ops::connect_to(context, node.name()));
  std::set<std::string> groups;
  for (const auto& entry : created) groups.insert(entry.second);
  std::set<std::string> problems;
  for (const auto& group : groups) {
    api::Request request;
    request.mutable_node_preflight()->set_group(group);
    *request.mutable_node_preflight()->mutable_planned() = changes.commands();
    HOLDFAST_TRY(const auto response, client.call(std::move(request), readiness_timeout));
    if (!response.node_preflight().includes_planned())
      return fail(ErrorCode::version, "the release of the node checks only existing resources");
    for (const auto& problem : response.node_preflight().readiness_problems())
      if (problem.resource().empty() || created.contains(problem.resource()))
        problems.insert(ops::text_of(problem));
  }
  return problems;
}

}  // namespace

Result<Json> planned_readiness(const ops::Context& context, client::Client& client,
                               const api::Apply& changes) {
  GroupsByResource created;
  for (const auto& command : changes.commands())
    for (const auto& property : command.properties())
      if (command.verb() == api::Command::RESOURCE_CREATE && property.name() == core::resource::Group)
        created[command.object()] = property.value();
  Json result = Json::array();
  if (created.empty()) return result;
  api::Request identified;
  *identified.mutable_apply() = changes;
  disk::find_named_disks(&identified);
  HOLDFAST_TRY(const auto status, client.overview(ops::service_timeout));
  std::map<std::string, std::future<Result<std::set<std::string>>>> answers;
  for (const auto& node : status.nodes())
    answers[node.name()] = std::async(
        std::launch::async, [&] { return problems_on(context, node, identified.apply(), created); });
  std::map<std::string, std::vector<std::string>> nodes_by_problem;
  for (auto& [node, answer] : answers) {
    const auto found = answer.get();
    for (const auto& text : found ? *found : std::set{"Cannot check the readiness: " + found.error().text()})
      nodes_by_problem[core::without_logins(text)].push_back(node);
  }
  for (const auto& [text, nodes] : nodes_by_problem) result.push_back({{"text", text}, {"nodes", nodes}});
  return result;
}

Result<Json> drill_group(const ops::Context& context, client::Client& client, const std::string& name) {
  HOLDFAST_TRY(const auto status, client.overview(ops::service_timeout));
  const auto group =
      std::ranges::find_if(status.groups(), [&](const auto& other) { return other.name() == name; });
  if (group == status.groups().end())
    return fail(ErrorCode::not_found, fmt::format("Cannot drill group '{}': the group does not exist", name));
  HOLDFAST_TRY(const auto results, ops::drill(context, client, *group));
  Json json = ops::to_json(results);
  json["warnings"] = ops::drill_targets(context, status, name);
  return json;
}

}  // namespace holdfast::dbus
