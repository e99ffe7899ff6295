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
    switch (random_.below(9)) {
      case 0:
        return survives_dead_minority();
      case 1:
        return replaces_lost_witness();
      case 2:
        return survives_damaged_log();
      case 3:
        return keeps_files_in_smaller_set();
      case 4:
        return starts_at_once_after_shutdown();
      case 5:
        return continues_from_newer_witness();
      case 6:
        return waits_for_newer_witness();
      default:
        return keeps_late_witness();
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
  std::string witness_problems(int node) const {
    const core::Core* core = world_.service(node).core();
    return core == nullptr ? "holdfastd does not run" : core->quorum().witnesses().problems();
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
    return replaces(devices_[0]);
  }

  std::string replaces(const std::string& lost) {
    // With a fixed host id, the command rightly asks for `holdfast disk reserve`, which follows after 35 s.
    if (world_.target(lost)->lun.kind().nvme == TargetKind::Nvme::fixed_host_ids)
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
    return within(8000, [] { return true; })
               ? world_.missing_updates(true)
               : "W6: a node waits after an orderly shutdown: " + witness_problems(1);
  }

  void run_up_to(uint64_t ms) { world_.run(Duration::milliseconds(static_cast<int64_t>(random_.below(ms)))); }
  void commit_updates(uint64_t count) {
    for (; count > 0; --count) {
      const uint64_t before = world_.acknowledged();
      act(fmt::format("update {}", world_.any_member()));
      within(5000, [&] { return world_.acknowledged() > before; });
    }
  }
  void kill_owner() {
    const uint64_t owner = member().membership().view().owner.value;
    act(fmt::format("kill-all {}", owner));
    run_up_to(2000);
    act(fmt::format("start {}", owner));
  }
  // The last disk heartbeats mark all updates.
  void switch_off() {
    if (random_.chance(50)) act(fmt::format("command {} CLUSTER_SHUTDOWN - -", world_.any_member()));
    world_.run(Duration::seconds(2));
    for_all("power-off");
  }
  void for_newer(const std::string& verb) {
    for (const auto& device : newer_) for_all(verb + " " + device);
  }
  bool is_kept() {
    return std::ranges::all_of(
        kept_, [&](const auto& one) { return world_.data_of_witness(one.first) == one.second; });
  }
  void note_newer_data() {
    for (const auto& device : newer_) kept_[device] = world_.data_of_witness(device);
  }

  // Returns all nodes and a majority of the witnesses to a snapshot, and leaves the machines off. Only the
  // witnesses in `newer_` have the later updates.
  bool revert_majority() {
    newer_.assign(devices_.end() - static_cast<int64_t>(1 + random_.below(devices_.size() / 2)),
                  devices_.end());
    if (random_.chance(50)) switch_off();
    for (const auto& device : devices_) act("snapshot " + device);
    for (int node = 1; node <= world_.nodes(); ++node)
      replicas_[node] = world_.service(node).stored_replica();
    world_.heal();
    for (uint64_t failovers = random_.below(5); failovers > 0 && await_health(); --failovers) kill_owner();
    if (!await_health()) return false;
    commit_updates(1 + random_.below(5));
    switch_off();
    restore_snapshots();
    return true;
  }
  void restore_snapshots() {
    for (const auto& device : devices_)
      if (!is_in(device, newer_)) act("roll-back " + device);
    for (const auto& [node, replica] : replicas_) world_.service(node).restore_replica(replica);
  }
  bool any_core(const std::function<bool(const core::Core&)>& holds) const {
    for (int node = 1; node <= world_.nodes(); ++node)
      if (const core::Core* core = world_.service(node).core(); core != nullptr && holds(*core)) return true;
    return false;
  }
  bool refuses() const {
    return any_core([](const core::Core& core) {
      return core.phase_reason().find("quorum rebuild") != std::string::npos;
    });
  }
  bool has_adopted() const {
    return any_core([](const core::Core& core) { return core.updates().log().ready(); });
  }

  // The newer witnesses are slow, or answer a little later.
  std::string continues_from_newer_witness() {
    if (!revert_majority()) return "I4: the cluster does not return after a snapshot";
    world_.heal();
    for_newer("lun-cut");
    for (const auto& device : newer_) act(fmt::format("slow-writes {} {}", device, random_.below(100)));
    run_up_to(3000);
    for_newer("lun-mend");
    if (random_.chance(40)) {
      // The cut hits the catch-up, which may need files that only the newer witnesses have.
      world_.run_until([&] { return has_adopted(); }, Duration::seconds(60));
      for_newer("lun-cut");
      run_up_to(3000);
      for_newer("lun-mend");
    } else if (random_.chance(40)) {
      act(fmt::format("die-after 1 {}", random_.below(300)));
      run_up_to(3000);
      world_.heal();
    }
    return await_health() ? world_.missing_updates()
                          : "W17: the cluster does not continue from the newer witness";
  }

  // The nodes read the marks of the newer witnesses, whose logs are damaged or fall silent.
  std::string waits_for_newer_witness() {
    if (!revert_majority()) return "I4: the cluster does not return after a snapshot";
    const bool is_damaged = random_.chance(50);
    for (const auto& device : is_damaged ? newer_ : std::vector<std::string>())
      for (const uint64_t slot : {0U, 1U})
        world_.target(device)->lun.poke(core::checkpoint_offset_bytes + slot * core::checkpoint_slot_bytes,
                                        "rot");
    for (int node = 1; node <= world_.nodes(); ++node) world_.service(node).forget_replica();
    note_newer_data();
    world_.heal();
    const auto have_read = [&] {
      for (int node = 1; node <= world_.nodes(); ++node) {
        const core::Core* core = world_.service(node).core();
        if (core == nullptr || !core->quorum().observation() ||
            !core->quorum().witnesses().unread_devices().empty())
          return false;
      }
      return true;
    };
    if (!world_.run_until(have_read, Duration::seconds(30))) return "I4: a node does not read the witnesses";
    if (!is_damaged) for_newer("lun-cut");
    if (within(40'000, [] { return true; }))
      return is_damaged ? "W17: the cluster starts before the mark of a damaged witness"
                        : world_.missing_updates(true);
    if (!is_kept()) return "W18: a newer witness was overwritten";
    if (!refuses()) return "W17: no node says why the cluster does not start";
    if (is_damaged) return "";
    world_.heal();
    return await_health() ? world_.missing_updates()
                          : "W17: the cluster does not continue from the newer witness";
  }

  // The cluster starts from the snapshot, and may pass the sequence numbers of the newer witnesses.
  std::string keeps_late_witness() {
    if (!revert_majority()) return "I4: the cluster does not return after a snapshot";
    note_newer_data();
    world_.restart_history();
    // The simulated wall clocks differ widely, but W16 expects a time after all earlier starts.
    for (int node = 1; node <= world_.nodes(); ++node) act(fmt::format("wall {} 400000000000", node));
    world_.heal();
    for_newer("lun-cut");
    if (!within(90'000, [&] { return world_.together(); })) return "W16: the nodes wait for a silent witness";
    commit_updates(random_.chance(50) ? 1 : 80);
    world_.run(Duration::seconds(2));
    const auto incarnation = member().membership().incarnation();
    const int node = world_.any_member();
    const uint64_t fault = random_.below(5);
    if (fault == 0) switch_off();
    for_newer("lun-mend");
    run_up_to(2500);
    if (fault == 1 && world_.any_member() != 0) kill_owner();
    if (fault == 2) for_all("power-off");
    world_.heal();
    const auto is_reported = [&] {
      return world_.any_member() != 0 && world_.together() &&
             std::ranges::is_permutation(listed(core::cluster::LostWitnesses), newer_);
    };
    world_.run_until([&] { return is_reported() || refuses(); }, Duration::seconds(90));
    world_.run(Duration::seconds(1));
    if (!is_kept()) return "W18: a newer witness was overwritten";
    // With a fixed host id, a node may be unable to open the newer witnesses.
    if (fault == 0 && world_.target(newer_.front())->lun.kind().nvme != TargetKind::Nvme::fixed_host_ids)
      return refuses() ? "" : "W17: a forming node chooses one of two histories";
    // After a fault, a node may have to form before the witnesses are marked.
    if (fault <= 2 && refuses()) return "";
    if (!within(30'000, is_reported)) return "W18: a newer witness is not reported";
    if (fault > 2 && world_.service(node).core()->membership().incarnation() != incarnation)
      return "a late witness stops the cluster";
    if (std::string missing = world_.missing_updates(); !missing.empty()) return missing;
    return fault == 4 ? returns_to_kept_witness() : replaces(newer_.front());
  }

  // The superblock of the kept witness now has a lower epoch than its log.
  std::string returns_to_kept_witness() {
    switch_off();
    restore_snapshots();
    world_.restart_history();
    world_.heal();
    if (!await_health() || member().updates().committed().value < kept_.begin()->second.first)
      return "W17: the cluster does not continue from a kept witness";
    commit_updates(1);
    switch_off();
    world_.heal();
    return await_health() ? world_.missing_updates() : "I4: the cluster does not start again";
  }

  World& world_;
  Random random_;
  std::vector<std::string> devices_, newer_;
  std::map<std::string, std::pair<uint64_t, std::map<uint64_t, std::string>>> kept_;  // by device
  std::map<int, std::shared_ptr<const disk::Checkpoint>> replicas_;  // in the snapshots, by node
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
