#include "simulation/network_history.h"
#include <algorithm>
#include <array>
#include "core/status/status.h"
#include "model/codes/codes.h"

namespace holdfast::sim {
namespace {

constexpr Duration served_within = Duration::seconds(10);

// Group g1 has a disk and an address. Group g2 has an address and a health program. Clients use network 0.
class NetworkHistory final : public Driver {
 public:
  explicit NetworkHistory(const WorldConfig& config)
      : Driver(config, "network", 0x11e7ULL), networks_(config.networks) {}

 private:
  void play_events() override {
    set_up();
    for (int step = 0; step < 4 && is_sound(); ++step) {
      inject_fault();
      heal();
    }
    if (is_sound() && random_.chance(10)) fail_wherever_it_runs();
  }

  using Generations = std::array<uint64_t, 2>;

  Duration up_to(uint64_t ms) { return Duration::milliseconds(static_cast<int64_t>(random_.below(ms))); }
  void act(const std::string& line) { expect(world_.act(line), "cannot play: " + line); }
  void command(const std::string& words) {
    act(fmt::format("command {} {}", world_.any_member(), words));
    world_.run(Duration::milliseconds(50));
  }

  // Waits for a member, because no node is a member during a regroup.
  uint64_t value(const std::string& group, core::NumberField field) {
    if (world_.any_member() == 0)
      await("the regroup", served_within, [&] { return world_.any_member() != 0; });
    const int member = world_.any_member();
    return member == 0 ? 0 : world_.service(member).core()->tree().get(core::group_path(group), field);
  }
  int owner(const std::string& group) { return static_cast<int>(value(group, core::group::Owner)); }
  Generations generations() {
    return {value("g1", core::group::Generation), value("g2", core::group::Generation)};
  }
  bool serves() { return world_.serves("10.0.9.1") && world_.serves("10.0.9.2"); }
  api::Status status() {
    api::Status status;
    if (const int member = world_.any_member(); member != 0) {
      const core::Core& core = *world_.service(member).core();
      core::fill_status(core.tree(), core.membership().view().set(), {}, {}, false, &status);
    }
    return status;
  }
  void expect_warnings(int64_t count) {
    expect(std::ranges::count(status().warning_details(), core::warning::connectivity_lost,
                              &api::Warning::code) == count,
           fmt::format("the status does not have {} warnings", count));
  }
  void expect_moves(const Generations& before, uint64_t most) {
    const Generations now = generations();
    expect(now[0] <= before[0] + most && now[1] <= before[1] + most,
           fmt::format("a group has moved more than {} times", most));
  }
  void expect_service(Duration time) {
    expect(!world_.run_until([&] { return !serves(); }, time), "the service was interrupted");
  }

  void set_up() {
    has_gateway_ = world_.nodes() == 2 || random_.chance(60);
    answers_pings_ = random_.chance(70);
    if (has_gateway_) act(answers_pings_ ? "gateway up" : "gateway drops-pings");
    for (int id = 1; id <= world_.nodes(); ++id) act(fmt::format("start {}", id));
    await("the first start", Duration::seconds(60), [&] { return world_.together(); });
    command("CLUSTER_UPGRADE - -");
    command("GROUP_CREATE g1 - PersistentState=0");
    command("GROUP_CREATE g2 - PersistentState=0 HealthProgram=/bin/check HealthInterval=1");
    command("RESOURCE_CREATE disk1 - Group=g1 Type=physical-disk Device=naa.6001");
    for (const int n : {1, 2}) {
      command(fmt::format("RESOURCE_CREATE ip{0} - Group=g{0} Type=ip-address Address=10.0.9.{0}", n));
      command(fmt::format("GROUP_ONLINE g{} n{}", n, any_node()));
    }
    await("the first service", served_within, [&] { return serves(); });
    world_.run(Duration::seconds(3));
  }

  void inject_fault() {
    if (random_.chance(30)) command(fmt::format("QUORUM_MOVE - n{}", any_node()));
    world_.run(Duration::seconds(1) + up_to(1000));
    const int node = random_.chance(70) ? owner(random_.chance(50) ? "g1" : "g2") : any_node();
    const uint64_t dice = random_.below(100);
    if (dice < 45) return cut_off(node);
    if (dice < 60) return flap(node);
    if (dice < 80 && has_gateway_) return lose_gateway();
    if (dice < 90) return fail_health_program(node);
    cut_power(node);
  }

  std::string port_fault(int node) {
    if (answers_pings_ && random_.chance(25)) return fmt::format("only-arp {} 0", node);
    return fmt::format("{} {} 0", random_.chance(50) ? "link-down" : "uplink-dead", node);
  }

  void cut_off(int node) {
    const Generations before = generations();
    const bool is_standby = owner("g1") != node && owner("g2") != node;
    act(port_fault(node));
    world_.run(Duration::seconds(3));  // a regroup may suspend the addresses of other nodes
    await("the failover", served_within - Duration::seconds(3), [&] { return serves(); });
    expect_service(Duration::seconds(8));
    expect_moves(before, is_standby ? 0 : 1);
    expect(networks_ == 1 || world_.together(), "poor connectivity has removed a member");
  }

