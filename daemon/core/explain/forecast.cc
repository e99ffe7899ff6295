#include "core/explain/forecast.h"

#include <algorithm>

#include "base/version.h"
#include "core/commands/plan.h"
#include "core/failover/placement/policy.h"
#include "core/failover/placement/relation_state.h"
#include "core/failover/scheduler/group_scheduler.h"
#include "core/fencing/fencing_status.h"
#include "model/lun/store.h"
#include "model/properties/fields.h"
#include "model/relations/parallel.h"
#include "model/schema/objects.h"
#include "model/state/facts.h"

namespace holdfast::core {
namespace {

using namespace objects;

constexpr Duration horizon = Duration::seconds(600);
constexpr Instant begin{3'600'000'000'000};  // The members joined an hour ago.
constexpr int turns_max = 200;               // A scheduler bug must not cause an endless loop.

// The simulated cluster. It commits updates at once, and its owners always release and start their groups.
class ImaginedCluster : public FailoverHost {
 public:
  ImaginedCluster(const ClusterContext& around, uint64_t wall_ms)
      : around_(around), wall_ms_(wall_ms), tree_(around.tree) {}

  Status command(const api::Command& command, const std::string& who) {
    CommandContext context{locker_, members_, {}, wall_time_ms(), who, around_.load_of};
    for (NodeId id : members_) context.version_max[id] = protocol_version_max;
    HOLDFAST_TRY(const CommandPlan plan, plan_command(tree_, command, context));
    RETURN_IF_ERROR(tree_.check(plan.transaction));
    apply(plan.transaction);
    return {};
  }
  void start_node(NodeId node) {
    const std::string key = node_path(node);
    apply(Edit().unset(key, node::Stopping).set(key, node::Joins, tree_.get(key, node::Joins) + 1).done());
  }
  void set_members(NodeSet members) {
    members_ = members;
    locker_ = members.empty() ? NodeId{} : *members.begin();
  }
  void play(GroupScheduler& group_scheduler) {
    for (int turn = 0; turn < turns_max; ++turn) {
      const uint64_t before = sequence_;
      group_scheduler.look_again();
      group_scheduler.evaluate(now_);
      obey();
      if (sequence_ != before) continue;
      const Instant next = std::max(group_scheduler.next_deadline(), now_ + Duration::milliseconds(1));
      if (next > begin + horizon) return;
      now_ = next;
    }
  }
  Instant now() const { return now_; }
  // Names the running groups that their relations stop, or restart on the same node.
  void warn_of_interruptions(api::Forecast* out) const {
    const failover::Relations relations(tree_);
    failover::RelationState related(tree_, relations, members_, wall_time_ms());
    for (const auto& [name, first_cause] : interruptions_) {
      if (failover::is_stopped(around_.tree, around_.tree.resources_of(name), around_.members) ||
          !failover::should_run(tree_, name))
        continue;
      const std::string path = group_path(name);
      if (const std::string& cause = related.stop_cause(name); !cause.empty())
        out->add_warnings(fmt::format("group '{}' would stay offline: {}", name, cause));
      else if (tree_.get(path, group::Owner) == around_.tree.get(path, group::Owner))
        out->add_warnings(fmt::format("group '{}' would restart: {}", name, first_cause));
    }
  }
  const Tree& database() const override { return tree_; }
  NodeSet members() const override { return members_; }
  uint64_t wall_time_ms() const override { return wall_ms_ + static_cast<uint64_t>((now_ - begin).ms()); }

 private:
  void apply(const Transaction& transaction) { tree_.apply(transaction, Sequence{++sequence_}); }

  // Acts as the executors would without any failure.
  void obey() {
    Edit edit;
    suppose_resets(tree_, members_, &edit);
    const failover::Relations relations(tree_);
    failover::RelationState related(tree_, relations, members_, wall_time_ms());
    for (const auto& [name, resources] : failover::index_groups(tree_)) {
      const auto group = failover::read_group(tree_, name);
      if (!group.exists || !members_.contains(group.owner)) continue;
      const std::string cause = group.maintenance ? "" : related.stop_cause(name);
      if (!cause.empty()) interruptions_.try_emplace(name, cause);
      if (group.moving() && !group.released())
        edit.set(group_path(name), group::ReleasedGeneration, group.generation);
      if (group.moving() || group.failed || failover::awaits_cold_start(tree_, group)) continue;
      if (failover::is_stopped(tree_, resources, members_) &&
          !failover::permission_to_start(tree_, resources, group.owner, wall_time_ms()).ok())
        continue;
      for (const auto& resource : resources) {
        const std::string key = resource_path(resource);
        const uint64_t state = wanted_online(tree_, resource) && cause.empty() ? 2 : 3;
        if (tree_.get(key, resource::StateGeneration) != group.generation ||
            tree_.get(key, resource::State) != state)
          edit.set(key, resource::State, state).set(key, resource::StateGeneration, group.generation);
        if (tree_.find_value(key, resource::RestartRequest) != nullptr)
          edit.unset(key, resource::RestartRequest);
      }
    }
    if (!edit.empty()) apply(edit.done());
  }

