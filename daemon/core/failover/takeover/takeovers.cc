#include "core/failover/takeover/takeovers.h"

#include <algorithm>
#include <utility>

#include "core/failover/placement/admission.h"
#include "core/failover/placement/node_failures.h"
#include "core/failover/placement/policy.h"
#include "core/failover/placement/relation_state.h"
#include "core/failover/placement/start_hindrance.h"
#include "model/database/patch_run.h"
#include "model/health/problem_list.h"
#include "model/properties/bounds.h"
#include "model/properties/timing.h"
#include "model/relations/parallel.h"
#include "model/state/group_state.h"
#include "model/state/node_maintenance.h"
#include "model/state/supervised.h"

namespace holdfast::core {

using failover::GroupFacts;
using failover::Hindrance;
using enum Risk::Certainty;

namespace {

// The groups still take room elsewhere, because they fail over when the maintenance expires.
std::optional<Risk> maintenance_risk(const Tree& tree, NodeId lost) {
  if (!in_maintenance(tree, lost)) return std::nullopt;
  const std::string name = node_name(tree, lost);
  return Risk{known, fmt::format("node '{}' is in maintenance, and its groups do not fail over", name),
              fmt::format("Leave maintenance with: holdfast node maintenance {} --off", name)};
}

// `cluster patch` records the node that it has paused.
std::string resume_hint(const Tree& tree, const std::string& node) {
  return tree.text(patch_run::key, patch_run::paused_node) == node
             ? "Wait for the patch run. If it has stopped, continue with: holdfast cluster patch --resume"
             : "Resume the node with: holdfast node resume " + node;
}

}  // namespace

// One departure. The situation counts the supposed moves while this object exists.
class Takeovers::Loss {
 public:
  Loss(Takeovers& all, NodeSet lost, Departure how) : all_(all), now_(all.now_), lost_(lost), how_(how) {}
  ~Loss() {
    for (const auto& [name, node] : moved_from_) now_.assume(name, node);
  }
  Loss(const Loss&) = delete;
  Loss& operator=(const Loss&) = delete;

  std::map<std::string, Takeover> play();

 private:
  struct Fate {
    Takeover takeover;
    NodeSet possible;               // The nodes on which the group may try to start.
    std::optional<Risk> unsettled;  // Why the group may end up on another node than `takeover.to`.
    bool restarts = false, is_final = false;
  };

  bool is_lost(const Entry& group) const {
    return lost_.contains(group.owner) || lost_.contains(group.next_owner);
  }
  bool is_service(const std::string& name) const {
    return failover::is_running(tree_, name, now_.members) || failover::should_run(tree_, name);
  }
  void assume(const std::string& name, NodeId node) {
    moved_from_.try_emplace(name, now_.snapshot().next_owner_of(name));
    now_.assume(name, node);
  }
  Admission admit_departure(const GroupFacts& group) const;
  void move(const GroupFacts& group, const Admission& admission, PlacementCause cause);
  void leave_lost_node(const std::string& name);
  void give_way(const Entry& group);
  void take_freed_room(const std::string& name);
  void spread_failovers();
  void find_retried_groups();
  UnsuitableNodes nodes_of_retried_rivals(const std::string& name) const;
  void judge_destination(const GroupFacts& group, const Admission& admission, PlacementCause cause,
                         Fate* fate) const;
  NodeSet first_choices(const std::string& name, const PlacementQuestion& question, NodeId chosen) const;
  uint64_t failovers_left(const GroupFacts& group) const;
  const Fate& fate_of(const std::string& name);
  std::optional<Risk> inherited_risk(const std::string& needed);
  std::optional<Risk> risk_of_instances(const std::string& name);

