#include "simulation/history.h"
#include "simulation/procedures.h"
#include "simulation/witness_history.h"

#include <algorithm>

namespace holdfast::sim {
namespace {

// I4: when faults stop, everything is back within this. The longest way: a node has just begun to join, the
// beacon of a holder that is gone has to stand still for QuorumStallMaxMs + lease (23 s at most here), a view
// forms, disks that broke wait for RetryPeriodOnFailure.
constexpr Duration healing_max = Duration::seconds(120);

// Whatever administrators have left is undone.
void want_everything_online(World& world) {
  if (world.has_administrator()) Administrator(world).clean_up();
  const std::string member = std::to_string(world.any_member());
  (void)world.act("command " + member + " CLUSTER_MAINTENANCE - - Maintenance=0");
  for (const std::string& group : world.groups())
    (void)world.act("command " + member + " GROUP_ONLINE " + group + " -");
  for (int id : world.population())
    (void)world.act("command " + member + " NODE_RESUME n" + std::to_string(id) + " -");
}

std::string settle(World& world, const std::function<bool()>& services_run = {}) {
  const auto groups_online = [&] { return services_run ? services_run() : world.groups_online(); };
  auto revived = [&] {
    for (int id = 1; id <= world.nodes(); ++id) world.service(id).start();
    return world.together();
  };
  if (!world.run_until(revived, healing_max)) return "I4: the nodes do not come together";
  want_everything_online(world);
  // What began before the faults stopped, such as an orderly stop, may still be under way.
  const Instant end = world.time().now() + healing_max;
  while (world.failure().empty()) {  // after one nothing goes on
    const Duration left = end - world.time().now();
    // What was asked for before the end, such as a failure that is played, may still be done now.
    const Duration time_limit = Duration::seconds(30);
    bool online = world.run_until([&] { return revived() && groups_online(); }, std::min(left, time_limit));
    if (!online && left > time_limit) {
      if (world.any_member() != 0) want_everything_online(world);
      continue;
    }
    if (!online)
      return world.together() ? "I4: a group does not come online" : "I4: the nodes do not stay together";
    // The others learn of a commit one message later than the caller, over a session that may have to be
    // begun anew.
    world.run(Duration::milliseconds(300));
    (void)world.run_until([&] { return world.missing_updates().empty(); }, Duration::seconds(5));
    if (world.together() && groups_online()) break;
  }
  return world.missing_updates();
}

}  // namespace

std::string heal_and_settle(World& world, const std::function<bool()>& services_run) {
  world.heal();
  std::string verdict = settle(world, services_run);
  // What a medium has lost may be the cluster itself; nothing else may break by it.
  if (world.damaged()) return world.failure();
  if (!verdict.empty() || !world.failure().empty())
    return world.failure().empty() ? verdict : world.failure();
  // Everything ends at once: what the LUN holds must be the same.
  for (int id = 1; id <= world.nodes(); ++id) (void)world.act("power-off " + std::to_string(id));
  world.heal();
  verdict = settle(world, services_run);
  if (!world.failure().empty()) return world.failure();
  return verdict.empty() ? "" : "after a cold start: " + verdict;
}

namespace {

int owner_of(const World& world, const std::string& group) {
  const core::Core* core = world.service(world.any_member()).core();
  return static_cast<int>(core->tree().get(core::group_path(group), core::group::Owner));
}

// A move between two sound nodes waits for no lease, although one of them knows of nothing before it joined.
// The limit is far above what resources need here, and below every lease.
std::string move_to_a_joiner(World& world) {
  constexpr Duration sound = Duration::milliseconds(800);
  const std::set<std::string> groups = world.groups();
  if (groups.empty()) return "";
  const std::string group = *groups.begin();
  int joiner = 0;
  for (int id : world.population())
    if (id != owner_of(world, group)) joiner = id;
  if (joiner == 0) return "";
  const std::string name = std::to_string(joiner);
  (void)world.act("kill-all " + name);
  world.run(Duration::milliseconds(50));
  world.service(joiner).start();
  if (!world.run_until([&] { return world.together(); }, healing_max))
    return "I4: a restarted node does not join";
  (void)world.act("command " + name + " GROUP_MOVE " + group + " n" + name);
  const Instant asked = world.time().now();
  const auto moved = [&] { return owner_of(world, group) == joiner && world.is_online(group); };
  // It may not: rules forbid it, or it just came back too often.
  if (!world.run_until(moved, Duration::seconds(10))) return "";
  const Duration took = world.time().now() - asked;
  if (took <= sound) return "";
  return "a planned move to a node that has just joined took " + std::to_string(took.ms()) + " ms";
}

class PlannedHistory final : public Driver {
 public:
  explicit PlannedHistory(const Plan& plan) : Driver(plan.world, "plan", 0), plan_(plan) {}

 private:
  void play_events() override {
    Administrator administrator(world_);
    const Instant begun = world_.time().now();
    for (const auto& step : plan_.steps) {
      const Instant at = begun + Duration::milliseconds(step.at_ms);
      if (at > world_.time().now()) world_.run(at - world_.time().now());
      if (!is_sound()) return;
      if (step.what.starts_with("admin "))
        administrator.act(std::stoull(step.what.substr(6)));
      else
        (void)world_.act(step.what);
    }
    if (!is_sound()) return;
    if (auto verdict = heal_and_settle(world_); !verdict.empty()) world_.fail(verdict);
    if (!is_sound() || world_.damaged()) return;
    if (plan_.world.administrator) {
      run_procedure(world_, administrator, plan_.world.seed);
      world_.heal();
      if (auto verdict = settle(world_); !verdict.empty()) world_.fail("after a procedure: " + verdict);
    } else if (plan_.world.has_witnesses) {
      if (auto violation = check_witnesses(world_, plan_.world.seed); !violation.empty())
        world_.fail(violation);
    } else if (plan_.world.seed % 8 == 0) {
      if (auto verdict = move_to_a_joiner(world_); !verdict.empty()) world_.fail(verdict);
    }
  }

  const Plan& plan_;
};

}  // namespace

Outcome play(const Plan& plan) {
  return PlannedHistory(plan).play();
}

std::string kind_of(const std::string& failure) {
  std::string out;
  for (char c : failure.substr(std::min(failure.size(), failure.find(" us: "))))
    if (c < '0' || c > '9') out += c;
  return out.substr(0, 60);
}

Plan shrink(const Plan& plan, int attempts) {
  Plan candidate = plan;
  candidate.world.keep_log = false;
  const std::string kind = kind_of(play(candidate).failure);
  candidate.steps = minimize(plan.steps, attempts, [&](const std::vector<PlanStep>& steps) {
    candidate.steps = steps;
    return kind_of(play(candidate).failure) == kind;
  });
  return candidate;
}

}  // namespace holdfast::sim
