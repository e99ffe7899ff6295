#include "simulation/witness_history.h"

#include <algorithm>

#include "base/strings.h"
#include "base/version.h"
#include "model/lun/store.h"

namespace holdfast::sim {
namespace {

template <typename Item>
void shuffle_items(Random& random, std::vector<Item>& items) {
  for (size_t i = items.size(); i > 1; --i) std::swap(items[i - 1], items[random.below(i)]);
}

// Each statement draws at most one random number for its arguments, because their order is unspecified.
class WitnessAuthor {
 public:
  WitnessAuthor(uint64_t seed, int nodes) : random_(seed ^ 0x717e55ULL) {
    plan_.world = random_plan(seed, nodes > 0 ? nodes : 2 + below(9) / 4).world;
    if (random_.chance(10)) use_nvme(&plan_);
    plan_.world.has_witnesses = true;
    plan_.world.level = functional_level_max;
    plan_.world.networks = 1;
    plan_.world.spares = 0;
  }

  Plan write() {
    for_all("start");
    at_ = 1000;
    add("command 1 GROUP_CREATE g -");
    add("command 1 RESOURCE_CREATE app - Group=g Type=generic-program CommandLine=/bin/app "
        "CheckpointFiles=/etc/app CheckpointKeep=2",
        30);
    add("command 1 " + random_witness_command(random_, random_.chance(70) ? 3 : 5, plan_.world.nodes), 60);
    at_ += random_.chance(15) ? below(1500) : 1800;
    if (random_.chance(40)) add(fmt::format("slow-writes quorum {}", 1 + below(60)));
    for (int events = 2 + below(7); events > 0; --events) {
      event();
      at_ += below(random_.chance(50) ? 40 : 1600);
    }
    add("update 1");
    std::ranges::stable_sort(plan_.steps, {}, &PlanStep::at_ms);
    return std::move(plan_);
  }

 private:
  int below(int n) { return static_cast<int>(random_.below(static_cast<uint64_t>(n))); }
  int any_node() { return 1 + below(plan_.world.nodes); }
  void add(std::string what, int64_t later_ms = 0) {
    plan_.steps.push_back({at_ + later_ms, std::move(what)});
  }
  void for_all(const char* verb) {
    for (int node = 1; node <= plan_.world.nodes; ++node) add(fmt::format("{} {}", verb, node));
  }

  void partition() {
    std::string parts[3];
    for (int node = 1; node <= plan_.world.nodes; ++node)
      append_item(parts[below(3)], ",", std::to_string(node));
    add(fmt::format("partition {}|{}|{}", parts[0], parts[1], parts[2]));
  }

  // Crashes or pauses a node between two of its next outputs.
  void interrupt(int node, int later_ms) {
    const int outputs = below(60);
    if (random_.chance(50))
      return add(fmt::format("pause-after {} {} {}", node, outputs, below(2500)), later_ms);
    add(fmt::format("die-after {} {}", node, outputs), later_ms);
    add(fmt::format("start {}", node), later_ms + 300 + below(1000));
  }

  // Each node gets another part of the witnesses.
  void shuffle_paths() {
    for_all("lun-mend witnesses");
    for_all("lun-cut quorum");
  }

  void power_failure() {
    for_all("update");
    at_ += below(random_.chance(50) ? 3 : 60);
    for_all("power-off");
    if (random_.chance(70)) for_all("forget");
    if (random_.chance(70)) shuffle_paths();
    for_all("power-on");
    for_all("start");
    at_ += 1500;
  }

  // A node that cannot hear the others may form only if they have lost their majority.
  void long_isolation(int node) {
    partition();
    if (random_.chance(70)) shuffle_paths();
    add(fmt::format("kill-all {}", node));
    add(fmt::format("start {}", node), 10);
    at_ += 19'000 + below(5000);
    if (random_.chance(50)) shuffle_paths();
    at_ += 3000;
  }

