#include "simulation/fencing_history.h"

#include <utility>

namespace holdfast::sim {
namespace {

// Group g1 has AwaitReset, and an agent that keeps running without a lease. Group g2 is ordinary.
class FencingHistory {
 public:
  explicit FencingHistory(const WorldConfig& config) : world_(config), random_(config.seed ^ 0xfe11ULL) {}

  Outcome play() {
    const Instant begun = world_.time().now();
    set_up();
    for (int step = 0; step < 6 && world_.failure().empty(); ++step) {
      inject_fault();
      pass(random_.chance(50) ? 4000 : 40'000);
      if (random_.chance(60)) repair();
    }
    world_.on_trace = nullptr;
    Outcome outcome;
    outcome.failure = world_.failure().empty() ? heal_and_settle(world_) : world_.failure();
    if (!outcome.failure.empty()) outcome.state = world_.describe();
    outcome.digest = world_.digest();
    outcome.steps = world_.time().steps();
    outcome.simulated_s = static_cast<double>((world_.time().now() - begun).ms()) / 1000;
    outcome.log = world_.log();
    return outcome;
  }

 private:
  int any_node() { return 1 + static_cast<int>(random_.below(static_cast<uint64_t>(world_.nodes()))); }
  void pass(uint64_t ms_max) {
    world_.run(Duration::milliseconds(static_cast<int64_t>(random_.below(ms_max))));
  }
  // An action that makes no sense at the moment is skipped.
  void act(const std::string& verb, int node, const std::string& rest = "") {
    (void)world_.act(fmt::format("{} {} {}", verb, node, rest));
  }
  void command(const std::string& words) {
    act("command", world_.any_member(), words);
    world_.run(Duration::milliseconds(50));
  }
  int owner() {
    const int member = world_.any_member();
    const uint64_t id =
        member == 0 ? 0
                    : world_.service(member).core()->tree().get(core::group_path("g1"), core::group::Owner);
    return id == 0 ? any_node() : static_cast<int>(id);
  }
  // A node that also loses the quorum LUN does not learn of its removal, and keeps its monitor.
  void isolate(int node) {
    (void)world_.act(fmt::format("partition 0|{}", node));
    if (random_.chance(60)) act("lun-cut quorum", node);
  }
  void choose_switch_mode() {
    constexpr const char* modes[] = {"works", "works", "slow", "slow", "fails", "hangs", "ignores-off"};
    (void)world_.act(fmt::format("power-switch {}", modes[random_.below(std::size(modes))]));
  }

  void set_up() {
    std::string plugs;
    for (int node = 1; node <= world_.nodes(); ++node) {
      act("start", node);
      append_item(plugs, ",", fmt::format("n{0}:plug={0}", node));
    }
    if (!world_.run_until([&] { return world_.together(); }, Duration::seconds(60)))
      return world_.fail("fencing: the nodes do not come together");
    command("CLUSTER_UPGRADE - -");
    if (random_.chance(65))
      command("CLUSTER_SET - - FenceAgents=fence_sim FenceTimeout=20 FenceOptions=" + plugs);
    choose_switch_mode();
    command("GROUP_CREATE g1 - AwaitReset=1");
    command("RESOURCE_CREATE a1 - Group=g1 Type=ocf-agent Agent=ocf:heartbeat:Dummy");
    command("GROUP_CREATE g2 -");
    command("RESOURCE_CREATE p2 - Group=g2 Type=generic-program CommandLine=/bin/slow StopTimeout=3000");
    if (!world_.run_until([&] { return world_.is_online("g1") && world_.is_online("g2"); },
                          Duration::seconds(30)))
      world_.fail("fencing: the groups do not come online");
  }

  void inject_fault() {
    const int node = random_.chance(80) ? owner() : any_node();
    if (random_.chance(25)) choose_switch_mode();
    if (random_.chance(70)) act("cannot-stop", node, "a1");
    switch (random_.below(12)) {
      case 0:
      case 1:
        return isolate(node);
      case 2:
        return disturb_isolated_node(node);
      case 3:
        return rejoin_briefly(node);
      case 4:
        return isolate_new_owner();
      case 5:
        act(random_.chance(50) ? "kill" : "kill-all", node);
        pass(8000);
        return act("start", node);
      case 6:
        act("power-off", node);
        pass(10'000);
        if (random_.chance(40)) command(fmt::format("NODE_CONFIRM_OFF n{} -", node));
        return;
      case 7:
        command(fmt::format("NODE_MAINTENANCE n{} - Seconds={}", node, 10 + random_.below(30)));
        pass(1000);
        return random_.chance(50) ? act("restart", node) : isolate(node);
      case 8:
        return act("shutdown", node);
      case 9: {
        const std::string duration = std::to_string(random_.below(30'000));
        return act(random_.chance(50) ? "stop" : "stop-monitor", node, duration);
      }
      default:
        command(fmt::format("GROUP_MOVE g2 n{}", node));
        pass(5000);
        command("GROUP_MOVE g1 -");
        pass(25'000);
        if (random_.chance(50)) isolate(any_node());
    }
  }

  // The monitor exits as late as possible, and its successor must leave the watchdog alone.
  void disturb_isolated_node(int node) {
    isolate(node);
    pass(9000);
    act(random_.chance(50) ? "kill-monitor" : "kill", node);
    pass(3000);
    act("start", node);
    pass(30'000);
  }

  void rejoin_briefly(int node) {
    act("kill", node);
    pass(9000);
    act("start", node);
    pass(4000);
    act("cannot-stop", node, "a1");
    isolate(node);
    pass(30'000);
  }

  // The network fails between the assignment of the group and the commit of the promise.
  void isolate_new_owner() {
    const int to = any_node();
    act("can-stop", owner());
    act("cannot-stop", to, "a1");
    world_.on_trace = [this, to, is_armed = true](const std::string& line) mutable {
      if (line.starts_with(fmt::format("n{} UPDATE (assign group 'g1'", to)) &&
          std::exchange(is_armed, false))
        world_.time().after({}, [this, to] { isolate(to); });
    };
    command(fmt::format("GROUP_MOVE g1 n{}", to));
  }

  void repair() {
    (void)world_.act("heal-network");
    for (int node = 1; node <= world_.nodes(); ++node) {
      if (random_.chance(50)) act("can-stop", node);
      act("lun-mend quorum", node);
      act("power-on", node);
      act("start", node);
    }
    pass(15'000);
  }

  World world_;
  Random random_;
};

}  // namespace

Outcome play_fencing_history(uint64_t seed, bool keep_log) {
  Random random(seed);
  WorldConfig config;
  config.seed = seed;
  config.nodes = 2 + static_cast<int>(random.below(2));
  config.networks = 1;
  config.watchdogs = config.nodes;
  config.keep_log = keep_log;
  return FencingHistory(config).play();
}

}  // namespace holdfast::sim
