#include <algorithm>
#include <charconv>

#include "base/text/shell_word.h"
#include "base/witness_name.h"
#include "core/commands/planner.h"
#include "core/failover/placement/policy.h"
#include "core/failover/placement/start_hindrance.h"
#include "model/configuration/deleted_objects.h"
#include "model/properties/fields.h"
#include "model/quorum/witnesses.h"
#include "model/relations/parallel.h"
#include "model/state/left.h"
#include "model/state/node_maintenance.h"
#include "model/state/supervised.h"

namespace holdfast::core {
namespace {

bool is_sha256(std::string_view text) {
  return text.size() == 64 && std::all_of(text.begin(), text.end(), [](char c) {
           return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f');
         });
}

std::string set_command_without(const Tree& tree, NodeId node) {
  std::vector<std::string> others;
  for (const NodeId other : node_ids(tree) - NodeSet::of(node)) others.push_back(node_name(tree, other));
  return recommended_set_command(others, witnesses_of(tree));
}

// Replaces the unused token of the node at `key`. Returns false if the command would change anything else.
bool renew_token(const Tree& tree, const std::string& key, const api::Command& command, uint64_t now_ms,
                 Edit* edit) {
  std::string hash;
  uint64_t expires_ms = 0;
  for (const auto& property : command.properties()) {
    if (property.name() == node::EnrollmentHash)
      hash = property.value();
    else if (property.name() == node::EnrollmentExpires)
      expires_ms = to_number<uint64_t>(property.value()).value_or(0);
    else if (property.name() != node::Addresses ||
             !std::ranges::is_permutation(items_of(property), tree.get(key, node::Addresses)))
      return false;
  }
  const std::string unused = tree.get(key, node::EnrollmentHash);
  if (unused.empty() || !is_sha256(hash) || expires_ms <= now_ms) return false;
  edit->require_equal(key, node::EnrollmentHash, unused);
  edit->set(key, node::EnrollmentHash, hash).set(key, node::EnrollmentExpires, expires_ms);
  return true;
}

}  // namespace

Status Planner::node_add() {
  RETURN_IF_ERROR(only_properties({node::Addresses, node::Port, node::Fingerprint, node::EnrollmentHash,
                                   node::EnrollmentExpires, node::Description}));
  std::vector<std::string> taken;
  for (const auto& node : all_nodes(tree_)) {
    taken.push_back(node.name);
    if (node.name != object_) continue;
    const bool joined = !tree_.get(node.key, node::Fingerprint).empty();
    if (command_.force() && renew_token(tree_, node.key, command_, context_.wall_time_ms, &edit_)) {
      plan_.text = std::to_string(node.id.value);
      return {};
    }
    return refuse(ErrorCode::already_exists,
                  fmt::format("'{}' already exists{}", node.name, joined ? "" : ", and has not joined yet"),
                  fmt::format("{}, evict the node before you add it again: holdfast node evict {}",
                              joined ? "If its machine is replaced" : "If its token is lost", node.name));
  }
  RETURN_IF_ERROR(check_new_name(object_, taken));
  if (!is_alphanumeric(object_, "-._"))
    return refuse(ErrorCode::invalid_argument, "the name is not allowed",
                  "Use only letters, digits, '-', '.', '_'");
  HOLDFAST_TRY(auto addresses, new_addresses());

  const uint64_t id = next_node_id(tree_);
  if (id > nodes_max)
    return refuse(
        ErrorCode::full,
        fmt::format("all 64 node ids are used, {} of them by evicted nodes", nodes_max - taken.size()),
        "Create a new cluster and restore a backup. Node ids are part of disk keys, so they are never "
        "reused");

  std::string key = node_path(NodeId{id});
  change_structure();
  edit_.require_absent(key);
  edit_.set("cluster", cluster::NextNode, id + 1);
  edit_.set(key, node::Name, object_).set(key, node::Addresses, addresses);
  for (const auto name : Names{node::Fingerprint, node::EnrollmentHash}) {
    const api::Property* p = given(name);
    if (!p || p->value().empty()) continue;
    if (!is_sha256(p->value()))
      return refuse(ErrorCode::invalid_argument, fmt::format("{} is not a SHA-256 hash", std::string(name)),
                    "Use 64 hexadecimal digits");
    if (p->name() == node::Fingerprint) {
      if (tree_.exists("revoked/" + p->value()))
        return refuse(ErrorCode::permission, "the certificate was revoked",
                      "Create a new certificate on that node");
      edit_.require_absent("revoked/" + p->value());
      for (const auto& node : all_nodes(tree_))
        if (tree_.get(node.key, node::Fingerprint) == p->value())
          return refuse(ErrorCode::already_exists, fmt::format("node '{}' has this certificate", node.name));
    }
    edit_.set(key, name, p->value());
  }
  if (const api::Property* p = given(node::EnrollmentExpires)) {
    Property expires;
    expires.name = p->name(), expires.kind = PropertyType::number, expires.max = UINT64_MAX;
    auto value = parse_value(expires, input_of(*p));
    if (!value) return refuse(value.error());
    if (value->number() <= context_.wall_time_ms)
      return refuse(ErrorCode::invalid_argument, "EnrollmentExpires is in the past",
                    "Specify a future time in milliseconds since 1970");
    edit_.set(key, p->name(), *value);
  }
  if (const api::Property* p = given(node::Port)) {
    auto value = parse_value(*find_property(Scope::node, {}, node::Port), input_of(*p));
    if (!value) return refuse(value.error());
    edit_.set(key, node::Port, *value);
  }
  if (const api::Property* p = given(node::Description))
    RETURN_IF_ERROR(set_property(Scope::node, {}, key, *p));
  if (tree_.exists("unconfirmed")) edit_.require_key("unconfirmed").create(deleted_before_undo(key));
  take_former_places(NodeId{id});
  if (last_evictions(tree_).contains(object_)) exclude_from_fencing(object_);
  taken.push_back(object_);
  if (const auto witnesses = witnesses_of(tree_); is_in(witness_on(object_), witnesses))
    add_remark(
        fmt::format("After the node has joined, format its witness with: {}", quorum_set_command(witnesses)));
  else if (witnesses.size() == 1 && !node_of_witness(witnesses.front()).empty())
    add_remark(fmt::format("After the node has joined, add witnesses with: {}",
                           recommended_set_command(taken, witnesses)));
  plan_.text = std::to_string(id);
  return {};
}

// Refuses a departure that a service is known not to survive. Any other risk causes a warning or a wait.
Status Planner::accept_risk(const std::string& group, const Takeover& takeover) {
  const Risk& risk = *takeover.risk;
  const bool is_known = risk.certainty == Risk::Certainty::known;
  if (is_known && !command_.force()) {
    const bool has_no_node = takeover.moves && takeover.to.is_none();
    const std::string next = !risk.next.empty() ? risk.next
                             : has_no_node      ? "Start or resume another node, or take the group offline"
                                                : "Correct that, or take the group offline";
    return refuse(ErrorCode::busy,
                  fmt::format("{}: {}",
                              has_no_node ? fmt::format("no other node can take group '{}'", group)
                                          : fmt::format("group '{}' would not continue", group),
                              risk.text),
                  next + ". To proceed without the service, add --force");
  }
  if (risk.certainty != Risk::Certainty::unchecked)
    add_warning(fmt::format("group '{}' {} not continue elsewhere: {}", group, is_known ? "would" : "may",
                            risk.text));
  else if (!command_.force())
    plan_.pending_checks = risk.text;
  return {};
}

Status Planner::plan_drain(const NodeRecord& node, Departure how) {
  const Wait::Kind kind = how == Departure::stop ? Wait::Kind::node_gone : Wait::Kind::node_empty;
  ClusterContext context = situation();
  context.live = context_.live;
  if (const auto risk = quorum_risk(context, NodeSet::of(node.id), how)) {
    if (how == Departure::stop && !command_.force())
      return refuse(ErrorCode::busy, risk->text,
                    "Start the other nodes, and repair or add witnesses: holdfast quorum status. With "
                    "--force, all groups stop when this machine is switched off");
    add_warning(risk->text + ", so all groups stop if that machine is switched off");
  }
  Situation now = situation();
  std::map<std::string, NodeId> destinations;
  const auto found = Takeovers(context).after(NodeSet::of(node.id), how);
  std::vector<std::pair<std::string, Takeover>> takeovers(found.begin(), found.end());
  // The risk of a dependent is only an effect, so a refusal names its cause first.
  std::stable_partition(takeovers.begin(), takeovers.end(),
                        [](const auto& entry) { return entry.second.moves && entry.second.to.is_none(); });
  const auto runs_or_starts = [&](const failover::GroupFacts& group) {
    return failover::is_running(tree_, group.name, context_.members) ||
           (failover::should_run(tree_, group.name) && !group.maintenance &&
            !lasting_hindrance(tree_, group.name, context_.members));
  };
  for (const auto& [name, takeover] : takeovers) {
    const auto group = failover::read_group(tree_, name);
    const bool runs = runs_or_starts(group);
    const bool leaves = group.owner == node.id || group.move_to == node.id;
    // A group that gives way to a rival stops by its own settings.
    const bool gives_way = !leaves && takeover.moves;
    if (takeover.risk && gives_way && runs)
      add_warning(fmt::format("group '{}' must give way: {}", name, takeover.risk->text));
    else if (takeover.risk && (runs || !group.repair.empty()))
      RETURN_IF_ERROR(accept_risk(name, takeover));
    if (!leaves) continue;
    if (!takeover.to.is_none()) now.assume(name, destinations[name] = takeover.to);
    // Each drain tries all nodes again.
    if (!group.moving()) failover::forget_failed_move(tree_, name, &edit_);
    if (!runs) continue;
    plan_.wait.objects.push_back(name);
    await_return(name);
  }
  // A group that has just left the node still needs it as its way back.
  for (const auto& name : tree_.children("groups"))
    if (const auto group = failover::read_group(tree_, name);
        group.return_to == node.id && !is_in(name, plan_.wait.objects) && failover::should_run(tree_, name) &&
        runs_or_starts(group)) {
      plan_.wait.objects.push_back(name);
      await_return(name);
    }
  note_moves(now, destinations);
  // Without DrainOnShutdown, the groups start only after this node has left, so it cannot wait for them.
  if (kind == Wait::Kind::node_gone && node.id == context_.self &&
      !tree_.get("cluster", cluster::DrainOnShutdown)) {
    plan_.wait.others.clear();
    if (!destinations.empty())
      add_remark(
          "DrainOnShutdown is 0, so the groups start only now. Check them on another node with: holdfast "
          "status");
  }
  wait_for(kind, {}, node.id);
  return {};
}

Status Planner::node_pause() {
  RETURN_IF_ERROR(only_properties({"Drain"}));
  HOLDFAST_TRY(NodeRecord node, need_node(object_));
  HOLDFAST_TRY(bool drain, flag("Drain", false));
  edit_.require_key(node.key);
  put(node.key, node::Paused, 1);
  if (!drain) return {};
  if (!context_.members.contains(node.id))
    return refuse(ErrorCode::busy, "the node is down, so it cannot be drained",
                  "Pause the node without --drain");
  rely_on(node.key, node::Paused);
  put(node.key, node::Draining, 1);
  return plan_drain(node, Departure::drain);
}

Status Planner::node_resume() {
  RETURN_IF_ERROR(only_properties({}));
  HOLDFAST_TRY(NodeRecord node, need_node(object_));
  edit_.require_key(node.key);
  for (const auto name : Names{node::Paused, node::Draining}) {
    rely_on(node.key, name);
    drop(node.key, name);
  }
  for (const auto name : Names{node::QuarantinedUntil, node::Departures, node::DeparturesSince})
    drop(node.key, name);
  return {};
}

Status Planner::node_stop() {
  RETURN_IF_ERROR(only_properties({}));
  HOLDFAST_TRY(NodeRecord node, need_node(object_));
  if (!context_.members.contains(node.id)) return refuse(ErrorCode::busy, "the node is already down");
  bool is_last = true;
  for (const NodeId other : context_.members - NodeSet::of(node.id)) {
    rely_on(node_path(other), node::Stopping);
    is_last = is_last && tree_.get(node_path(other), node::Stopping) && !command_.force();
  }
  if (is_last)
    return refuse(ErrorCode::busy, "the node is the last running node",
                  "Stop the whole cluster with: holdfast cluster shutdown");
  if (!command_.force()) require_same_majority(tree_, node.id, &edit_);
  edit_.require_key(node.key);
  put(node.key, node::Stopping, 1);
  return plan_drain(node, Departure::stop);
}

// Returns "INDEX PROPERTY KEY" for each list that names the node, and "NUMBER DefaultOwner KEY" for each
// group that starts there.
std::vector<std::string> Planner::places_of(const NodeRecord& node) const {
  std::vector<std::string> out;
  const auto add = [&](uint64_t at, std::string_view property, const std::string& key) {
    out.push_back(std::to_string(at) + " " + std::string(property) + " " + key);
  };
  const auto look = [&](const std::string& key, const ListField& property) {
    const auto list = tree_.get(key, property);
    const auto at = std::find(list.begin(), list.end(), node.name);
    if (at != list.end()) add(static_cast<uint64_t>(at - list.begin()), property, key);
  };
  for (const auto& group : tree_.children("groups")) {
    look(group_path(group), group::PreferredOwners);
    if (tree_.get(group_path(group), group::DefaultOwner) == node.id.value)
      add(node.id.value, group::DefaultOwner, group_path(group));
  }
  for (const auto& resource : tree_.children("resources"))
    if (!failover::belongs_to_instance(tree_, resource))
      look(resource_path(resource), resource::PossibleOwners);
  return out;
}

// A new node inherits the list entries of the evicted node with the same name.
void Planner::take_former_places(NodeId now) {
  for (const auto& place : tree_.get(last_evictions(tree_)[object_], revoked::WasIn))
    take_former_place(now, place);
}

void Planner::take_former_place(NodeId now, const std::string& place) {
  const size_t first = place.find(' '), second = place.find(' ', first + 1);
  if (second == std::string::npos) return;
  const std::string property = place.substr(first + 1, second - first - 1), key = place.substr(second + 1);
  uint64_t at = 0;
  std::from_chars(place.data(), place.data() + first, at);
  if (property == group::DefaultOwner) {
    if (tree_.get(key, group::DefaultOwner) != at) return;
    edit_.set(key, group::DefaultOwner, now.value);
  } else {
    auto list = tree_.list(key, property);
    // An empty list of possible owners already includes every node.
    const bool everybody = list.empty() && property == resource::PossibleOwners;
    if (!tree_.exists(key) || everybody || is_in(object_, list)) return;
    list.insert(list.begin() + static_cast<ptrdiff_t>(std::min<uint64_t>(at, list.size())), object_);
    edit_.set(key, property, list);
  }
  rely_on(key, property);
  plan_.remark = fmt::format("{} inherits the owner-list entries of the evicted node of that name", object_);
}

// A PossibleOwners list must not become empty, because that would allow all nodes.
Status Planner::forget_in_lists(const NodeRecord& node) {
  auto without = [&](const std::string& key, std::string_view name) {
    auto list = tree_.list(key, name);
    list.erase(std::remove(list.begin(), list.end(), node.name), list.end());
    return list;
  };
  for (const auto& group : tree_.children("groups")) {
    std::string key = group_path(group);
    if (tree_.find_value(key, group::PreferredOwners))
      put(key, group::PreferredOwners, without(key, group::PreferredOwners));
    if (tree_.get(key, group::MoveTo) == node.id.value) drop(key, group::MoveTo);
  }
  for (const auto& resource : tree_.children("resources")) {
    std::string key = resource_path(resource);
    if (const std::string said = feedback_key(resource, node.id); tree_.exists(said)) edit_.remove(said);
    auto before = tree_.get(key, resource::PossibleOwners), after = without(key, resource::PossibleOwners);
    if (before.size() == after.size() || failover::belongs_to_instance(tree_, resource)) continue;
    if (after.empty() && context_.replaces_node) continue;
    if (after.empty())
      return refuse(ErrorCode::busy, fmt::format("resource '{}' has no other possible owner", resource),
                    "Change its PossibleOwners or delete it. For a new machine, run: holdfast node replace " +
                        node.name);
    edit_.set(key, resource::PossibleOwners, after);
  }
  return {};
}

// The next owner preempts the keys of this node.
void Planner::free_group(const std::string& group, NodeId node) {
  const std::string key = group_path(group);
  for (const auto name : Names{group::Owner, group::Failed, group::FailedSince, group::StuckGeneration})
    drop(key, name);
  put(key, group::PreviousOwner, node.value);
}

Status Planner::node_evict() {
  RETURN_IF_ERROR(only_properties({}));
  HOLDFAST_TRY(NodeRecord node, need_node(object_));
  if (all_nodes(tree_).size() == 1)
    return refuse(ErrorCode::busy, "the node is the only node of the cluster",
                  "Remove the cluster with: holdfast cluster destroy");
  if (context_.members.contains(node.id) && context_.members.size() == 1)
    return refuse(ErrorCode::busy, "the node is the only running node",
                  "Start another node, and run the command there");
  if (context_.members.contains(node.id) && !command_.force())
    return refuse(ErrorCode::busy, "the node is up",
                  fmt::format("Add --force, or stop the node first: holdfast node stop {}", node.name));
  // --force does not apply, because only a rebuild could start the cluster again.
  ClusterContext now = situation();
  now.live = context_.live;  // The database gets a broken path only after a second.
  if (majority_needs(tree_, context_.members, node.id) ||
      (is_in(witness_on(node.name), witnesses_of(tree_)) && context_.members.contains(node.id) &&
       quorum_risk(now, NodeSet::of(node.id), Departure::stop)))
    return refuse(ErrorCode::busy, "the quorum needs the witness on this node",
                  fmt::format("Move the witness first: {}", set_command_without(tree_, node.id)));
  require_same_majority(tree_, node.id, &edit_);
  if (is_in(witness_on(node.name), witnesses_of(tree_)))
    add_remark(
        fmt::format("The witness on this node no longer counts. Add a node with the same name, or run: {}",
                    set_command_without(tree_, node.id)));
  std::vector<std::string> owned, instances;
  for (const auto& group : tree_.children("groups")) {
    if (tree_.get(group_path(group), group::Owner) == node.id.value)
      (failover::is_instance(tree_, group) ? instances : owned).push_back(group);
    for (const auto reference : Names{group::Owner, group::MoveTo}) rely_on(group_path(group), reference);
  }
  if (!owned.empty() && context_.members.contains(node.id))
    return refuse(
        ErrorCode::busy, fmt::format("the node still owns {}", quoted_list(owned)),
        fmt::format("Move each group away first: holdfast group move {}", shell_word(owned.front())));
  for (const auto& group : owned)
    for (const auto& resource : tree_.resources_of(group))
      if (tree_.exists(failover::left_path(resource, node.id)) && !command_.force())
        return refuse(
            ErrorCode::busy,
            fmt::format("resource '{}' failed to stop on the node, and would then also start elsewhere",
                        resource),
            "If the machine is permanently switched off, add --force");
  if (!command_.force())
    for (const auto& group : owned) RETURN_IF_ERROR(check_no_reset_wait(group));
  if (in_maintenance(tree_, node.id))
    return refuse(ErrorCode::busy,
                  fmt::format("the node is in maintenance {}", maintenance_end(tree_, node.id)),
                  fmt::format("Leave maintenance first: holdfast node maintenance {} --off", node.name));
  rely_on(node.key, node::MaintenanceChanges);
  rely_on(node.key, node::Joins);
  for (const auto& group : owned) free_group(group, node.id);
  if (tree_.get("cluster", cluster::QuorumMoveTo) == node.id.value)
    return refuse(ErrorCode::busy, "the quorum is being moved to the node",
                  "Wait for that move, or move the quorum to another node");
  change_structure();
  rely_on("cluster", cluster::QuorumMoveTo);
  rely_on(node.key, node::Fingerprint);
  rely_on(node.key, node::FormerFingerprints);
  const auto places = places_of(node);
  RETURN_IF_ERROR(forget_in_lists(node));
  forget_fence_settings(node.name);
  if (tree_.exists("unconfirmed")) edit_.require_key("unconfirmed").create(deleted_before_undo(node.key));
  for (const auto& instance : instances) failover::remove_instance(tree_, instance, &edit_);
  edit_.remove(node.key);
  // A node that never joined has no certificate, but lists may name it.
  const std::string fingerprint = tree_.get(node.key, node::Fingerprint);
  const std::string former =
      "revoked/" + (valid_component(fingerprint) ? fingerprint : "node-" + std::to_string(node.id.value));
  if (valid_component(fingerprint) || !places.empty() || last_evictions(tree_).contains(node.name))
    edit_.set(former, revoked::Node, node.name);
  if (!places.empty()) edit_.set(former, revoked::WasIn, places);
  // Open sessions may use an earlier certificate.
  for (const auto& older : tree_.get(node.key, node::FormerFingerprints))
    if (valid_component(older)) edit_.create("revoked/" + older);
  wait_for(Wait::Kind::node_gone, {}, node.id);
  return {};
}

}  // namespace holdfast::core
