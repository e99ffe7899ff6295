#include "simulation/fencing_history.h"

#include <utility>

namespace holdfast::sim {
namespace {

// Group g1 has AwaitReset, and an agent that keeps running without a lease. Group g2 is ordinary.
class FencingHistory final : public Driver {
 public:
  explicit FencingHistory(const WorldConfig& config) : Driver(config, "fencing", 0xfe11ULL) {}

 private:
  void play_events() override {
    set_up();
    for (int step = 0; step < 6 && is_sound(); ++step) {
      inject_fault();
      pass(random_.chance(50) ? 4000 : 40'000);
      if (random_.chance(60)) repair();
    }
    world_.on_trace = nullptr;
    if (!is_sound()) return;
    if (const std::string failure = heal_and_settle(world_); !failure.empty()) world_.fail(failure);
  }

  void pass(uint64_t ms_max) {
    world_.run(Duration::milliseconds(static_cast<int64_t>(random_.below(ms_max))));
  }
  void command(const std::string& words) {
    act_on(world_.any_member(), "command", words);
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
    if (random_.chance(60)) act_on(node, "lun-cut quorum");
  }
  void choose_switch_mode() {
    constexpr const char* modes[] = {"works", "works", "slow", "slow", "fails", "hangs", "ignores-off"};
    (void)world_.act(fmt::format("power-switch {}", modes[random_.below(std::size(modes))]));
  }

  void set_up() {
    std::string plugs;
    for (int node = 1; node <= world_.nodes(); ++node) {
      act_on(node, "start");
      append_item(plugs, ",", fmt::format("n{0}:plug={0}", node));
    }
    if (!world_.run_until([&] { return world_.together(); }, Duration::seconds(60)))
      return world_.fail("fencing: the nodes do not come together");
    command("CLUSTER_UPGRADE - -");
    // A device that belongs to another machine reports "off" from the beginning.
    const bool is_miswired = random_.chance(15);
    if (is_miswired) (void)world_.act("power-switch always-off");
    if (random_.chance(65))
      command("CLUSTER_SET - - FenceAgents=fence_sim FenceTimeout=20 FenceOptions=" + plugs);
    if (!is_miswired) choose_switch_mode();
    command("GROUP_CREATE g3 -");
    command(fmt::format(
        "RESOURCE_CREATE p3 - Group=g3 Type=generic-program CommandLine=/bin/slow PossibleOwners=n{}",
        any_node()));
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
    if (random_.chance(70)) act_on(node, "cannot-stop", "a1");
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
        act_on(node, random_.chance(50) ? "kill" : "kill-all");
        pass(8000);
        return act_on(node, "start");
      case 6:
        act_on(node, "power-off");
        pass(10'000);
        if (random_.chance(40)) command(fmt::format("NODE_CONFIRM_OFF n{} -", node));
        return;
      case 7:
        command(fmt::format("NODE_MAINTENANCE n{} - Seconds={}", node, 10 + random_.below(30)));
        pass(1000);
        return random_.chance(50) ? act_on(node, "restart") : isolate(node);
      case 8:
        return act_on(node, "shutdown");
      case 9: {
        const std::string duration = std::to_string(random_.below(30'000));
        return act_on(node, random_.chance(50) ? "stop" : "stop-monitor", duration);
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
    act_on(node, random_.chance(50) ? "kill-monitor" : "kill");
    pass(3000);
    act_on(node, "start");
    pass(30'000);
  }

  void rejoin_briefly(int node) {
    act_on(node, "kill");
    pass(9000);
    act_on(node, "start");
    pass(4000);
    act_on(node, "cannot-stop", "a1");
    isolate(node);
    pass(30'000);
  }

  // The network fails between the assignment of the group and the commit of the promise.
  void isolate_new_owner() {
    const int to = any_node();
    act_on(owner(), "can-stop");
    act_on(to, "cannot-stop", "a1");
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
      if (random_.chance(50)) act_on(node, "can-stop");
      act_on(node, "lun-mend quorum");
      act_on(node, "power-on");
      act_on(node, "start");
    }
    pass(15'000);
  }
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
