#include "simulation/history.h"
#include "simulation/procedures.h"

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

std::string settle(World& world) {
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
    bool online =
        world.run_until([&] { return revived() && world.groups_online(); }, std::min(left, time_limit));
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
    if (world.together() && world.groups_online()) break;
  }
  return world.missing_updates();
}

}  // namespace

std::string heal_and_settle(World& world) {
  world.heal();
  std::string verdict = settle(world);
  // What a medium has lost may be the cluster itself; nothing else may break by it.
  if (world.damaged()) return world.failure();
  if (!verdict.empty() || !world.failure().empty())
    return world.failure().empty() ? verdict : world.failure();
  // Everything ends at once: what the LUN holds must be the same.
  for (int id = 1; id <= world.nodes(); ++id) (void)world.act("power-off " + std::to_string(id));
  world.heal();
  verdict = settle(world);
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

}  // namespace

Outcome play(const Plan& plan) {
  World world(plan.world);
  Administrator administrator(world);
  const Instant begun = world.time().now();
  for (const auto& step : plan.steps) {
    const Instant at = begun + Duration::milliseconds(step.at_ms);
    if (at > world.time().now()) world.run(at - world.time().now());
    if (!world.failure().empty()) break;
    if (step.what.starts_with("admin "))
      administrator.act(std::stoull(step.what.substr(6)));
    else
      (void)world.act(step.what);
  }
  if (world.failure().empty())
    if (auto verdict = heal_and_settle(world); !verdict.empty()) world.fail(verdict);
  if (world.failure().empty() && !world.damaged() && plan.world.administrator) {
    run_procedure(world, administrator, plan.world.seed);
    world.heal();
    if (auto verdict = settle(world); !verdict.empty()) world.fail("after a procedure: " + verdict);
  }
  if (world.failure().empty() && !world.damaged() && !plan.world.administrator && plan.world.seed % 8 == 0)
    if (auto verdict = move_to_a_joiner(world); !verdict.empty()) world.fail(verdict);
  Outcome out;
  out.failure = world.failure();
  if (!out.failure.empty()) out.state = world.describe();
  out.digest = world.digest();
  out.steps = world.time().steps();
  out.acknowledged = world.acknowledged();
  out.simulated_s = static_cast<double>((world.time().now() - begun).ms()) / 1000;
  out.log = world.log();
  return out;
}

namespace {

// What failed, without the numbers: a smaller plan has to fail in the same way.
std::string kind_of(const std::string& failure) {
  std::string out;
  for (char c : failure.substr(std::min(failure.size(), failure.find(" us: "))))
    if (c < '0' || c > '9') out += c;
  return out.substr(0, 60);
}

}  // namespace

// Drops halves, quarters, … of the steps as long as something still fails (ddmin).
Plan shrink(const Plan& plan, int attempts) {
  Plan best = plan;
  best.world.keep_log = false;
  const std::string kind = kind_of(play(best).failure);
  size_t chunk = std::max<size_t>(1, best.steps.size() / 2);
  while (attempts > 0) {
    bool smaller = false;
    for (size_t from = 0; from < best.steps.size() && attempts > 0;) {
      Plan candidate = best;
      const size_t to = std::min(from + chunk, candidate.steps.size());
      candidate.steps.erase(candidate.steps.begin() + static_cast<ptrdiff_t>(from),
                            candidate.steps.begin() + static_cast<ptrdiff_t>(to));
      --attempts;
      if (kind_of(play(candidate).failure) == kind) {
        best = std::move(candidate);
        smaller = true;
      } else {
        from = to;
      }
    }
    if (chunk == 1 && !smaller) break;
    chunk = std::max<size_t>(1, chunk / 2);
  }
  return best;
}

}  // namespace holdfast::sim
