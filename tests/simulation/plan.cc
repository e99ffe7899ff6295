#include "simulation/plan.h"

#include <algorithm>

#include "base/version.h"
#include "simulation/scenes.h"

namespace holdfast::sim {
namespace {

// Weights of what may happen; each history scales them by itself, so that some know only one kind of fault.
enum class Kind : uint8_t { process, machine, network, target, resource, administrator, update, last };

class Author {
 public:
  Author(uint64_t seed, int nodes) : random_(seed ^ 0x5eedULL) {
    plan_.world.seed = seed;
    plan_.world.nodes = nodes > 0 ? nodes : pick_nodes();
    plan_.world.networks = 1 + static_cast<int>(random_.below(2));
    plan_.world.disks = 1 + static_cast<int>(random_.below(2));
    plan_.world.kind.preempt_and_abort = random_.chance(50);
    plan_.world.kind.same_nexus = random_.chance(50);
    plan_.world.kind.persistent = random_.chance(50);
    plan_.world.kind.has_reset = !plan_.world.kind.preempt_and_abort || seed % 3 != 0;
    n_ = plan_.world.nodes;
    if (n_ > 2 && random_.chance(20)) plan_.world.spares = 1;
    damages_ = random_.chance(8);
    plan_.world.gates = random_.chance(60);
    if (seed % 4 == 1) plan_.world.bulk_items = static_cast<int>(seed / 4 % 8);
    plan_.world.kernel_quorum = random_.chance(40);
    plan_.world.quorum_paths = random_.chance(40) ? 2 : 1;
  }