  void event() {
    const int node = any_node();
    switch (below(16)) {
      case 0:
      case 1:
        partition();
        if (random_.chance(50)) interrupt(node, 900 + below(200));
        return add("heal-network", 1200 + below(2000));
      case 2:
        return add(fmt::format("lun-cut quorum {}", node));
      case 3:
        return random_.chance(50) ? shuffle_paths() : for_all("lun-mend witnesses");
      case 4:
        if (random_.chance(30)) return add(fmt::format("slow-writes quorum {}", below(1200)));
        return add(fmt::format("freeze quorum {}", below(3000)));
      case 5:
        return add(fmt::format("restart-target quorum {}", !plan_.world.kind.persistent ? "forgotten"
                                                           : random_.chance(50)         ? "kept"
                                                                                        : "stale"));
      case 6:
        add(fmt::format("lun-faults quorum 30 20 {}", below(100)));
        return add("lun-faults witnesses 0 0 0", below(2000));
      case 7:
      case 8: {
        const int count = 1 + 2 * ((below(6) + 2) / 3);
        add(fmt::format("command {} {}", node, random_witness_command(random_, count, plan_.world.nodes)));
        if (const int other = any_node(); random_.chance(50)) interrupt(other, below(800));
        return;
      }
      case 9:
        add(fmt::format("command {} QUORUM_MOVE - n{}", any_node(), node));
        return interrupt(node, 0);
      case 10:
        add(fmt::format("power-off {}", node));
        at_ += below(2000);
        add(fmt::format("power-on {}", node));
        return add(fmt::format("start {}", node));
      case 11:
        return power_failure();
      case 12:
        if (random_.chance(25)) return long_isolation(node);
        add(fmt::format("command {} CLUSTER_SHUTDOWN - -", node));
        at_ += below(1200);
        if (random_.chance(50)) partition();
        return for_all("start");
      case 13:
        return add(fmt::format("command {} GROUP_MOVE g -", node));
      default:
        if (random_.chance(10)) add(fmt::format("flood {} {} 30000", node, 5 + below(20)));
        for_all("update");
        if (random_.chance(40)) interrupt(node, 0);
    }
  }

  Random random_;
  Plan plan_;
  int64_t at_ = 0;
};

class MinorityCheck {
 public:
  MinorityCheck(World& world, uint64_t seed) : world_(world), random_(seed ^ 0xdeadULL) {}

  std::string run() {
    if (!await_health()) return "I4: the witnesses do not become current. " + world_.missing_files();
    devices_ = world_.witness_devices();
    if (devices_.size() < 3) return "";
    shuffle_items(random_, devices_);
    switch (random_.below(5)) {
      case 0:
        return survives_dead_minority();
      case 1:
        return replaces_lost_witness();
      case 2:
        return survives_damaged_log();
      case 3:
        return keeps_files_in_smaller_set();
      default:
        return starts_at_once_after_shutdown();
    }
  }

 private:
  void act(const std::string& line) { (void)world_.act(line); }
  void for_all(const std::string& verb) {
    for (int node = 1; node <= world_.nodes(); ++node) act(fmt::format("{} {}", verb, node));
  }
  void cut_minority() {
    for (size_t i = 0; i < devices_.size() / 2; ++i) for_all("lun-cut " + devices_[i]);
  }
  const core::Core& member() const { return *world_.service(world_.any_member()).core(); }
  std::vector<std::string> listed(core::ListField list) const { return member().tree().get("cluster", list); }
  bool within(int64_t ms, const std::function<bool()>& condition) {
    return world_.run_until([&] { return world_.any_member() != 0 && condition(); },
                            Duration::milliseconds(ms));
  }
  bool commits_at_once() {
    const uint64_t before = world_.acknowledged();
    act(fmt::format("update {}", world_.any_member()));
    return within(100, [&] { return world_.acknowledged() > before; });
  }
  bool await_health() {
    return within(90'000, [&] {
      if (!world_.together() || !listed(core::cluster::WantedWitnesses).empty()) return false;
      const auto& owner = *world_.service(static_cast<int>(member().membership().view().owner.value)).core();
      const auto is_ready = [](const core::Witness& slot) {
        return slot.device.empty() || slot.is_writable();
      };
      return std::ranges::all_of(owner.quorum().witnesses().slots(), is_ready) &&
             listed(core::cluster::FailedWitnesses).empty() && world_.missing_files().empty();
    });
  }

  std::string survives_dead_minority() {
    world_.run(Duration::milliseconds(100));
    cut_minority();
    if (!commits_at_once()) return "a dead minority of the witnesses delays an update";
    const core::View before = member().membership().view();
    act(fmt::format("kill-all {}", before.owner.value));
    const auto has_new_owner = [&] { return member().membership().view().epoch > before.epoch; };
    return within(1700, has_new_owner) ? "" : "a dead minority of the witnesses delays a failover";
  }

