#include "core/failover/placement/placement_snapshot.h"

#include <algorithm>

#include "core/failover/placement/policy.h"
#include "core/failover/placement/relation_state.h"
#include "model/properties/fields.h"
#include "model/state/facts.h"
#include "model/state/supervised.h"
#include "model/time/wall_time.h"

namespace holdfast::core {

PlacementSnapshot::PlacementSnapshot(const Tree& tree, NodeSet members, uint64_t wall_ms,
                                     const std::function<Load(NodeId)>& load_of)
    : tree_(tree), members_(members), relations_(tree), wall_ms_(wall_ms) {
  for (const auto& record : all_nodes(tree)) {
    CandidateNode node;
    node.id = record.id;
    node.name = node_name(tree, record.id);
    node.fitness = general_fitness(record.id, members);
    node.quarantined = failover::is_quarantined(tree, record.id, wall_ms);
    if (load_of && members.contains(record.id)) node.load = load_of(record.id);
    ids_.emplace(node.name, node.id);
    if (auto missing = tree.get(record.key, node::Unreachable); !missing.empty())
      unreachable_[node.id] = std::move(missing);
    if (members.contains(record.id)) connectivity_[record.id] = by_group(read_connectivity(tree, record.id));
    nodes_.push_back(std::move(node));
  }
  tree.visit_children("groups", [&](std::string_view name, const Tree::Key& key) {
    GroupHere group;
    group.at = failover::next_owner(tree, key, members);
    if (!members.contains(group.at)) group.at = {};
    group.counts = key.number(group::PersistentState) != 0 && !key.get(group::Failed) &&
                   key.find(group::InstanceOf) == nullptr;
    group.classes = key.get(group::AntiAffinityClassNames);
    group.takes_room =
        !group.classes.empty() && failover::excludes_classmates(tree, std::string(name), members);
    count(groups_.emplace_hint(groups_.end(), name, std::move(group))->second, 1);
  });
}

void PlacementSnapshot::count(const GroupHere& group, int by) {
  if (group.at.is_none() || group.at.value > nodes_max) return;
  NodeHere& here = here_[group.at.value];
  if (group.counts) here.groups += static_cast<uint64_t>(by);
  if (!group.takes_room) return;
  for (const auto& name : group.classes) here.classes[name] += by;
}

void PlacementSnapshot::decided(const std::string& group, NodeId to) {
  auto it = groups_.find(group);
  if (it == groups_.end()) return;
  count(it->second, -1);
  it->second.at = to;
  count(it->second, 1);
}

GroupConnectivity PlacementSnapshot::own_connectivity(const std::string& group, NodeId node) const {
  const auto report = connectivity_.find(node);
  if (report == connectivity_.end()) return {};
  const auto entry = report->second.find(group);
  return entry == report->second.end() ? GroupConnectivity() : entry->second;
}

GroupConnectivity PlacementSnapshot::connectivity(const std::string& group, NodeId node) const {
  GroupConnectivity sum = own_connectivity(group, node);
  for (const auto& follower : relations_.of(group).followers) {
    const GroupConnectivity part = own_connectivity(follower, node);
    sum.confirmed = sum.confirmed || part.confirmed;
    sum.severity += part.severity;
    sum.current_severity += part.current_severity;
    if (sum.why.empty()) sum.why = part.why;
  }
  return sum;
}

bool PlacementSnapshot::has_neighbour(const std::string& group, NodeId node) const {
  const auto self = groups_.find(group);
  if (self == groups_.end()) return false;
  const NodeHere& here = here_[node.value];
  return std::ranges::any_of(self->second.classes, [&](const std::string& name) {
    const auto it = here.classes.find(name);
    return it != here.classes.end() &&
           it->second > (self->second.at == node && self->second.takes_room ? 1 : 0);
  });
}

Fitness PlacementSnapshot::general_fitness(NodeId id, NodeSet members) const {
  const Tree::Key& key = tree_.key(node_path(id));
  if (!members.contains(id)) return {Unfit::down, {}};
  if (key.get(node::Stopping)) return {Unfit::leaving, {}};
  if (key.get(node::Draining)) return {Unfit::draining, {}};
  if (key.get(node::Paused)) return {Unfit::paused, {}};
  return {};
}

std::vector<PlacementSnapshot::Demand> PlacementSnapshot::demands_of(
    const std::vector<std::string>& resources) const {
  std::vector<Demand> out;
  for (const auto& resource : resources) {
    const std::string path = resource_path(resource);
    const bool has_feedback = tree_.exists(path + "/Feedback");
    const bool awaits_reset = tree_.get(group_path(tree_.get(path, resource::Group)), group::AwaitReset);
    out.push_back({resource,
                   has_feedback || awaits_reset ||
                       tree_.find_value(path, resource::PossibleOwners) != nullptr ||
                       tree_.get(path, resource::FilesOn) != 0,
                   has_feedback});
  }
  return out;
}

void PlacementSnapshot::judge(CandidateNode* node, const std::vector<Demand>& demands) const {
  if (!node->fitness.ok()) return;
  const auto missing = unreachable_.find(node->id);
  for (const auto& demand : demands) {
    if (demand.restricted)
      node->fitness = failover::permission_to_start(tree_, demand.resource, node->id, wall_ms_);
    if (!node->fitness.ok()) return;
    if (missing != unreachable_.end() && is_in(demand.resource, missing->second) &&
        !failover::is_unproven(tree_, demand.resource))
      node->out_of_reach = demand.resource;
  }
  for (const auto& demand : demands) {
    if (!demand.has_feedback) continue;
    const Tree::Key* said =
        tree_.find(resource_path(demand.resource) + "/Feedback/" + std::to_string(node->id.value));
    if (said == nullptr || said->number(feedback::Until, UINT64_MAX) <= wall_ms_) continue;
    const std::string words = said->get(feedback::Text);
    std::string who = "resource '" + demand.resource + "'" + (words.empty() ? "" : ": " + words);

    const auto score =
        static_cast<uint32_t>(std::min<uint64_t>(said->number(feedback::Score, score_best), score_best));
    if (score < node->score) node->score = score, node->score_text = std::move(who);
  }
}

std::vector<std::string> PlacementSnapshot::able(const std::string& group,
                                                 const std::vector<std::string>& resources) const {
  std::vector<std::string> names;
  const auto asked =
      question(group, resources, PlacementCause::manual, {},
               {.only = {}, .despite_pause = !relations_.of(group).leader.empty(), .follower = {}});
  for (const auto& node : asked.nodes)
    if (node.can_take(asked.enforced)) names.push_back(node.name);
  return names;
}

PlacementQuestion PlacementSnapshot::question(const std::string& group,
                                              const std::vector<std::string>& resources, PlacementCause cause,
                                              NodeSet excluded, const Options& options) const {
  const Tree::Key& key = tree_.key(group_path(group));
  PlacementQuestion q;
  q.cause = cause;
  q.owner = NodeId{key.get(group::Owner)};
  q.home = NodeId{key.get(group::DefaultOwner)};
  q.enforced = tree_.get("cluster", cluster::ClusterEnforcedAntiAffinity) != 0;
  for (const auto& name : key.get(group::PreferredOwners))
    if (auto it = ids_.find(name); it != ids_.end()) q.preferred.push_back(it->second);
  const auto demands = demands_of(resources);
  const auto self = groups_.find(group);
  // A connectivity move must help the group that causes it, and the unit as a whole. A move for a follower
  // must not harm the leader, which would move back at once.
  const std::string& unhealthy = options.follower.empty() ? group : options.follower;
  const uint32_t own_severity = own_connectivity(unhealthy, q.owner).current_severity;
  const uint32_t leader_severity = own_connectivity(group, q.owner).current_severity;
  const uint32_t unit_severity = connectivity(group, q.owner).current_severity;
  for (const auto& known : nodes_) {
    if (!options.only.is_none() && known.id != options.only) continue;
    CandidateNode& node = q.nodes.emplace_back(known);
    if (options.despite_pause && is_in(node.fitness.unfit, std::array{Unfit::paused, Unfit::draining}))
      node.fitness = {};
    judge(&node, demands);
    if (node.fitness.ok() && excluded.contains(node.id))
      node.fitness = {Unfit::excluded, node.id == q.owner ? "" : "was tried before"};
    node.neighbour = has_neighbour(group, node.id);
    apply_relations(group, options, &node);
    const GroupConnectivity reported = connectivity(group, node.id);
    node.connectivity = reported.severity;
    if (reported.severity != 0) node.connectivity_text = reported.why;
    const auto helps_unit = [&] {
      return reported.severity < unit_severity &&
             own_connectivity(group, node.id).severity <= leader_severity;
    };
    const bool is_better = reported.confirmed && node.out_of_reach.empty() &&
                           own_connectivity(unhealthy, node.id).severity < own_severity &&
                           (options.follower.empty() || helps_unit());
    if (cause == PlacementCause::connectivity && node.fitness.ok() && !is_better)
      node.fitness = {Unfit::no_better, {}};
    const NodeHere& here = here_[node.id.value];
    const bool is_here = self != groups_.end() && self->second.at == node.id;
    node.groups = here.groups - (is_here && self->second.counts ? 1 : 0);
  }
  return q;
}

}  // namespace holdfast::core
