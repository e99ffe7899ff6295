#include "core/explain/explain.h"

#include <algorithm>

#include "base/text/shell_word.h"
#include "core/explain/explain_protection.h"
#include "core/explain/explain_relations.h"
#include "core/failover/placement/history.h"
#include "core/failover/placement/placement_text.h"
#include "core/failover/placement/policy.h"
#include "core/failover/placement/start_hindrance.h"
#include "core/failover/scheduler/decision.h"
#include "core/fencing/fencing_status.h"
#include "model/condition/holds.h"
#include "model/properties/fields.h"
#include "model/properties/property.h"
#include "model/relations/parallel.h"
#include "model/schema/objects.h"
#include "model/schema/shown_state.h"
#include "model/state/disks.h"
#include "model/state/facts.h"
#include "model/state/group_state.h"
#include "model/state/left.h"
#include "model/state/readiness.h"

namespace holdfast::core {
namespace {

using namespace objects;

constexpr int happened_max = 10;

std::unexpected<Error> no_such(const Tree& tree, const char* kind, const std::string& root,
                               const std::string& name) {
  const auto names = tree.children(root);
  const std::vector<std::string_view> views(names.begin(), names.end());
  const auto near = nearest_name(name, views);
  return fail(ErrorCode::not_found, fmt::format("Cannot explain the state: there is no {} '{}'", kind, name),
              0,
              near.empty() ? "List the groups and resources with: holdfast cluster status"
                           : fmt::format("Did you mean '{}'?", std::string(near)));
}

// Lists the known readiness problems of the members for this group.
std::string lacked_by_members(const ClusterContext& around, const std::string& group) {
  std::string out;
  for (const NodeId node : around.members)
    for (const auto& [resource, why] : read_readiness_problems(around.tree, node_path(node)))
      if (around.tree.get(resource_path(resource), resource::Group) == group)
        out += fmt::format("; node '{}' is not ready: {}", node_name(around.tree, node), why);
  return out;
}

void say_why_not_online(const ClusterContext& around, const std::string& resource,
                        google::protobuf::RepeatedPtrField<std::string>* because) {
  const Tree& tree = around.tree;
  const Tree::Key& key = tree.key(resource_path(resource));
  const auto [state, message] = shown_resource(tree, around.members, resource);
  if (state == ResourceState::online) return;
  const std::string name = "resource '" + resource + "'";
  const auto group = failover::read_group(tree, key.get(resource::Group));
  if (auto question = disk_question(tree, resource); !question.empty()) *because->Add() = question;
  if (!message.empty())
    *because->Add() =
        fmt::format("{} is {} on '{}': {}", name, to_string(state), node_name(tree, group.owner), message);
  if (const HoldText hold = describe_hold(tree, resource); !hold.cause.empty())
    *because->Add() = hold.cause + ". " + hold.next;
  if (!wished_online(tree, resource)) {
    const std::string cause =
        key.find(resource::PersistentState) != nullptr
            ? fmt::format("{} was taken offline. Start it with: holdfast resource online {}", name,
                          shell_word(resource))
            : fmt::format("the group is set to stay offline. Start it with: holdfast group online {}",
                          shell_word(key.get(resource::Group)));
    if (!is_in(cause, *because)) *because->Add() = cause;
    return;
  }
  const failover::Hindrance maintenance{failover::Hindrance::Kind::resource_maintenance, group.name,
                                        resource};
  if (key.get(resource::Maintenance) && !is_in(maintenance.text(), *because))
    *because->Add() = maintenance.text();
  for (const auto& dependency : key.get(resource::Dependencies)) {
    std::string missing;
    for (const auto& provider : failover::alternatives(dependency)) {
      const auto its = shown_resource(tree, around.members, provider).state;
      if (its == ResourceState::online) {
        missing.clear();
        break;
      }
      missing += fmt::format("{}{}', which is {}", missing.empty() ? "'" : " or '", provider,
                             std::string(to_string(its)));
    }
    if (!missing.empty()) *because->Add() = name + " needs " + missing;
  }
}

void explain_decision(const Situation& now, const std::string& group, api::Explanation* out) {
  const NodeId owner{now.tree.get(group_path(group), group::Owner)};
  for (const NodeId node : now.members - NodeSet::of(owner))
    if (const std::string why = now.snapshot().own_connectivity(group, node).why; !why.empty())
      out->add_because(fmt::format("node '{}' has poor connectivity: {}", node_name(now.tree, node), why));
  // The rules for the leader also decide for its followers.
  for (const auto& name : std::set{group, now.relations().placed_with(group)})
    for (const auto& wait : decide(now, name).waits)
      if (!is_in(wait, out->because()))
        out->add_because(name == group ? wait : fmt::format("group '{}' (SameNodeAs): {}", name, wait));
}

void fill_nodes(const Situation& around, const std::string& group, api::Explanation* out) {
  const NodeId owner{around.tree.get(group_path(group), group::Owner)};
  const bool up = around.members.contains(owner);
  const PlacementSnapshot& placement_snapshot = around.snapshot();
  const auto placement = place(
      placement_snapshot.joint_question(group, up ? PlacementCause::manual : PlacementCause::node_failure,
                                        up ? NodeSet::of(owner) : NodeSet()));
  for (const bool chosen : {true, false})  // The chosen node comes first.
    for (const auto& verdict : placement.verdicts) {
      if ((verdict.node == placement.chosen) != chosen) continue;
      auto* node = out->add_nodes();
      node->set_node(verdict.name);
      node->set_can(verdict.candidate || (up && verdict.node == owner));
      node->set_why(verdict.why);
      if (const auto& leader = placement_snapshot.relations().of(group).leader;
          !leader.empty() && verdict.candidate)
        node->set_why(fmt::format("together with group '{}' (SameNodeAs): {}", leader, verdict.why));
    }
}

void fill_moves(const Tree& tree, const std::string& group, api::Explanation* out) {
  for (const OwnerChange& change : read_history(tree, group)) {
    auto* move = out->add_moves();
    move->set_wall_time_ms(change.wall_ms);
    move->set_text((change.from.is_none() ? "" : node_name(tree, change.from) + " -> ") +
                   node_name(tree, change.to));
    move->set_cause(change.reason);
    if (change.question.empty()) continue;
    out->set_question(change.question);
    auto question = parse_question(change.question);
    out->set_answer(question ? place(*question).text()
                             : fmt::format("{}. Another release may have written it. Only this explanation "
                                           "is affected, so no action is needed",
                                           question.error().text()));
  }
}

// Describes a new value of a group or resource. Returns an empty string for a change of no interest.
std::string describe_change(const Tree& tree, const std::string& name, const std::string& value) {
  const uint32_t number = to_number<uint32_t>(value).value_or(0);
  if (name == group::Maintenance) return number != 0 ? "entered maintenance mode" : "left maintenance mode";
  if (value.empty() || name == resource::Message) return value;
  if (name == resource::State) return std::string(to_string(static_cast<ResourceState>(number)));
  if (name == group::PersistentState) return number != 0 ? "set to run" : "set to stay offline";
  if (number == 0) return {};
  if (name == group::Owner) return "assigned to " + node_name(tree, NodeId{number});
  if (name == group::MoveTo) return "moving to " + node_name(tree, NodeId{number});
  if (name == resource::FailRequest) return "an administrator simulated a failure";
  return name == group::Failed ? "Failed" : "";
}

// Adds the recent state changes of the group and its resources.
void fill_happened(const Tree& tree, const std::string& group, const std::vector<std::string>& resources,
                   const std::deque<api::Event>& remembered, api::Explanation* out) {
  std::vector<api::Happening> found;
  for (auto e = remembered.rbegin(); e != remembered.rend() && found.size() < happened_max; ++e) {
    if (e->kind() != "VALUE") continue;
    const std::string& object = e->object();
    const size_t colon = object.rfind(':');
    const std::string key = object.substr(0, colon), name = object.substr(colon + 1);
    const std::string change = describe_change(tree, name, e->new_value());
    if (change.empty() || e->old_value() == e->new_value()) continue;
    const bool ours =
        key == group_path(group) || std::any_of(resources.begin(), resources.end(),
                                                [&](const auto& r) { return key == resource_path(r); });
    if (!ours) continue;
    api::Happening h;
    h.set_wall_time_ms(e->wall_time_ms());
    h.set_text(key.substr(key.find('/') + 1) + ": " + change);
    h.set_cause(e->cause());
    found.push_back(std::move(h));
  }
  for (auto h = found.rbegin(); h != found.rend(); ++h) *out->add_happened() = std::move(*h);
}

}  // namespace

Result<api::Explanation> explain(const ClusterContext& around, const api::WhyRequest& request,
                                 const std::deque<api::Event>& remembered) {
  const Tree& tree = around.tree;
  const std::string& resource = request.resource();
  std::string group = request.group();
  if (!resource.empty()) {
    if (!valid_component(resource) || !tree.exists(resource_path(resource)))
      return no_such(tree, "resource", "resources", resource);
    group = tree.get(resource_path(resource), resource::Group);
  }
  if (!valid_component(group) || !tree.exists(group_path(group)))
    return no_such(tree, "group", "groups", group);

  api::Explanation out;
  out.set_group(group);
  out.set_resource(resource);
  const NodeId owner{tree.get(group_path(group), group::Owner)};
  out.set_owner(owner.is_none() ? "" : node_name(tree, owner));
  out.set_reason(tree.get(group_path(group), group::Reason));
  const auto resources = tree.resources_of(group);
  bool online;
  if (resource.empty()) {
    const auto state = shown_group_state(tree, around.members, group, resources);
    out.set_state(std::string(to_string(state)));
    online = state == GroupState::online;
  } else {
    const auto state = shown_resource(tree, around.members, resource).state;
    out.set_state(std::string(to_string(state)));
    online = state == ResourceState::online;
  }
  for (const auto& name : resource.empty() ? resources : std::vector<std::string>{resource})
    for (const auto& note : failover::read_left(tree, name))
      out.add_because(failover::left_text(tree, around.members, name, note));
  Takeovers takeovers(around);
  const Situation& now = takeovers.situation();
  if (failover::is_parallel(tree, group)) {
    if (resources.empty()) out.add_because("the group has no resources");
    explain_instances(around, group, &out);
    explain_protection(takeovers, group, &out);
    return out;
  }
  explain_relations(now, group, &out);
  if (!online) {
    if (const auto hindrance = start_hindrance(now, group)) {
      const bool has_failed = hindrance->kind == failover::Hindrance::Kind::failed;
      if (const std::string text = hindrance->text() + (has_failed ? lacked_by_members(around, group) : "");
          !is_in(text, out.because()))
        out.add_because(text);
    }
    if (resources.empty()) out.add_because("the group has no resources");
    for (const auto& name : resource.empty() ? resources : std::vector<std::string>{resource})
      say_why_not_online(around, name, out.mutable_because());
  }
  explain_fencing(tree, around.members, around.wall_ms, group, &out);
  explain_decision(now, group, &out);
  fill_nodes(now, group, &out);
  explain_protection(takeovers, group, &out);
  fill_moves(tree, group, &out);
  fill_happened(tree, group, resource.empty() ? resources : std::vector<std::string>{resource}, remembered,
                &out);
  return out;
}

}  // namespace holdfast::core