  Plan write() {
    at_ = 0;
    for (int id = 1; id <= n_ - plan_.world.spares; ++id) add("start " + node(id));
    at_ = 4000;
    for (int d = 1; d <= plan_.world.disks; ++d) make_group(d);
    for (auto& w : weight_) w = random_.chance(60) ? random_.below(10) : 0;
    weight_[static_cast<size_t>(Kind::update)] = 3 + random_.below(10);
    // From savage to quiet: what takes its time after one fault is seen only when nothing follows on it at
    // once.
    const uint64_t pause_ms = (50ULL << random_.below(10)) + random_.below(100);
    if (random_.chance(40)) {
      const auto third = below(10);
      const auto second = below(6);
      add("loss " + below(20) + " " + second + " " + third);
    }
    if (random_.chance(30)) {
      const auto second = below(10);
      add("lun-faults quorum " + below(10) + " " + second);
    }
    for (int id = 1; id <= n_; ++id)
      if (random_.chance(50))
        add("drift " + node(id) + " " + std::to_string(static_cast<int64_t>(random_.below(800)) - 400));
    // An NTP client makes up for an error, which takes it minutes.
    for (int id = 1; id <= n_; ++id)
      if (random_.chance(8)) add("steer " + node(id) + (random_.chance(50) ? " 100" : " -100"));
    if (random_.chance(20)) {
      const auto last = below(60);
      add("lun-faults " + std::string(random_.chance(50) ? "quorum" : "1") + " 0 0 0 " + last);
    }
    if (random_.chance(15)) {
      const auto fourth = below(10);
      const auto third = below(20);
      const auto second = below(100);
      add("resources " + below(60) + " " + second + " " + third + " " + fourth);
    }
    if (random_.chance(4)) flood();
    if (random_.chance(12)) curious();
    if (random_.chance(25)) longer_lease();
    if (random_.chance(45)) {
      const int64_t begun = at_;
      at_ += static_cast<int64_t>(random_.below(15'000));
      add_scene(random_, n_, plan_.world.disks, damages_,
                [this](std::string what, int64_t later_ms) { add(std::move(what), later_ms); });
      at_ = begun;
    }
    while (at_ < plan_.length_ms) {
      at_ += 1 + static_cast<int64_t>(random_.below(2 * pause_ms));
      something();
    }
    // Only the quorum LUN tells of a maintenance when all others start anew: nothing is promised if it loses
    // that.
    if (std::any_of(plan_.steps.begin(), plan_.steps.end(),
                    [](const PlanStep& step) { return step.what.starts_with("damage quorum"); }))
      std::erase_if(plan_.steps, [](const PlanStep& step) {
        return step.what.find("NODE_MAINTENANCE") != std::string::npos;
      });
    std::stable_sort(plan_.steps.begin(), plan_.steps.end(),
                     [](const PlanStep& a, const PlanStep& b) { return a.at_ms < b.at_ms; });
    return std::move(plan_);
  }

 private:
  int pick_nodes() {
    const uint64_t dice = random_.below(100);
    return dice < 62   ? 3
           : dice < 80 ? 2
           : dice < 93 ? 4
           : dice < 98 ? 5
                       : 6 + static_cast<int>(random_.below(3));
  }
  std::string below(uint64_t n) { return std::to_string(random_.below(n)); }
  static std::string node(int id) { return std::to_string(id); }
  int any() { return 1 + static_cast<int>(random_.below(static_cast<uint64_t>(n_))); }
  void add(std::string what, int64_t later_ms = 0) {
    plan_.steps.push_back({at_ + later_ms, std::move(what)});
  }
  std::string group() {
    return "g" + std::to_string(1 + random_.below(static_cast<uint64_t>(plan_.world.disks)));
  }
  int64_t span() { return static_cast<int64_t>(random_.below(random_.chance(70) ? 3000 : 15000)); }

  void make_group(int d) {
    const std::string n = std::to_string(d);
    auto command = [&](const std::string& text) {
      add("command 1 " + text);
      at_ += 60;
    };
    command("GROUP_CREATE g" + n + " -");
    // By its identity, or as node 1 calls it (World::identity_of).
    const int disks = plan_.world.disks;
    const std::string device =
        random_.chance(50) ? "naa.600" + n
                           : "/dev/sd" + std::string(1, static_cast<char>('a' + (d - 2 + disks) % disks));
    command("RESOURCE_CREATE disk" + n + " - Group=g" + n + " Type=physical-disk Device=" + device);
    command("RESOURCE_CREATE fs" + n + " - Group=g" + n + " Type=filesystem MountPoint=/srv/" + n +
            " Dependencies=disk" + n);
    command("RESOURCE_CREATE ip" + n + " - Group=g" + n + " Type=ip-address Address=10.0.9." + n +
            " PrefixLength=24");
    command("RESOURCE_CREATE app" + n + " - Group=g" + n + " Type=" +
            (random_.chance(30) ? "ocf-agent Agent=ocf:sim:app" : "generic-program CommandLine=/bin/app") +
            " Dependencies=fs" + n + ",ip" + n);
    command("GROUP_ONLINE g" + n + " -");
  }

  void something() {
    uint64_t sum = 0;
    for (uint64_t w : weight_) sum += w;
    uint64_t dice = random_.below(sum);
    size_t kind = 0;
    while (dice >= weight_[kind]) dice -= weight_[kind++];
    switch (static_cast<Kind>(kind)) {
      case Kind::process:
        return process();
      case Kind::machine:
        return machine();
      case Kind::network:
        return network();
      case Kind::target:
        return target();
      case Kind::resource:
        return resource();
      case Kind::administrator:
        return administrator();
      default:
        return add("update " + node(any()));
    }
  }

  void process() {
    const std::string id = node(any());
    switch (random_.below(8)) {
      case 6:
        return add("stop-monitor " + id + " " + std::to_string(span() / 2));
      case 0:
        add("kill " + id);
        return add("start " + id, span());
      case 1:
        add("kill-all " + id);
        return add("start " + id, span());
      case 2:
        return add("kill-monitor " + id);
      case 3:
        return add("stop " + id + " " + std::to_string(span() / 2));
      case 4:
        return add("starve " + id + " " + below(2000));
      case 5:
        add("die-after " + id + " " + below(40));
        return add("start " + id, span());
      default:
        return add("start " + id);
    }
  }

  void machine() {
    const std::string id = node(any());
    switch (random_.below(4)) {
      case 0: {
        const int64_t dark = span();
        add((dark % 3 == 0 ? "panic " : "power-off ") + id);
        add("power-on " + id, dark);
        if (random_.chance(30)) add("forget " + id, dark + 1);
        return add("start " + id, dark + 2 + static_cast<int64_t>(random_.below(1000)));
      }
      case 1:
        return add("pause " + id + " " + std::to_string(span() / 2));
      case 2:
        return add("drift " + id + " " + std::to_string(static_cast<int64_t>(random_.below(800)) - 400));
      default:
        return add("wall " + id + " " +
                   std::to_string(static_cast<int64_t>(random_.below(7'200'000)) - 3'600'000));
    }
  }

  void network() {
    const int a = any(), b = any();
    const std::string pair = node(a) + " " + node(b);
    switch (random_.below(7)) {
      case 5:
        return add(a == b ? "heal-network" : "replay " + pair);
      case 0: {
        std::string parts[2];
        for (int id = 1; id <= n_; ++id) {
          auto& part = parts[random_.below(2)];
          part += (part.empty() ? "" : ",") + node(id);
        }
        add("partition " + parts[0] + "|" + parts[1]);
        return add("heal-network", span());
      }
      case 1:
        add("cut " + pair + " all");
        return add("mend " + pair + " all", span());
      case 2:
        add("cut " + pair + " 0");
        return add("mend " + pair + " 0", span());
      case 3:
        return add("clog " + pair + " " + below(2000));
      case 4:
        if (a == b) return add("heal-network");
        return add("reset-session " + pair);
      default:
        return add("delay " + pair + " " + std::to_string(100 + random_.below(40'000)));
    }
  }

  void target() {
    const std::string which =
        random_.chance(70) ? "quorum"
                           : std::to_string(1 + random_.below(static_cast<uint64_t>(plan_.world.disks)));
    if (damages_) {
      static constexpr const char* kinds[] = {"rot", "lose", "misdirect"};
      damages_ = false;
      return add("damage quorum " + std::string(kinds[random_.below(3)]));
    }
    if (plan_.world.quorum_paths > 1 && random_.chance(35)) return path();
    switch (random_.below(5)) {
      case 4: {  // the owner disappears while writes of its are still to land
        const auto last = std::to_string(200 + random_.below(800));
        add("lun-faults " + which + " " + below(40) + " 0 " + last);
        const std::string id = node(any());
        const auto later = 20 + static_cast<int64_t>(random_.below(400));
        add((random_.chance(50) ? "power-off " : "pause ") + id + " 6000", later);
        // Derived from `later`, because another random number would change the plans of all seeds.
        if (later % 2 == 0) add("cut-write " + which + " " + std::to_string(later * 25), later);
        add("power-on " + id, 7000);
        add("start " + id, 7100);
        return add("lun-faults " + which + " 0 0 0", 8000);
      }
      case 0:
        return add("freeze " + which + " " + std::to_string(span()));
      case 1: {
        const char* memory =
            plan_.world.kind.persistent ? (random_.chance(70) ? "kept" : "stale") : "forgotten";
        return add("restart-target " + which + " " + memory);
      }
      case 2: {
        const std::string id = node(any());
        add("lun-cut " + which + " " + id);
        return add("lun-mend " + which + " " + id, span());
      }
      default: {
        const auto third = below(random_.chance(50) ? 2 : 300);
        const auto second = below(20);
        add("lun-faults " + which + " " + below(20) + " " + second + " " + third);
      }
        return add("lun-faults " + which + " 0 0 0", span());
    }
  }

  // One way to the quorum LUN fails, for a node or with its controller for all, and comes back.
  void path() {
    const std::string who = random_.chance(50) ? "all" : node(any());
    const std::string which = " quorum " + below(2) + " " + who;
    add("path-cut" + which);
    add("path-mend" + which, span());
  }

  void resource() {
    const auto number = below(8);
    add("break " + node(any()) + " " + number);
  }

  // So much that the log wraps and checkpoints are taken, in the middle of everything else.
  void flood() {
    const int64_t later = static_cast<int64_t>(random_.below(40'000));
    for (int64_t part = 0; part < 4; ++part) {
      const auto count = std::to_string(20 + random_.below(60));
      add("flood " + node(any()) + " " + count + " 60000", later + part * 1500);
    }
  }

  // The wait for the lease of a removed node becomes long, and groups come back to whom they prefer.
  void longer_lease() {
    add("command 1 CLUSTER_SET - - LeaseMarginMs=" + std::to_string(500 + random_.below(2500)));
    for (int d = 1; d <= plan_.world.disks; ++d) {
      std::string window;
      if (random_.chance(40)) {
        window = " FailbackWindowEnd=" + below(24);
        window.insert(0, " FailbackWindowStart=" + below(24));
      }
      add("command 1 GROUP_SET g" + std::to_string(d) + " - AutoFailbackType=1 PreferredOwners=n" +
          node(any()) + window);
    }
  }

  // Somebody tries everything that the API has.
  void curious() {
    for (int64_t at = at_; at < plan_.length_ms; at += 100 + static_cast<int64_t>(random_.below(400))) {
      const auto seed = std::to_string(random_.below(1'000'000));
      const auto count = std::to_string(1 + random_.below(6));
      plan_.steps.push_back({at, "ask " + node(any()) + " " + count + " " + seed});
    }
  }

  // The composition of the cluster changes.
  void enrol_or_evict() {
    if (plan_.world.spares == 1 && random_.chance(60)) {
      const std::string spare = node(n_);
      add("enroll " + node(any()) + " " + spare);
      return add("start " + spare, static_cast<int64_t>(random_.below(2000)));
    }
    if (n_ - plan_.world.spares > 2) {
      const auto evicted = node(any());
      add("command " + node(any()) + " NODE_EVICT n" + evicted + " -");
    }
  }

  // A group that comes and goes, and settings that change.
  void reconfigure(const std::string& at) {
    switch (random_.below(7)) {
      case 0:
        return add("command " + at + " GROUP_CREATE tmp -");
      case 1:
        return add("command " + at +
                   " RESOURCE_CREATE tmpip - Group=tmp Type=ip-address Address=10.0.9.9 PrefixLength=24");
      case 2:
        return add("command " + at + " GROUP_ONLINE tmp -");
      case 3:
        return add("command " + at + " RESOURCE_DELETE tmpip -");
      case 4:
        return add("command " + at + " GROUP_DELETE tmp -");
      case 5: {
        const auto owner = node(any());
        return add("command " + at + " GROUP_SET " + group() + " - PreferredOwners=n" + owner);
      }
      default:
        return add("command " + at + " RESOURCE_SET ip1 - RestartThreshold=" + below(4));
    }
  }

  void maintenance(const std::string& at) {
    const std::string id = node(any());
    add("command " + at + " NODE_MAINTENANCE n" + id +
        " - Seconds=" + (random_.chance(25) ? "0" : std::to_string(10 + random_.below(10))));
    if (random_.chance(50)) return;
    const int64_t later = span();
    add("restart " + id, later);
    add("start " + id, later + span());
  }

  void administrator() {
    const std::string at = node(any()), n = "n" + node(any());
    switch (random_.below(14)) {
      case 13:
        return maintenance(at);
      case 8:
        return enrol_or_evict();
      case 9:
      case 10:
        return reconfigure(at);
      case 11: {
        static constexpr const char* settings[] = {"LeaseMarginMs=100",      "LeaseMarginMs=500",
                                                   "QuorumStallMaxMs=5000",  "QuorumStallMaxMs=20000",
                                                   "UpdateTimeoutMs=1000",   "HeartbeatIntervalMs=50",
                                                   "HeartbeatIntervalMs=100"};
        return add("command " + at + " CLUSTER_SET - - " + settings[random_.below(7)]);
      }
      case 0:
      case 1:
        return add("command " + at + " GROUP_MOVE " + group() + " -");
      case 2:
        return add("command " + at + " GROUP_MOVE " + group() + " " + n);
      case 3: {
        const std::string g = group();
        add("command " + at + " GROUP_OFFLINE " + g + " -");
        const auto later = span();
        return add("command " + node(any()) + " GROUP_ONLINE " + g + " -", later);
      }
      case 4:
        add("command " + at + " NODE_PAUSE " + n + " - Drain=" + below(2));
        {
          const auto later = span();
          return add("command " + node(any()) + " NODE_RESUME " + n + " -", later);
        }
      case 5:
        add("shutdown " + at);
        return add("start " + at, 2000 + span());
      case 6: {
        static constexpr const char* timeouts[] = {"300", "1000", "3000"};
        return add("command " + at + " CLUSTER_SET - - HeartbeatTimeoutMs=" + timeouts[random_.below(3)]);
      }
      case 7:
        if (random_.chance(60)) return add("command " + at + " QUORUM_MOVE - " + n);
        return add("command " + at + " QUORUM_REPLACE - " +
                   (random_.chance(70) ? "/dev/second" : "/dev/first"));
      default:
        return add("command " + at + " RESOURCE_FAIL ip1 -");
    }
  }

  Random random_;
  Plan plan_;
  int n_ = 3;
  int64_t at_ = 0;
  bool damages_ = false;  // the medium of the quorum LUN fails once
  uint64_t weight_[static_cast<size_t>(Kind::last)] = {};
};

}  // namespace

Plan random_plan(uint64_t seed, int nodes) {
  return Author(seed, nodes).write();
}

void use_nvme(Plan* plan) {
  Random random(plan->world.seed ^ 0x4e564d65ULL);
  WorldConfig& world = plan->world;
  TargetKind kind = nvme_kind(random.chance(75) ? TargetKind::Nvme::tcp : TargetKind::Nvme::fixed_host_ids);
  kind.abort = random.chance(80) ? TargetKind::Abort::waits : TargetKind::Abort::discards;
  // A short limit takes the place of SPDK's 10 s, because simulated writes are rarely that slow.
  if (random.chance(40)) kind.abort_limit = Duration::milliseconds(random.chance(50) ? 50 : 1000);
  kind.serializes = random.chance(50);
  kind.lax = random.chance(30);
  kind.persistent = world.kind.persistent;
  kind.replace_needs_registration = random.chance(30);
  kind.same_key_counts = random.chance(50);
  kind.lists_each_controller = random.chance(30);
  const uint64_t mixed = random.below(8);
  world.disk_kind = mixed == 0 ? world.kind : kind;
  if (mixed != 1) world.kind = kind;
  world.level = functional_level_max;  // Below level 5, a quorum has no marked keys.
  // Most takeovers should meet a write in flight.
  if (random.chance(50)) plan->steps.insert(plan->steps.begin(), {0, "lun-faults 1 0 0 500"});
}

std::string to_text(const Plan& plan) {
  std::string out;
  for (const auto& step : plan.steps) out += std::to_string(step.at_ms) + " " + step.what + "\n";
  return out;
}

}  // namespace holdfast::sim