  void flap(int node) {
    const Generations before = generations();
    for (int round = 0; round < 4; ++round) {
      act(port_fault(node));
      // With one network, a fault that ends during the regroup may remove either node of two.
      world_.run((networks_ == 1 ? Duration::seconds(3) : Duration{}) + up_to(6000));
      act(fmt::format("link-up {} 0", node));
      world_.run(up_to(8000));
    }
    await("the service", served_within, [&] { return serves(); });
    expect_moves(before, 1);
  }

  void lose_gateway() {
    const Generations before = generations();
    act("gateway down");
    expect_service(up_to(8000));
    if (const int node = any_node(); node != owner("g1") && node != owner("g2")) {
      act(fmt::format("shutdown {}", node));
      await("the stop", served_within, [&] { return !world_.service(node).running(); });
      act(fmt::format("start {}", node));
    }
    expect_service(Duration::seconds(12));
    expect_warnings(1);
    expect_moves(before, 0);
  }

  void fail_health_program(int node) {
    const Generations before = generations();
    const bool everywhere = random_.chance(40);
    for (int id = 1; id <= world_.nodes(); ++id)
      if (everywhere || id == node) act(fmt::format("unhealthy {}", id));
    world_.run(served_within);
    expect(serves() && (everywhere || owner("g2") != node), "the group stays on the unhealthy node");
    expect(generations()[0] == before[0], "the health program has moved another group");
    expect_warnings(1);
    expect_moves(before, everywhere ? 0 : 1);
  }

  void cut_power(int node) {
    act(fmt::format("power-off {}", node));
    world_.run(Duration::milliseconds(1900));
    expect(serves(), "the failover after a power cut is slow");
  }

  void heal() {
    const Generations before = generations();
    world_.heal();
    if (has_gateway_ && !answers_pings_) act("gateway drops-pings");
    await("the recovery", Duration::seconds(400), [&] {
      world_.run(Duration::milliseconds(500));
      return world_.together() && std::ranges::all_of(status().nodes(), [](const auto& node) {
               return node.connectivity_problems().empty();
             });
    });
    expect_service(Duration::seconds(4));
    expect_moves(before, 0);
  }

  // The worst case for damping. Each node waits 5, 10, 20, 40 and 80 s before it takes the group again.
  void fail_wherever_it_runs() {
    const Generations before = generations();
    act("unhealthy 0");
    world_.run(Duration::seconds(120));
    expect_moves(before, 5 * static_cast<uint64_t>(world_.nodes()));
  }

  const int networks_;
  bool has_gateway_ = false, answers_pings_ = false;
};

}  // namespace

Outcome play_network_history(uint64_t seed, bool keep_log) {
  Random random(seed);
  WorldConfig config;
  config.seed = seed;
  config.nodes = random.chance(10) ? 4 : 2 + static_cast<int>(random.below(2));
  config.networks = 1 + static_cast<int>(random.below(2));
  config.client_network = 0;
  config.gates = random.chance(50);
  config.keep_log = keep_log;
  return NetworkHistory(config).play();
}

void add_network_faults(Plan* plan) {
  Random random(plan->world.seed ^ 0x11e7ULL);
  const auto below = [&](int64_t limit) {
    return static_cast<int64_t>(random.below(static_cast<uint64_t>(limit)));
  };
  plan->world.client_network = random.chance(80) ? 0 : plan->world.networks;
  if (random.chance(80)) plan->steps.push_back({0, "gateway up"});
  for (int64_t at = 2500; at < plan->length_ms; at += 1 + below(6000)) {
    const int64_t node = 1 + below(plan->world.nodes), network = below(plan->world.networks + 1);
    const auto add = [&](std::string fault, std::string repair) {
      plan->steps.push_back({at, std::move(fault)});
      plan->steps.push_back({std::min(at + below(15'000), plan->length_ms), std::move(repair)});
    };
    plan->steps.push_back({at, fmt::format("command {} CLUSTER_UPGRADE - -", node)});
    const int64_t dice = below(100);
    if (dice < 70) {
      add(fmt::format("{} {} {}",
                      dice < 30   ? "link-down"
                      : dice < 55 ? "uplink-dead"
                                  : "only-arp",
                      node, network),
          fmt::format("link-up {} {}", node, network));
    } else if (dice < 80) {
      add("gateway down", "gateway up");
    } else {
      plan->steps.push_back(
          {at, fmt::format("command {} GROUP_SET g1 - HealthProgram=/bin/check HealthInterval=1", node)});
      add(fmt::format("unhealthy {}", node - 1), fmt::format("healthy {}", node - 1));
    }
  }
  std::ranges::stable_sort(plan->steps, {}, &PlanStep::at_ms);
}

}  // namespace holdfast::sim
