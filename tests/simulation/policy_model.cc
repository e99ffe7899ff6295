#include "simulation/policy_model.h"

#include <algorithm>
#include <cmath>
#include <utility>

namespace holdfast::sim::policy {

// The owner notices up to a tenth late that a group has run for 10 s.
constexpr double hold_seconds_max = 11;
namespace {

// The clocks of the nodes, and their timers, differ from the model by less than this.
constexpr double tolerance = 1;

size_t rank(const Group& group, int id) {
  return std::find(group.preferred.begin(), group.preferred.end(), id) - group.preferred.begin();
}

bool prefers(const Group& group, int id) {
  return rank(group, id) < group.preferred.size();
}

}  // namespace

bool Model::permitted(const Group& group, int id) const {
  const auto veto = group.vetoes.find(id);
  return (group.possible.empty() || group.possible.contains(id)) &&
         (veto == group.vetoes.end() || veto->second <= now);
}

bool Model::has_neighbour(const Group& group, int id) const {
  return group.apart && std::any_of(groups.begin(), groups.end(), [&](const Group& other) {
           return &other != &group && other.apart && (other.wanted || other.runs) &&
                  (other.heading != 0 ? other.heading : other.owner) == id;
         });
}

bool Model::can_take(const Group& group, int id) const {
  return nodes.at(id).up && !nodes.at(id).paused && permitted(group, id) &&
         !(enforced && has_neighbour(group, id));
}

int Model::penalty(const Group& group, int id) const {
  return (now < nodes.at(id).quarantined_until ? 2 : 0) + (has_neighbour(group, id) ? 1 : 0);
}

// Returns the nodes among which only the load decides.
std::vector<int> Model::best_nodes(const Group& group, bool after_failure) const {
  std::vector<int> order = group.preferred;
  for (const auto& [id, node] : nodes)
    if (!prefers(group, id)) order.push_back(id);
  if (after_failure)
    std::rotate(order.begin(), std::find(order.begin(), order.end(), group.owner), order.end());
  std::erase_if(order, [&](int id) { return !can_take(group, id) || (after_failure && id == group.owner); });
  int least = 3;
  for (const int id : order) least = std::min(least, penalty(group, id));
  std::erase_if(order, [&](int id) { return penalty(group, id) > least; });
  if (!order.empty() &&
      (prefers(group, order.front()) || (after_failure && (group.fails_over || !group.preferred.empty()))))
    order.resize(1);
  return order;
}

bool Model::waits_for_preferred(const Group& group) const {
  const auto& list = group.preferred;
  return now < group.cold_until &&
         std::none_of(list.begin(), list.end(), [&](int id) { return can_take(group, id); }) &&
         std::any_of(list.begin(), list.end(), [&](int id) {
           return !nodes.at(id).up && !nodes.at(id).paused && permitted(group, id);
         });
}

bool Model::must_leave(const Group& group) const {
  const Node& owner = nodes.at(group.owner);
  return !owner.up || owner.draining || group.fails_over ||
         (!group.started && !group.failed && !permitted(group, group.owner));
}

int Model::failback_target(const Group& group, double slack) const {
  if (!group.in_window || group.failbacks >= 3 || group.failed) return 0;
  for (const int id : group.preferred) {
    if (id == group.owner) break;
    if (!group.returned.contains(id) || !nodes.at(id).up || nodes.at(id).paused || !permitted(group, id))
      continue;
    return penalty(group, id) == 0 &&
                   now + slack >= nodes.at(id).back_since + std::max(60, group.failback_delay)
               ? id
               : 0;
  }
  return 0;
}

// The mixed histories check which nodes a retry must use.
bool Model::may_be_retried_on(const Group& group, int id) const {
  return (group.failed || group.is_retried) && group.failovers < group.failover_threshold &&
         can_take(group, id);
}

bool Model::would_wait(const Group& group) const {
  return group.wanted && group.after >= 0 && !groups[group.after].runs;
}

bool Model::could_start(const Group& group) const {
  return group.wanted && !group.runs && nodes.at(group.owner).up && now >= group.down_until &&
         !waits_for_preferred(group) && (group.started || permitted(group, group.owner));
}

void Model::forgive(Group& group) {
  group.failures = 0;
  group.down_until = 0;
  group.failed = group.fails_over = false;
}

void Model::node_leaves(int id, bool crashed, bool counted) {
  Node& node = nodes[id];
  node.up = false;
  node.crashed = crashed;
  if (counted && ++node.crashes >= quarantine_threshold) node.quarantined_until = never;
  for (Group& group : groups) {
    if (group.owner != id) continue;
    group.started = false;
    if (now < group.held_at + tolerance) group.held_at = never;
    if (!group.failed) forgive(group);
  }
}

void Model::node_returns(int id) {
  nodes[id].up = true;
  nodes[id].back_since = now;
  for (Group& group : groups)
    if (group.failed && group.owner == id) group.down_until = now;
  for (Group& group : groups)
    if (group.failback && prefers(group, id) &&
        (!nodes[group.owner].up || rank(group, id) < rank(group, group.owner)))
      group.returned.insert(id);
}

void Model::node_resumes(int id) {
  Node& node = nodes[id];
  node = {.up = node.up, .crashed = node.crashed, .back_since = node.draining ? now : node.back_since};
}

void Model::cluster_starts() {
  for (Group& group : groups) {
    if (!group.preferred.empty()) group.cold_until = now + wait_delay - 0.05;
    if (group.cold_start_offline || group.priority_zero) group.wanted = false;
  }
}

void Model::resource_fails(Group& group) {
  group.runs = false;
  group.failures = group.forgets_failures ? 1 : group.failures + 1;
  if (group.restart_action != 0 && group.failures <= group.restart_threshold) return;
  group.down_until = group.restart_action == 0 ? never : now + group.retry - 0.05;
  if (group.restart_action != 2) return;
  group.started = false;
  group.fails_over = group.failovers < group.failover_threshold && !best_nodes(group, true).empty();
  group.failed = !group.fails_over;
  if (group.fails_over) ++group.failovers;
}

void Model::periods_end() {
  for (auto& [id, node] : nodes) node.quarantined_until = node.crashes = 0;
  for (Group& group : groups) {
    group.failbacks = group.failovers = 0;
    group.vetoes.clear();
    group.cold_until = std::min(group.cold_until, now);
    if (group.failed) group.down_until = now;
  }
}

void Model::advance(double time) {
  now = time;
  for (Group& group : groups) {
    const Node& owner = nodes[group.owner];
    if (group.failed && group.wanted && owner.up && now >= group.down_until) {
      forgive(group);
      group.is_retried = true;
    }
    if (group.cold_until != 0 && owner.up && group.heading == group.owner && !waits_for_preferred(group)) {
      const auto best = best_nodes(group, false);
      if (best.empty() || best.front() == group.owner || !prefers(group, best.front())) group.cold_until = 0;
    }
    group.waiting_since = could_start(group) ? std::min(group.waiting_since, now) : never;
    group.first_waited = group.wanted && !group.started && owner.up
                             ? std::min(group.first_waited, group.waiting_since)
                             : never;
  }
}

std::string Model::check_owner(Group& group, int to) const {
  if (group.move_to != 0) return to == group.move_to ? "" : "ignores the administrator's choice";
  // When both groups of the class move at once, the result depends on the order of the decisions.
  const bool has_competitor = std::ranges::any_of(groups, [&](const Group& other) {
    return &other != &group && group.apart && other.apart &&
           (other.heading != other.owner || now < other.owned_since + tolerance);
  });
  if (waits_for_preferred(group) && !(has_competitor && prefers(group, to)))
    return "does not wait for a preferred owner";
  if (!must_leave(group) && group.cold_until == 0 && may_be_retried_on(group, to)) {
    ++group.failovers;
    return "";
  }
  // The decision may precede the end of a veto by a moment.
  if (const auto veto = group.vetoes.find(group.owner); veto != group.vetoes.end() && !group.started &&
                                                        std::abs(now - veto->second) < tolerance &&
                                                        can_take(group, to))
    return "";
  if (!must_leave(group) && group.cold_until == 0) {
    if (failback_target(group, tolerance) != to) return "moves without a reason";
    ++group.failbacks;
    return "";
  }
  // An offline group takes no room, so the other group of its class may get the same node.
  if (has_competitor && !group.wanted) return "";
  // Even a paused node takes a group back whose planned move has not held.
  if (to == group.came_from && now < group.held_at + tolerance && !nodes.at(group.owner).up &&
      nodes.at(to).up && permitted(group, to) && best_nodes(group, true).empty())
    return "";
  if (!can_take(group, to)) return "moves to a node that cannot take it";
  if (has_competitor) return "";
  const Node& owner = nodes.at(group.owner);
  const auto best =
      best_nodes(group, group.fails_over || (!owner.up && owner.crashed && group.cold_until == 0));
  return std::find(best.begin(), best.end(), to) != best.end()
             ? ""
             : "passes over node " + std::to_string(best.front());
}

std::string Model::owner_changes(Group& group, int to) {
  std::string violation = check_owner(group, to);
  const Node& owner = nodes[group.owner];
  const bool taken_over = !owner.up && owner.crashed;
  if (owner.draining && !taken_over && group.failback && group.move_to == 0 && group.cold_until == 0)
    group.returned.insert(group.owner);
  group.has_gone_back = to == group.came_from && nodes.at(to).paused;
  if ((taken_over || group.has_gone_back) && group.priority_zero) group.wanted = false;
  std::erase_if(group.returned, [&](int id) { return rank(group, id) >= rank(group, to); });
  group.came_from = group.owner != 0 && !taken_over && !group.fails_over ? group.owner : 0;
  group.held_at = never;
  forgive(group);
  group.owner = to;
  group.owned_since = now;
  group.waiting_since = group.first_waited = never;
  group.cold_until = group.move_to = 0;
  group.started = group.runs = group.is_retried = false;
  return violation;
}

std::string Model::starts(Group& group, int node) {
  const bool allowed = could_start(group);
  // The other resource of a failed group keeps running, so a retry need not wait for anything.
  const bool in_place = std::exchange(group.is_retried, false) || group.started;
  group.runs = group.started = true;
  group.held_at = std::min(group.held_at, now + hold_seconds_max);
  if (node != group.owner) return "starts on a node that does not own it";
  if (!allowed) return "starts although it must stay offline";
  if (in_place) return "";
  if (now + tolerance < group.owned_since + group.start_delay) return "starts before GroupStartDelay";
  if (group.after < 0 || now + tolerance >= group.first_waited + dependency_timeout) return "";
  const Group& first = groups[group.after];
  return first.runs && nodes[first.owner].up ? "" : "starts before " + first.name;
}

std::string Model::stops(Group& group) const {
  group.runs = false;
  return !group.wanted || group.move_to != 0 || must_leave(group) || failback_target(group, tolerance) != 0
             ? ""
             : "stops without a reason";
}

std::string Model::due() const {
  for (const Group& group : groups) {
    if (waits_for_preferred(group)) continue;
    const bool outlasts_drain = nodes.at(group.owner).up && !group.fails_over &&
                                (group.has_gone_back || (group.started && would_wait(group)));
    if (group.move_to != 0 || (((must_leave(group) && !outlasts_drain) || group.cold_until != 0) &&
                               !best_nodes(group, true).empty()))
      return group.name + " must move";
    if (group.runs && !group.wanted) return group.name + " must stop";
    if (group.runs == group.wanted && !would_wait(group) && failback_target(group, 0) != 0)
      return group.name + " must fail back";
    const bool its_turn = group.started || group.after < 0 || groups[group.after].runs ||
                          now >= group.waiting_since + dependency_timeout;
    if (could_start(group) && its_turn) return group.name + " must start";
  }
  return "";
}

}  // namespace holdfast::sim::policy