  NodeId self() const override { return locker_; }
  bool is_locker() const override { return true; }
  bool ready() const override { return true; }
  Instant guard_until() const override { return {}; }
  uint16_t cluster_tag() const override { return 0; }
  Load load_of(NodeId node) const override { return around_.load_of ? around_.load_of(node) : Load{}; }
  bool sound(NodeId) const override { return true; }
  void propose(const Transaction& transaction, std::string,
               std::function<void(const Status&)> done) override {
    const Status legal = tree_.check(transaction);
    if (legal) apply(transaction);
    if (done) done(legal);
  }
  void order(monitor::Order) override {}
  void event(std::string, std::string, std::string, std::string, std::string) override {}

  const ClusterContext& around_;
  uint64_t wall_ms_;
  Tree tree_;
  NodeSet members_;
  NodeId locker_;
  std::map<std::string, std::string> interruptions_;  // The first stop cause of each group.
  Instant now_ = begin;
  uint64_t sequence_ = uint64_t{1} << 60;  // Newer than every sequence in the copy.
};

Result<NodeSet> named(const Tree& tree, const google::protobuf::RepeatedPtrField<std::string>& names) {
  NodeSet out;
  for (const auto& name : names) {
    auto node = find_node(tree, name);
    if (!node)
      return fail(ErrorCode::not_found, fmt::format("Cannot show a preview: there is no node '{}'", name), 0,
                  "List the nodes with: holdfast node list");
    out.add(node->id);
  }
  return out;
}

}  // namespace

Result<api::Forecast> forecast(const ClusterContext& around, const api::WhatIf& supposed,
                               const std::string& who) {
  HOLDFAST_TRY(const NodeSet gone, named(around.tree, supposed.fail()));
  HOLDFAST_TRY(const NodeSet back, named(around.tree, supposed.start()));
  ImaginedCluster cluster(around, supposed.wall_time_ms() != 0 ? supposed.wall_time_ms() : around.wall_ms);
  cluster.set_members(around.members);
  for (const auto& command : supposed.commands()) RETURN_IF_ERROR(cluster.command(command, who));

  const NodeSet after = (around.members - gone) | back;
  if (after.empty())
    return fail(ErrorCode::busy,
                "Cannot show a preview: no node would be left, so every group would be down");
  GroupScheduler group_scheduler(cluster);
  // Run the scheduler on a node that is a member before and after the change, if possible.
  const NodeSet both = around.members & after;
  cluster.set_members(both.empty() ? after : both);
  group_scheduler.on_view(around.members, {}, around.members, Instant{1});
  cluster.set_members(after);
  if (after != around.members)
    group_scheduler.on_view(around.members, around.members - after, after, cluster.now());
  for (const NodeId node : back - around.members) cluster.start_node(node);
  api::Forecast out;
  warn_of_reset_waits(cluster.database(), after, &out);
  cluster.play(group_scheduler);

  out.set_wall_time_ms(cluster.wall_time_ms());
  for (const auto& group : cluster.database().children("groups")) {
    const std::string key = group_path(group);
    const Tree& now = cluster.database();
    if (failover::is_instance(now, group)) continue;
    const NodeId from{around.tree.get(key, group::Owner)}, to{now.get(key, group::Owner)};
    const bool homeless = !to.is_none() && !after.contains(to);
    if (from == to && !homeless) {
      out.add_unchanged(group);
      continue;
    }
    for (const auto& resource : around.tree.resources_of(group))
      if (auto unsaved = unsaved_warning(around.tree, resource, around.tree.get(key, group::Generation));
          !unsaved.empty())
        out.add_warnings(std::move(unsaved));
    auto* move = out.add_moves();
    move->set_group(group);
    move->set_from(from.is_none() ? "" : node_name(now, from));
    move->set_to(homeless ? "" : node_name(now, to));
    move->set_reason(now.get(key, group::Reason));
  }
  cluster.warn_of_interruptions(&out);
  return out;
}

}  // namespace holdfast::core