  Takeovers& all_;
  Situation& now_;
  const Tree& tree_ = now_.tree;
  const NodeSet lost_;
  const Departure how_;
  std::map<std::string, Fate> fates_;
  std::map<std::string, NodeId> moved_from_;
  std::vector<std::string> retried_;  // They take no room now, but will be tried again.
};

void Takeovers::Loss::find_retried_groups() {
  for (const Entry& group : all_.groups()) {
    if (now_.relations().of(group.name).displaces.empty() &&
        tree_.find_value(group_path(group.name), group::AntiAffinityClassNames) == nullptr)
      continue;
    const failover::GroupCondition& condition = now_.conditions().of(group.name);
    if (!condition.is_wanted || condition.in_maintenance || now_.conditions().takes_room(group.name))
      continue;
    const bool is_unwanted = now_.conditions().walk_required(group.name, [&](const std::string& name) {
      using Visit = failover::Conditions::Visit;
      const auto& down = now_.conditions().of(name).down;
      return down && down->kind == Hindrance::Kind::not_wanted ? Visit::stop : Visit::descend;
    });
    if (!is_unwanted) retried_.push_back(group.name);
  }
}

UnsuitableNodes Takeovers::Loss::nodes_of_retried_rivals(const std::string& name) const {
  UnsuitableNodes nodes;
  for (const auto& other : retried_) {
    const auto classes = tree_.get(group_path(name), group::AntiAffinityClassNames);
    const bool is_classmate =
        other != name && tree_.get("cluster", cluster::ClusterEnforcedAntiAffinity) != 0 &&
        std::ranges::find_first_of(classes, tree_.get(group_path(other), group::AntiAffinityClassNames)) !=
            classes.end();
    if (const NodeId node = now_.snapshot().node_of(other);
        !node.is_none() && (is_classmate || is_in(other, now_.relations().of(name).apart_from)))
      nodes[node] = fmt::format("would try group '{}' again, and cannot run both groups", other);
  }
  return nodes;
}

Admission Takeovers::Loss::admit_departure(const GroupFacts& group) const {
  if (how_ != Departure::failure) {
    Admission admission = admit(now_, {MoveKind::drain, group.name, lost_});
    if (!admission || how_ == Departure::drain || tree_.get("cluster", cluster::DrainOnShutdown))
      return admission;
  } else if (group.maintenance) {
    return {{},
            fmt::format("group '{}' is in maintenance, and does not fail over", group.name),
            "Leave maintenance. See: holdfast cluster maintenance --help"};
  } else if (group.moving()) {
    if (Admission admission = admit(now_, {MoveKind::underway, group.name, lost_, group.move_to}))
      return admission;
  }
  return admit(now_, {MoveKind::takeover, group.name, lost_, {}, false, nodes_of_retried_rivals(group.name)});
}

void Takeovers::Loss::move(const GroupFacts& group, const Admission& admission, PlacementCause cause) {
  Fate& fate = fates_[group.name];
  fate.takeover = {true, admission.to, {}};
  fate.restarts = true;
  if (admission) {
    fate.possible = NodeSet::of(admission.to);
    assume(group.name, admission.to);
  }
  if (!admission && !admission.hint.empty())
    fate.takeover.risk = Risk{known, admission.text, admission.hint};
  else
    judge_destination(group, admission, cause, &fate);
}

void Takeovers::Loss::leave_lost_node(const std::string& name) {
  const GroupFacts group = failover::read_group(tree_, name);
  const std::string& leader = now_.relations().of(name).leader;
  if (const auto ahead = fates_.find(leader); ahead != fates_.end() && ahead->second.takeover.to.is_none()) {
    const auto& risk = ahead->second.takeover.risk;
    const std::string text = fmt::format("group '{}' must move too (SameNodeAs)", leader);
    return move(group,
                {{},
                 risk ? fmt::format("{}, but {}", text, risk->text) : text,
                 risk && !risk->next.empty() ? risk->next : "Show the details with: holdfast status"},
                PlacementCause::relation);
  }
  move(group, admit_departure(group),
       how_ == Departure::failure ? PlacementCause::node_failure : PlacementCause::drain);
  if (Takeover& takeover = fates_[name].takeover; lost_.contains(group.owner)) {
    auto risk = how_ == Departure::failure ? maintenance_risk(tree_, group.owner) : std::nullopt;
    keep_worst(&risk, own_risk(now_, group, how_));
    keep_worst(&risk, std::move(takeover.risk));
    takeover.risk = std::move(risk);
  }
}

// A group on a remaining node leaves it for a rival, or follows its leader.
void Takeovers::Loss::give_way(const Entry& group) {
  const failover::GroupLinks& links = now_.relations().of(group.name);
  if ((links.apart_from.empty() && links.leader.empty()) ||
      (links.leader.empty() && !now_.conditions().takes_room(group.name)))
    return;
  UnsuitableNodes taken = nodes_of_retried_rivals(group.name);
  if (!taken.contains(group.owner) && now_.snapshot().relation_fitness(group.name, group.owner).ok()) return;
  const GroupFacts facts = failover::read_group(tree_, group.name);
  move(facts, admit(now_, {MoveKind::relation, group.name, lost_, {}, false, std::move(taken)}),
       PlacementCause::relation);
}

// A group without a node can get one when the related groups move.
void Takeovers::Loss::take_freed_room(const std::string& name) {
  if (how_ != Departure::failure || !failover::should_run(tree_, name)) return;
  if (const Admission admission = admit(now_, {MoveKind::takeover, name, lost_})) assume(name, admission.to);
}

// The load of the nodes decides between equal candidates, and may have changed by the time of the failure.
NodeSet Takeovers::Loss::first_choices(const std::string& name, const PlacementQuestion& question,
                                       NodeId chosen) const {
  if (const auto leader = fates_.find(now_.relations().of(name).leader); leader != fates_.end())
    return leader->second.possible;
  NodeSet choices = NodeSet::of(chosen);
  const auto first = std::ranges::find(question.nodes, chosen, &CandidateNode::id);
  if (first == question.nodes.end() || !question.preferred.empty() || how_ != Departure::failure)
    return choices;
  for (const auto& node : question.nodes)
    if (node.can_take(question.enforced) && node.penalties() == first->penalties() &&
        node.groups == first->groups)
      choices.add(node.id);
  return choices;
}

// How often the group could fail over to another node after a failed start. The next node of a group that shares
// or avoids nodes depends on other groups, so such a group must start at its first choice.
uint64_t Takeovers::Loss::failovers_left(const GroupFacts& group) const {
  const failover::GroupLinks& links = now_.relations().of(group.name);
  const Tree::Key& key = tree_.key(group_path(group.name));
  const auto stays = [&](const std::string& name) {
    return !failover::condition_of(tree_, group, name, now_.members).may_fail_over ||
           failover::is_unproven(tree_, name);
  };
  if (how_ != Departure::failure || !links.leader.empty() || !links.followers.empty() ||
      !links.apart_from.empty() || !links.displaces.empty() ||
      key.find(group::AntiAffinityClassNames) != nullptr ||
      std::ranges::any_of(failover::wanted_resources(tree_, group), stays))
    return 0;
  const uint64_t allowed = std::min(key.get(group::FailoverThreshold),
                                    static_cast<uint64_t>(std::max(2, node_ids(tree_).size()) - 1));
  return allowed - std::min(allowed, recent_failovers(key, now_.wall_ms));
}

void Takeovers::Loss::judge_destination(const GroupFacts& group, const Admission& admission,
                                        PlacementCause cause, Fate* fate) const {
  Takeover& takeover = fate->takeover;
  std::map<NodeId, Risk> risks = all_.standbys_.risks_of(group);
  if (!takeover.to.is_none() && risks.empty() && !now_.relations().contains(group.name)) return;

  PlacementQuestion question = now_.snapshot().joint_question(group.name, cause, lost_);
  NodeId chosen = takeover.to;
  if (const auto leader = fates_.find(now_.relations().of(group.name).leader);
      chosen.is_none() && leader != fates_.end())
    chosen = leader->second.takeover.to;
  for (const auto& node : question.nodes) {
    if (node.can_take(question.enforced) || node.id == takeover.to || lost_.contains(node.id)) continue;
    const bool is_paused = is_in(node.fitness.unfit, std::array{Unfit::paused, Unfit::draining});
    const bool is_drained = is_paused && node.groups == 0;
    risks.insert_or_assign(node.id, Risk{known,
                                         node.fitness.ok() ? node.penalty_text()
                                         : is_drained      ? "is paused"
                                                           : node.fitness.text(),
                                         is_paused ? resume_hint(tree_, node.name) : ""});
  }

  for (auto& [node, text] : nodes_of_retried_rivals(group.name)) {
    if (lost_.contains(node)) continue;
    // The scheduler does not foresee the retry, so the group may go there first.
    fate->unsettled = Risk{suspected, fmt::format("node '{}' {}", node_name(tree_, node), text)};
    risks.insert_or_assign(node, Risk{known, std::move(text)});
  }

  // Follows the group from each first choice until it reaches a node without a risk.
  const auto awaits = [&](NodeId node) { return awaited_on(now_, group, node).has_value(); };
  NodeId at_fault;
  std::optional<Risk> worst;
  if (takeover.to.is_none() && !risks.contains(chosen)) worst = Risk{known, ""};
  for (const NodeId first : chosen.is_none() ? NodeSet() : first_choices(group.name, question, chosen)) {
    NodeId node = first, likeliest = first;
    for (uint64_t left = failovers_left(group); left > 0 && risks.contains(node) && !awaits(node); --left) {
      PlacementQuestion again = question;
      again.cause = PlacementCause::resource_failure;
      again.owner = node;
      std::ranges::find(again.nodes, node, &CandidateNode::id)->fitness = {Unfit::excluded, {}};
      const NodeId other = place(again).chosen;
      if (other.is_none()) break;
      fate->possible.add(node = other);
      if (risks.contains(node) && risks.at(node).certainty < risks.at(likeliest).certainty) likeliest = node;
    }
    fate->possible.add(first);
    if (!risks.contains(node)) {
      if (first == takeover.to) takeover.to = node;
    } else if (!worst || risks.at(likeliest).certainty > worst->certainty) {
      worst = risks.at(at_fault = likeliest);
    }
  }
  if (!worst) return;
  if (!admission) {
    worst->certainty = known;
    worst->is_delay = false;
  }

  std::vector<std::string> reasons;
  bool has_standby = false;
  for (const auto& node : question.nodes) {
    if (lost_.contains(node.id)) continue;
    const auto risk = risks.find(node.id);
    has_standby = has_standby || risk == risks.end();
    if (risk == risks.end()) continue;
    reasons.push_back(fmt::format("node '{}' {}", node.name, risk->second.text));
    if (worst->next.empty() && worst->certainty != unchecked) worst->next = risk->second.next;
  }
  if (worst->certainty == unchecked)
    worst->text = fmt::format("node '{}' {}", node_name(tree_, at_fault), worst->text);
  else if (has_standby && !at_fault.is_none())
    worst->text = fmt::format("a takeover {} choose node '{}', which {}",
                              at_fault == chosen ? "would" : "may", node_name(tree_, at_fault), worst->text);
  else if (has_standby)
    worst->text = admission.text;
  else if (!reasons.empty())
    worst->text = some_names(reasons);
  else
    worst = Risk{known, "the cluster has only one node", "Add a node. See: holdfast setup --help"};
  takeover.risk = std::move(worst);
  // With only one node left, the group has nowhere else to go.
  if (admission && (now_.members - lost_).size() > 1) fate->unsettled = takeover.risk;
}

// A group that fails after the loss can go to any node. The groups with SameNodeAs must follow, and the groups
// with ApartFrom must give way. It can also take the last node for a classmate that waits for its takeover.
void Takeovers::Loss::spread_failovers() {
  const auto endanger = [&](const std::string& name, const Risk& risk) {
    fates_[name].restarts = true;
    keep_worst(&fates_[name].takeover.risk, risk);
  };
  std::map<std::string, Risk> contested_classes;
  for (const Entry& group : all_.groups()) {
    const auto agent =
        all_.has_regroup_margin_ || is_lost(group) ? std::nullopt : regroup_risk(now_, group.name);
    const auto fate = fates_.find(group.name);
    if (!agent && (fate == fates_.end() || !fate->second.unsettled)) continue;
    const Risk cause = agent ? *agent : *fate->second.unsettled;
    const auto effect = [&](const char* words) {
      if (agent || cause.certainty == unchecked) return cause;
      return Risk{suspected, fmt::format("group '{}' may {}: {}", group.name, words, cause.text)};
    };
    for (const auto& member : now_.relations().unit_of(group.name)) {
      if (agent || member != group.name) endanger(member, effect("move again (SameNodeAs)"));
      for (const auto& displaced : now_.relations().of(member).displaces)
        for (const auto& name : now_.relations().unit_of(displaced))
          endanger(name, effect("fail over to its node (ApartFrom)"));
      if (agent && tree_.get("cluster", cluster::ClusterEnforcedAntiAffinity) != 0)
        for (const auto& name : tree_.get(group_path(member), group::AntiAffinityClassNames))
          contested_classes.try_emplace(name, *agent);
    }
  }
  for (const Entry& group : all_.groups()) {
    if (contested_classes.empty() || !is_lost(group)) continue;
    for (const auto& name : tree_.get(group_path(group.name), group::AntiAffinityClassNames))
      if (const auto rival = contested_classes.find(name); rival != contested_classes.end())
        for (const auto& member : now_.relations().unit_of(group.name)) endanger(member, rival->second);
  }
}

std::optional<Risk> Takeovers::Loss::inherited_risk(const std::string& needed) {
  std::optional<Risk> risk = fate_of(needed).takeover.risk;
  if (risk && risk->certainty != unchecked)
    risk = Risk{
        .certainty = risk->certainty,
        .text = fmt::format("the needed group '{}' {} be down without node '{}'", needed,
                            risk->certainty == known ? "would" : "may", node_name(tree_, lost_.lowest())),
        .is_delay = risk->is_delay};
  return risk;
}

// Adds the effects of Requires and Dependencies to the placement.
const Takeovers::Loss::Fate& Takeovers::Loss::fate_of(const std::string& name) {
  Fate& fate = fates_[name];
  if (std::exchange(fate.is_final, true)) return fate;
  const GroupFacts group = failover::read_group(tree_, name);
  const bool is_instance = !now_.relations().of(name).definition.empty();
  std::optional<Risk>& risk = fate.takeover.risk;
  if (is_instance && lost_.contains(group.owner) && how_ != Departure::drain) {
    fate.restarts = true;
    risk = Risk{known, "the node of the instance is lost"};
    return fate;
  }
  if (!fate.takeover.moves) fate.takeover.to = group.owner;
  const NodeId node = fate.takeover.to;
  // A group in maintenance keeps running without its required groups.
  const bool is_exempt = !fate.takeover.moves && failover::cannot_be_stopped(tree_, name, now_.members);
  if (node.is_none() || is_exempt) return fate;
  for (const auto& required : tree_.get(group_path(name), group::Requires)) {
    const std::string needed = failover::group_on(tree_, required, node);
    keep_worst(&risk, inherited_risk(needed));
    fate.restarts = fate.restarts || fate_of(needed).restarts;
  }
  if (!fate.restarts) return fate;
  for (const auto& dependency : group.dependencies)
    if (tree_.get("cluster", cluster::GroupDependencyTimeout) != 0) {
      auto wait = inherited_risk(failover::group_on(tree_, dependency, node));
      if (wait) wait->is_delay = true;
      keep_worst(&risk, std::move(wait));
    }
  if (fate.takeover.moves) return fate;
  if (const auto wait = awaited_on(now_, group, node))
    keep_worst(&risk, Risk{.certainty = wait->needs_command ? known : suspected,
                           .text = "the group " + wait->wait_text(),
                           .is_delay = wait->kind == failover::Hindrance::Kind::dependency});
  const bool has_no_other_node = is_instance || (now_.members - lost_).size() == 1;
  if (const Fitness here = failover::permission_to_start(tree_, tree_.resources_of(name), node, now_.wall_ms);
      !here.ok())
    keep_worst(&risk, Risk{has_no_other_node ? known : suspected,
                           fmt::format("node '{}' {}, so the group cannot restart there",
                                       node_name(tree_, node), here.text())});
  return fate;
}

std::optional<Risk> Takeovers::Loss::risk_of_instances(const std::string& name) {
  std::optional<Risk> least, doubt;
  bool has_survivor = false;
  for (const auto& instance : now_.relations().of(name).instances) {
    const GroupFacts facts = failover::read_group(tree_, instance);
    if (how_ == Departure::failure && now_.members.contains(facts.owner))
      if (const auto own = own_risk(now_, facts, how_)) doubt = Risk{suspected, own->text};
    if (lost_.contains(facts.owner) && how_ != Departure::drain) continue;
    if (!now_.members.contains(facts.owner) ||
        !failover::runs_as_wanted(tree_, facts, now_.members, now_.wall_ms))
      continue;
    std::optional<Risk> risk = fate_of(instance).takeover.risk;
    if (const NodeFailure outage = present_outage(tree_, instance); outage.phase == OutagePhase::down)
      keep_worst(&risk, Risk{suspected, outage.cause});
    has_survivor = has_survivor || !risk;
    if (risk && (!least || risk->certainty < least->certainty)) least = risk;
  }
  if (has_survivor) return doubt;
  return least.value_or(Risk{known, fmt::format("only node '{}' runs an instance of group '{}'",
                                                node_name(tree_, lost_.lowest()), name)});
}

std::map<std::string, Takeover> Takeovers::Loss::play() {
  const auto moves = [&](const Entry& group) {
    return is_lost(group) && now_.relations().of(group.name).definition.empty();
  };
  if (how_ == Departure::failure) find_retried_groups();
  for (const Entry& group : all_.groups())
    if (how_ == Departure::failure && moves(group)) assume(group.name, {});
  for (const Entry& group : all_.groups())
    if (moves(group))
      leave_lost_node(group.name);
    else if (!now_.relations().contains(group.name) || !now_.relations().of(group.name).definition.empty())
      continue;
    else if (now_.members.contains(group.owner))
      give_way(group);
    else
      take_freed_room(group.name);

  if (how_ == Departure::failure) spread_failovers();

  std::map<std::string, Takeover> found;
  for (const Entry& group : all_.groups()) {
    const failover::GroupLinks& links = now_.relations().of(group.name);
    if (!links.definition.empty() || (!fates_.contains(group.name) && !now_.relations().contains(group.name)))
      continue;
    const auto is_hit = [&](const std::string& name) {
      return failover::is_running(tree_, name, now_.members) && fate_of(name).restarts;
    };
    if (std::ranges::any_of(links.instances, is_hit))
      found[group.name].risk = risk_of_instances(group.name);
    else if (links.instances.empty() && fate_of(group.name).restarts)
      found[group.name] = fate_of(group.name).takeover;
  }
  for (auto& [name, takeover] : found)
    if (takeover.risk && !is_service(name) && failover::read_group(tree_, name).repair.empty())
      takeover.risk.reset();
  return found;
}

Takeovers::Takeovers(ClusterContext context)
    : now_(std::move(context)), has_regroup_margin_(has_margin_for_regroup(timing_from(now_.tree))) {}

const std::vector<Takeovers::Entry>& Takeovers::groups() {
  if (!groups_.empty()) return groups_;
  std::vector<std::tuple<size_t, int64_t, std::string>> order;
  now_.tree.visit_children("groups", [&](std::string_view name, const Tree::Key& key) {
    order.emplace_back(now_.relations().of(name).depth, -static_cast<int64_t>(key.get(group::Priority)),
                       name);
  });
  std::ranges::sort(order);
  for (const auto& [depth, priority, name] : order)
    groups_.push_back(
        {name, NodeId{now_.tree.get(group_path(name), group::Owner)}, now_.snapshot().next_owner_of(name)});
  return groups_;
}

std::map<std::string, Takeover> Takeovers::after(NodeSet lost, Departure how) {
  const auto quorum = how == Departure::failure ? quorum_risk(now_, lost, how) : std::nullopt;
  if (!quorum) return Loss(*this, lost, how).play();
  std::map<std::string, Takeover> found;
  for (const Entry& group : groups())
    if (now_.relations().of(group.name).definition.empty()) found[group.name] = {true, {}, quorum};
  return found;
}

const std::map<std::string, Takeover>& Takeovers::after_failure_of(NodeId node) {
  const auto [entry, is_new] = failures_.try_emplace(node);
  if (is_new) entry->second = Loss(*this, NodeSet::of(node), Departure::failure).play();
  return entry->second;
}

const std::optional<Risk>& Takeovers::quorum_risk_of(NodeId node) {
  const auto [entry, is_new] = quorum_risks_.try_emplace(node);
  if (is_new) entry->second = quorum_risk(now_, NodeSet::of(node), Departure::failure);
  return entry->second;
}

Takeover Takeovers::after_any_failure(const std::string& group) {
  const NodeId owner{now_.tree.get(group_path(group), group::Owner)};
  Takeover result;
  if (now_.members.contains(owner))
    if (const auto& fates = after_failure_of(owner); fates.contains(group)) result = fates.at(group);
  // The loss of another node cannot reach most groups.
  const bool is_exposed = now_.relations().contains(group) || !has_regroup_margin_;
  for (const NodeId node : is_exposed ? now_.members - NodeSet::of(owner) : NodeSet())
    if (const auto& fates = after_failure_of(node); fates.contains(group))
      keep_worst(&result.risk, fates.at(group).risk);
  if (!result.risk || result.risk->certainty != known)
    for (const NodeId node : now_.members) keep_worst(&result.risk, quorum_risk_of(node));
  return result;
}

std::map<NodeId, Risk> Takeovers::standby_risks(const std::string& group) const {
  return standbys_.risks_of(failover::read_group(now_.tree, group));
}

}  // namespace holdfast::core
