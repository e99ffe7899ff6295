#include "core/failover/scheduler/group_scheduler.h"

#include <algorithm>

#include "model/properties/bounds.h"

namespace holdfast::core {
namespace {

// Entries of busy_ that no group can have.
constexpr const char* all_instances = "/instances";
constexpr const char* all_returns = "/returns";

// Serializes the edit with all commands that create, delete, start or stop a parallel group.
void count_change(const Tree& tree, Edit& edit, const NumberField& counter) {
  if (const Value* value = tree.find_value("cluster", counter))
    edit.require_equal("cluster", counter, *value);
  else
    edit.require_unset("cluster", counter);
  edit.set("cluster", counter, tree.get("cluster", counter) + 1);
}

}  // namespace

// Earlier proposals may be lost or late. Their preconditions make that safe.
void GroupScheduler::on_view(NodeSet previous, NodeSet removed, NodeSet members, Instant now) {
  look_again();
  busy_.clear();
  uncommitted_.clear();
  const bool here_before = previous.contains(host_.self());
  if (!here_before) seen_since_.clear();
  for (const NodeId id : removed) seen_since_.erase(id);
  for (const NodeId id : members) seen_since_.emplace(id, now);
  if (!here_before) departures_.clear();
  for (auto& [id, departure] : departures_) departure.is_proposed = false;
  for (const NodeId id : removed) departures_[id] = {};
  if (!here_before && members == NodeSet::of(host_.self())) has_formed_ = true;
  arrivals_until_ = {};
  joined_ = joined_ | (here_before ? members - (previous - removed) : NodeSet::of(host_.self()));
}

void GroupScheduler::on_committed(const std::vector<ChangeNotice>& notices, Instant now) {
  dirty_groups_.add_changed(host_.database(), notices);
  // The end of a drain or of poor connectivity counts as a return, so FailbackDelay starts again.
  for (const auto& notice : notices)
    if ((notice.name == node::Draining || notice.name == node::ConnectivityProblems) &&
        notice.kind == ChangeNotice::Kind::value_deleted)
      for (const NodeId id : host_.members())
        if (notice.key == node_path(id)) recovered_at_[id] = now;
}

ClusterContext GroupScheduler::context(Instant now) const {
  ClusterContext context{host_.database(), host_.members(), host_.wall_time_ms(),
                         [this](NodeId id) { return host_.load_of(id); }};
  for (const auto& [id, seen] : seen_since_) {
    Instant since = host_.member_since(id).is_never() ? seen : host_.member_since(id);
    if (recovered_at_.contains(id)) since = std::max(since, recovered_at_.at(id));
    context.available_for.emplace(id, now - since);
    if (!host_.sound(id)) context.unsound.add(id);
  }
  context.reports_left = [this](NodeId id, const std::string& name) { return host_.reports_left(id, name); };
  return context;
}

size_t GroupScheduler::evaluate(Instant now) {
  wake_at_ = Instant::infinite();
  if (!host_.ready() || !host_.is_locker()) return 0;
  count_departures();
  prepare_cold_start();
  if (arrivals_until_.is_never()) arrivals_until_ = now + arrival_max;
  if (now < arrivals_until_ && !host_.arriving().empty()) {
    wake_at_ = std::min(wake_at_, arrivals_until_);
    return 0;
  }
  if (!busy_.contains(all_returns))
    if (const Edit returns = record_returns(host_.database(), host_.members(), joined_); !returns.empty())
      propose({all_returns}, returns.done(), "record the return of nodes for failback");

  const auto groups = dirty_groups_.take(host_.database());
  Situation situation(context(now), &dirty_groups_.relations(), uncommitted_);
  const auto decisions = decide(situation, groups, busy_);
  propose_batch(decisions);
  for (const Decision& decision : decisions) {
    dirty_groups_.add(decision.group);
    if (decision.again_after) wake_at_ = std::min(wake_at_, now + *decision.again_after);
    if (decision.edit.empty() || decision.batch != Decision::Batch::none) continue;
    if (const auto& event = decision.event)
      host_.event(event->kind, decision.group, event->old_value, event->new_value, event->cause);
    std::vector<std::string> changed{decision.group};
    for (const auto& [group, to] : decision.destinations) {
      uncommitted_[group] = to;
      changed.push_back(group);
    }
    propose(changed, decision.edit.done(), decision.cause);
  }
  return groups.size();
}

void GroupScheduler::propose(const std::vector<std::string>& groups, const Transaction& transaction,
                             std::string cause) {
  busy_.insert(groups.begin(), groups.end());
  host_.propose(transaction, std::move(cause), [this, groups](const Status& status) {
    for (const auto& group : groups) {
      busy_.erase(group);
      uncommitted_.erase(group);
    }
    // Evaluate again at the next event. A full database must not cause a loop, so it waits for a change.
    if (status || status.error().code != ErrorCode::full) wake_at_ = Instant{1};
  });
}

// One update serves all groups, because only one of several concurrent increments of Structure is committed.
// A change that does not fit now follows later.
void GroupScheduler::propose_batch(const std::vector<Decision>& decisions) {
  constexpr int changes_max = 4096;
  constexpr size_t bytes_max = size_t{256} * 1024;
  if (busy_.contains(all_instances)) return;
  for (const auto batch : {Decision::Batch::instance_updates, Decision::Batch::instance_deletions}) {
    Transaction all;
    for (const Decision& decision : decisions)
      if (const Transaction& one = decision.edit.done();
          decision.batch == batch &&
          (all.changes().empty() || (all.changes_size() + one.changes_size() <= changes_max &&
                                     all.ByteSizeLong() + one.ByteSizeLong() <= bytes_max)))
        all.MergeFrom(one);
    if (all.changes().empty()) continue;
    const bool deletes = batch == Decision::Batch::instance_deletions;
    Edit counters;
    count_change(host_.database(), counters, cluster::Structure);
    // The history omits counted updates. It needs the deletions to take back earlier commands.
    if (!deletes) count_change(host_.database(), counters, cluster::InstanceUpdates);
    all.MergeFrom(counters.done());
    return propose({all_instances}, all,
                   fmt::format("{} instances of parallel groups", deletes ? "delete" : "update"));
  }
}

}  // namespace holdfast::core