  std::string replaces_lost_witness() {
    act("snapshot " + devices_[0]);
    act(fmt::format("update {}", world_.any_member()));  // An idle witness has nothing to lose.
    world_.run(Duration::milliseconds(500));
    act((random_.chance(50) ? "wipe " : "roll-back ") + devices_[0]);
    if (!within(60'000, [&] { return is_in(devices_[0], listed(core::cluster::LostWitnesses)); }))
      return "W12: a witness that has lost data still votes";
    // With a fixed host id, the command rightly asks for `holdfast disk reserve`, which follows after 35 s.
    if (world_.target(devices_[0])->lun.kind().nvme == TargetKind::Nvme::fixed_host_ids)
      world_.run(Duration::seconds(50));
    act(fmt::format("command {} QUORUM_SET - - Witnesses={}", world_.any_member(), join(devices_, ",")));
    return await_health() ? "" : "a lost witness cannot be replaced";
  }

  // The only witnesses with the last updates are slow, or have a damaged log.
  std::string survives_damaged_log() {
    world_.run(Duration::milliseconds(100));
    cut_minority();
    if (!commits_at_once()) return "a dead minority of the witnesses delays an update";
    for_all("power-off");
    for_all("forget");
    for (const uint64_t slot : {0U, 1U})
      world_.target(devices_.back())
          ->lun.poke(core::checkpoint_offset_bytes + slot * core::checkpoint_slot_bytes, "rot");
    world_.heal();
    for (size_t i = devices_.size() / 2; i + 1 < devices_.size(); ++i)
      act("slow-writes " + devices_[i] + " 30");
    return await_health() ? world_.missing_updates() : "W11: one damaged log stops the cluster";
  }

  // Only the witnesses that leave have valid files.
  std::string keeps_files_in_smaller_set() {
    devices_.resize(devices_.size() - 2);
    for (const auto& device : devices_)
      for (const auto& version : core::versions_of(member().tree(), "app"))
        world_.target(device)->lun.poke(version.place.offset_bytes, "rot");
    act(fmt::format("command {} QUORUM_SET - - Witnesses={}", world_.any_member(), join(devices_, ",")));
    if (!within(30'000, [&] { return listed(core::cluster::Witnesses) == devices_; }))
      return "the set does not shrink";
    return within(5000, [&] { return world_.missing_files().empty(); }) ? "" : world_.missing_files();
  }

  // Each machine loses its power as soon as holdfastd has exited.
  std::string starts_at_once_after_shutdown() {
    act(fmt::format("command {} CLUSTER_SHUTDOWN - -", world_.any_member()));
    for (int ms = 0, running = 1; running > 0; ++ms) {
      if (ms > 10'000) return "the shutdown does not finish";
      world_.run(Duration::milliseconds(1));
      running = 0;
      for (int node = 1; node <= world_.nodes(); ++node)
        if (world_.service(node).running())
          ++running;
        else if (world_.machine(node).powered())
          act(fmt::format("power-off {}", node));
    }
    for_all("power-on");
    cut_minority();
    act("start 1");
    return within(8000, [] { return true; }) ? world_.missing_updates(true)
                                             : "W6: a node waits after an orderly shutdown";
  }

  World& world_;
  Random random_;
  std::vector<std::string> devices_;
};

}  // namespace

Plan witness_plan(uint64_t seed, int nodes) {
  return WitnessAuthor(seed, nodes).write();
}

std::string random_witness_command(Random& random, int count, int nodes) {
  std::vector<std::string> devices{"/dev/first"};
  for (int i = 1; i <= spare_witnesses; ++i) devices.push_back(fmt::format("/dev/w{}", i));
  for (int node = 1; node <= nodes; ++node) devices.push_back(fmt::format("node:n{}", node));
  shuffle_items(random, devices);
  devices.resize(static_cast<size_t>(count));
  return "QUORUM_SET - - Witnesses=" + join(devices, ",");
}

std::string check_witnesses(World& world, uint64_t seed) {
  return MinorityCheck(world, seed).run();
}

}  // namespace holdfast::sim
