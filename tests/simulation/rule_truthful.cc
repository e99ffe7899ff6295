#include "simulation/rule_truthful.h"

#include <algorithm>

#include "base/strings.h"

#include "model/health/health.h"

namespace holdfast::sim {
namespace {

using api::Command;
using Resource = Services::Resource;

// The name of a parallel group or of its resource stands for all instances.
bool is_named(const Command& command, const std::string& name) {
  return name == command.object() || name.starts_with(command.object() + "@");
}

std::string node_name(int node) {
  return "n" + std::to_string(node);
}

}  // namespace

bool is_refusal(const api::Response& response) {
  constexpr ErrorCode refusals[] = {ErrorCode::invalid_argument, ErrorCode::not_found,
                                    ErrorCode::already_exists,   ErrorCode::busy,
                                    ErrorCode::unsupported,      ErrorCode::version};
  return is_in(static_cast<ErrorCode>(response.error()), refusals);
}

int TruthfulRule::starts_of(const std::string& resource) const {
  int starts = 0;
  for (int node = 1; node <= world_.nodes(); ++node)
    if (const auto& counts = world_.machine(node).starts; counts.contains(resource))
      starts += counts.at(resource);
  return starts;
}

TruthfulRule::Before TruthfulRule::record(int receiver) const {
  Before before;
  before.receiver = receiver;
  before.configuration = core::configuration_of(world_.service(world_.any_member()).core()->tree());
  for (const auto& [name, group] : services_.groups()) {
    if (const int node = services_.node_of(group); node != 0) before.nodes[name] = node;
    for (const Resource& resource : group.resources) {
      before.starts[resource.name] = starts_of(resource.name);
      if (resource.sign == Resource::Sign::program && services_.runs(group, resource, group.owner))
        before.programs[resource.name] = group.owner;
    }
  }
  return before;
}

void TruthfulRule::fail(const Command& command, const std::string& kind, const std::string& object) const {
  report_(fmt::format("Truthful: {} {}", Command::Verb_Name(command.verb()), kind),
          trim(fmt::format("{} after the command for {} {}", object, command.object(), command.target())));
}

void TruthfulRule::check_resource(const Command& command, const Before& before, const Group& group,
                                  const Resource& resource) const {
  if (!services_.is_up(group.owner)) return;
  const Command::Verb verb = command.verb();
  const bool runs = services_.runs(group, resource, group.owner);
  if (verb == Command::GROUP_OFFLINE || verb == Command::RESOURCE_OFFLINE) {
    if (runs) fail(command, "succeeds while the resource runs", resource.name);
    return;
  }
  const bool restarts = verb == Command::GROUP_RESTART || verb == Command::RESOURCE_RESTART;
  if (!resource.is_wanted || (!restarts && verb != Command::GROUP_ONLINE && verb != Command::RESOURCE_ONLINE))
    return;
  if (!runs)
    fail(command,
         group.is_instance() && !before.nodes.contains(group.name) ? "succeeds while an instance stays down"
                                                                   : "succeeds while the resource is down",
         resource.name);
  else if (restarts && before.starts.contains(resource.name) &&
           starts_of(resource.name) == before.starts.at(resource.name))
    fail(command, "succeeds without a restart", resource.name);
}

// A follower, dependent or displaced group that ran before must run again, unless the configuration forbids it.
bool TruthfulRule::is_left_behind(const Before& before, const Group& group) const {
  const int node = services_.root(group).owner;
  return before.nodes.contains(group.name) && group.is_wanted && !group.is_exempt &&
         services_.node_of(group) != node && services_.permits(group, node);
}

void TruthfulRule::check_followers(const Command& command, const Before& before, const Group& group) const {
  for (const auto& [name, other] : services_.groups())
    if (&other != &group && &services_.root(other) == &group && is_left_behind(before, other))
      fail(command, "succeeds while a follower is down", name);
}

void TruthfulRule::check_dependents(const Command& command, const Before& before, const Group& group) const {
  // A command cannot know which group gives way after a failed start.
  const bool is_first_choice = group.driven_from == 0 && group.move_failed_on.empty();
  for (const auto& [name, other] : services_.groups()) {
    if (!is_left_behind(before, other)) continue;
    if (is_in(group.definition, other.required))
      report_("Truthful: a move, restart or drain succeeds while a dependent is down",
              fmt::format("{} after {} {}", name, Command::Verb_Name(command.verb()), command.object()));
    else if (is_first_choice && services_.root(other).apart_from == group.name &&
             before.nodes.at(name) == group.owner)
      fail(command, "succeeds while a displaced group is down", name);
  }
}

void TruthfulRule::check_group(const Command& command, const Before& before, const Group& group) const {
  for (const Resource& resource : group.resources) check_resource(command, before, group, resource);
  const bool moves = command.verb() == Command::GROUP_MOVE;
  if (!before.nodes.contains(group.name) || (!moves && command.verb() != Command::GROUP_RESTART)) return;
  const int node = services_.node_of(group);
  if (node == 0 && moves)
    fail(command, "succeeds while the group is down", group.name);
  else if (moves && (command.target().empty() ? node == before.nodes.at(group.name)
                                              : node_name(node) != command.target()))
    fail(command, "succeeds while the group is on another node", group.name);
  check_followers(command, before, group);
  check_dependents(command, before, group);
}

void TruthfulRule::check_drain(const Command& command, const Before& before) const {
  // Without DrainOnShutdown, the groups start only after the node has left, and its answer says so.
  if (command.object() == node_name(before.receiver) && command.verb() == Command::NODE_STOP &&
      !services_.drains_on_shutdown())
    return;
  for (const auto& [name, group] : services_.groups())
    for (const Resource& resource : group.resources)
      if (const auto ran = before.programs.find(resource.name);
          ran != before.programs.end() && !group.is_instance() && !resource.fails_alone &&
          node_name(ran->second) == command.object() && !services_.runs(group, resource, group.owner))
        fail(command, "succeeds while a program does not run elsewhere", resource.name);
  for (const auto& [name, node] : before.nodes) {
    const Group* group = services_.find(name);
    if (group == nullptr || group->is_instance() || node_name(node) != command.object()) continue;
    const int now = services_.node_of(*group);
    if (now != 0 && now != node)
      check_dependents(command, before, *group);
    else
      fail(command, "succeeds while a group does not run elsewhere", name);
  }
}

void TruthfulRule::check_answer(const Command& command, const Before& before,
                                const api::Response& response) const {
  if (is_refusal(response) && world_.any_member() != 0) {
    const auto changes = core::difference(before.configuration, record().configuration);
    if (!changes.empty())
      fail(command, "is refused, but changes the configuration", core::describe(changes.front()));
  }
  if (response.error() != 0) return;
  const bool drains = command.verb() == Command::NODE_STOP ||
                      (command.verb() == Command::NODE_PAUSE && command.properties_size() != 0);
  if (drains && !command.force()) check_drain(command, before);
  for (const auto& [name, group] : services_.groups()) {
    if (is_named(command, name)) check_group(command, before, group);
    for (const Resource& resource : group.resources)
      if (is_named(command, resource.name)) check_resource(command, before, group, resource);
  }
}

std::string TruthfulRule::compare(const api::Status& status) const {
  for (const api::ResourceStatus& shown : status.resources()) {
    const Group* group = services_.find(shown.group());
    if (group == nullptr || group->is_exempt) continue;
    const auto resource = std::ranges::find(group->resources, shown.name(), &Resource::name);
    if (resource == group->resources.end() || resource->sign != Resource::Sign::program) continue;
    const auto state = static_cast<core::ResourceState>(shown.state());
    const bool runs = services_.runs(*group, *resource, group->owner);
    if (state == (runs ? core::ResourceState::offline : core::ResourceState::online))
      return fmt::format("{} is shown as {}", shown.name(), shown.state_text());
  }
  const auto members =
      std::ranges::count_if(status.nodes(), [](const auto& node) { return node.state_text() != "Down"; });
  for (const auto& service : core::assess_health(status).services)
    if (service.cause.empty() ||
        (service.state == core::ServiceState::is_protected && members < 2 && !service.owner.empty()))
      return fmt::format("{} is shown as {}, with the cause '{}'", service.name, words_of(service.state),
                         service.cause);
  return {};
}

std::string TruthfulRule::compare(const api::Forecast& forecast, const Before& before) const {
  std::map<std::string, std::string> places;
  for (const auto& name : forecast.unchanged())
    if (before.nodes.contains(name)) places[name] = node_name(before.nodes.at(name));
  for (const auto& move : forecast.moves()) places[move.group()] = move.to();
  for (const auto& [name, place] : places) {
    const Group* group = services_.find(name);
    const int node = group == nullptr ? 0 : services_.node_of(*group);
    if (node != 0 && node_name(node) != place)
      return fmt::format("{} runs on node {}, not on '{}'", name, node, place);
  }
  return {};
}

}  // namespace holdfast::sim
