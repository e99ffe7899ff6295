#include "simulation/relations_model.h"

#include <algorithm>
#include <utility>

#include "model/state/group_state.h"

namespace holdfast::sim::relations {
namespace {

// A node learns of a failure elsewhere after the heartbeat timeout and a regroup.
constexpr Duration news_delay_max = Duration::seconds(4);
// Shorter than the stop of a slow group.
constexpr Duration failover_stop_max = Duration::seconds(2);

}  // namespace

const core::Tree* Model::tree() const {
  const int member = world_.any_member();
  return member == 0 ? nullptr : &world_.service(member).core()->tree();
}

std::string Model::name_on(size_t group, int node) const {
  return groups[group].parallel ? fmt::format("{}@n{}", groups[group].name, node) : groups[group].name;
}

uint64_t Model::value(size_t group, int node, const char* name) const {
  const core::Tree* known = tree();
  return known == nullptr ? 0 : known->number("groups/" + name_on(group, node), name);
}

int Model::programs(size_t group, int node) const {
  const std::string& name = groups[group].name;
  const std::string suffix = groups[group].parallel ? "@n" + std::to_string(node) : "";
  const Machine& machine = world_.machine(node);
  return int{machine.runs(name + "-base" + suffix)} + int{machine.runs(name + "-app" + suffix)};
}

int Model::node_running(size_t group, int least_programs) const {
  for (int node = 1; node <= world_.nodes(); ++node)
    if (programs(group, node) >= least_programs) return node;
  return 0;
}

bool Model::runs_for(size_t required, int node) const {
  return groups[required].parallel ? programs(required, node) == 2 : node_running(required, 2) != 0;
}

bool Model::should_run(size_t group, int node) const {
  return value(group, node, "PersistentState") != 0 && value(group, node, "Failed") == 0;
}

size_t Model::root(size_t group) const {
  return groups[group].leader < 0 ? group : root(static_cast<size_t>(groups[group].leader));
}

bool Model::is_open(int node) const {
  return up.contains(node) && tree()->number("nodes/" + std::to_string(node), "Paused") == 0;
}

bool Model::is_blocked(size_t group) const {
  return std::ranges::any_of(groups[group].required, [&](size_t other) {
    const bool may_run = groups[other].parallel
                             ? std::ranges::any_of(up, [&](int node) { return should_run(other, node); })
                             : should_run(other) && up.contains(owner(other));
    return !may_run || is_blocked(other);
  });
}

// Ignores SameNodeAs, and required groups that are not parallel.
bool Model::suits(size_t group, int node) const {
  const Group& own = groups[group];
  if (!up.contains(node) || !own.possible.contains(node)) return false;
  if (const auto rival = static_cast<size_t>(own.apart_from);
      own.apart_from >= 0 && ((should_run(rival) && !is_blocked(rival)) || programs(rival, node) != 0) &&
      owner(root(rival)) == node)
    return false;
  return std::ranges::all_of(own.required,
                             [&](size_t other) { return !groups[other].parallel || runs_for(other, node); });
}

// True if the leader and its followers could move to the node, and would meet no related group there.
bool Model::is_free_for_all(size_t leader, int node) const {
  if (!is_open(node) || !suits(leader, node) ||
      NodeSet(value(leader, 0, "FailedOn")).contains(NodeId{static_cast<uint64_t>(node)}))
    return false;
  for (size_t i = 0; i < groups.size(); ++i) {
    if (groups[i].parallel || !should_run(i)) continue;
    if (root(i) == leader && !suits(i, node)) return false;
    for (const int named : {groups[i].apart_from, groups[i].avoids}) {
      if (named < 0) continue;
      const size_t other = root(static_cast<size_t>(named));
      if ((other == leader && owner(i) == node) || (i == leader && owner(other) == node)) return false;
    }
  }
  return true;
}

void Model::fail(size_t group, int node, const std::string& what) {
  world_.fail(fmt::format("relations: {} on node {} {}", groups[group].name, node, what));
}

void Model::begin_phase() {
  observe();  // A program that was killed in the last phase may be unnoticed.
  phase = {};
  // A command can complete a failover that found no node. That failover displaces groups without an order.
  phase.has_fault = std::ranges::any_of(groups, [&](const Group& group) {
    const int node = group.apart_from < 0 ? 0 : owner(root(static_cast<size_t>(group.apart_from)));
    return node != 0 && !up.contains(node);
  });
  for (size_t i = 0; i < groups.size(); ++i) owners_[i] = {owner(i)};
}

void Model::check_start(size_t group, int node) {
  const Group& own = groups[group];
  if (!own.possible.contains(node) && is_calm())
    fail(group, node, "starts, but the node is not a possible owner");
  const Instant now = world_.time().now();
  for (const size_t other : own.required) {
    Instant last;
    for (int id = 1; id <= world_.nodes(); ++id)
      if (id == node || !groups[other].parallel) last = std::max(last, seen_[{other, id}].complete_until);
    if (!runs_for(other, node) && (is_calm() || (now > last + news_delay_max && !phase.has_maintenance)))
      fail(group, node, "starts before the required " + groups[other].name);
  }
  if (const int there = own.leader < 0 ? 0 : node_running(root(group), 1);
      is_calm() && there != 0 && there != node)
    fail(group, node, "starts away from its leader");
}

void Model::check_stop(size_t group, int node) {
  const Group& own = groups[group];
  if (own.parallel && phase.events == 1 && phase.faulty_node != 0 && phase.faulty_node != node)
    fail(group, node, "stops after a fault on another node");
  if (!is_calm()) return;
  for (size_t i = 0; i < groups.size(); ++i)
    if (is_in(group, groups[i].required) && (own.parallel ? programs(i, node) : node_running(i, 1)) != 0)
      fail(group, node, "stops before its dependent " + groups[i].name);
  const bool has_other_causes =
      !own.required.empty() || own.apart_from >= 0 ||
      std::ranges::any_of(groups, [&](const Group& g) { return g.leader == static_cast<int>(group); });
  if (const auto avoided = static_cast<size_t>(own.avoids);
      own.avoids >= 0 && own.avoids == phase.moved && !has_other_causes && programs(avoided, node) != 2 &&
      tree()->number("groups/" + groups[avoided].name, "MoveTo", value(avoided, 0, "Owner")) ==
          static_cast<uint64_t>(node))
    fail(group, node, "leaves before " + groups[avoided].name + " is online there");
}

void Model::observe() {
  for (size_t i = 0; i < groups.size(); ++i)
    for (int node = 1; node <= world_.nodes(); ++node) {
      Seen& seen = seen_[{i, node}];
      const int now = programs(i, node), before = std::exchange(seen.programs, now);
      if (before == 2 || now == 2) seen.complete_until = world_.time().now();
      if (before == 0 && now != 0) check_start(i, node);
      if (now < before) check_stop(i, node);
      if (const int rival = groups[i].apart_from;
          now != 0 && rival >= 0 && programs(static_cast<size_t>(rival), node) != 0)
        fail(i, node, "runs beside " + groups[static_cast<size_t>(rival)].name);
    }
}

void Model::observe_database() {
  const core::Tree* known = tree();
  if (known == nullptr) return;
  for (size_t i = 0; i < groups.size(); ++i) {
    if (groups[i].parallel) continue;
    const core::Tree::Key& key = known->key("groups/" + groups[i].name);
    const uint64_t generation = key.number("Generation");
    const int node = static_cast<int>(key.number("Owner"));
    if (generation < generations_[i]) continue;  // This member is behind.
    generations_[i] = generation;

    const bool fails_over = key.number("OwnerCauseGeneration") == generation + 1 && key.number("MoveTo") != 0;
    if (!fails_over || groups[i].slow || has_slow_operations || phase.events > 1 || programs(i, node) == 0)
      failing_over_since_.erase(i);
    else if (const Instant now = world_.time().now();
             now > failing_over_since_.try_emplace(i, now).first->second + failover_stop_max)
      fail(i, node, "delays its failover");

    auto& owners = owners_[i];
    if (!owners.empty() && owners.back() == node) continue;
    const bool returns = is_in(node, owners);
    owners.push_back(node);
    if ((returns && phase.events <= 1 && !phase.may_return) || std::ssize(owners) > 3 + 3 * phase.events)
      fail(i, node, "moves back and forth");
  }
}

std::string Model::unfinished_instance(size_t group, int node) const {
  const Group& own = groups[group];
  if (tree()->exists("groups/" + name_on(group, node)) != own.possible.contains(node))
    return fmt::format("the instances of {} do not match its possible owners", own.name);
  if (value(group, node, "Failed") != 0 && programs(group, node) == 1) return {};  // It keeps what works.
  const bool is_due = suits(group, node) && should_run(group, node);
  return programs(group, node) == (is_due ? 2 : 0)
             ? ""
             : fmt::format("{} must {}", name_on(group, node), is_due ? "run" : "not run");
}

std::string Model::unfinished_group(size_t group) const {
  const Group& own = groups[group];
  if (value(group, 0, "MoveTo") != 0) return own.name + " is moving";
  const size_t leader = root(group);
  const int node = node_running(group, 1);
  // A failed group keeps the program that works.
  const bool has_failed = value(group, 0, "Failed") != 0;
  const bool may_run =
      (has_failed ? node != 0 : should_run(group)) && std::ranges::all_of(own.required, [&](size_t other) {
        return groups[other].parallel || runs_for(other, 0);
      });
  if (node != 0) {
    if (!may_run || !suits(group, node) || owner(leader) != node) return own.name + " must not run there";
    return programs(group, node) == (has_failed ? 1 : 2) ? "" : own.name + " runs only in part";
  }
  for (int id = 1; id <= world_.nodes() && may_run; ++id) {
    if (suits(group, id) && (leader == group || owner(leader) == id) && (owner(group) == id || is_open(id)))
      return fmt::format("{} could run on node {}", own.name, id);
    if (leader != group && value(group, 0, "HasRun") != 0 && should_run(leader) &&
        is_free_for_all(leader, id))
      return fmt::format("{} could run on node {} together with its leader", own.name, id);
  }
  return {};
}

std::string Model::unfinished() const {
  if (tree() == nullptr) return "the cluster has no member";
  for (size_t i = 0; i < groups.size(); ++i)
    for (int node = 1; node <= (groups[i].parallel ? world_.nodes() : 1); ++node)
      if (auto work = groups[i].parallel ? unfinished_instance(i, node) : unfinished_group(i); !work.empty())
        return work;
  std::string work;
  tree()->visit_children("resources", [&](std::string_view name, const core::Tree::Key& key) {
    const core::ResourceState state = core::resource_state(*tree(), name);
    const int node = static_cast<int>(tree()->number("groups/" + key.text("Group"), "Owner"));
    if (up.contains(node) &&
        (state == core::ResourceState::online_pending || state == core::ResourceState::offline_pending))
      work = std::string(name) + " is pending";
  });
  return work;
}

std::string Model::not_separated() const {
  for (size_t i = 0; i < groups.size(); ++i) {
    const int node = groups[i].avoids < 0 ? 0 : node_running(i, 2);
    if (node == 0 || programs(static_cast<size_t>(groups[i].avoids), node) != 2) continue;
    for (int id = 1; id <= world_.nodes(); ++id)
      if (id != node && is_free_for_all(i, id))
        return fmt::format("{} could move to node {}", groups[i].name, id);
  }
  return {};
}

}  // namespace holdfast::sim::relations
