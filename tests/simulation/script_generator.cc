// Writes the script of a mixed history. Each history omits about half of all features and events, so that the
// others meet often (swarm testing). The generator does not see the cluster, which may refuse any command.
#include <algorithm>
#include <bitset>

#include "simulation/administrator.h"
#include "simulation/driver.h"
#include "simulation/network_history.h"
#include "simulation/script.h"
#include "simulation/witness_history.h"

namespace holdfast::sim {
namespace {

enum class Feature : uint8_t {
  disks,
  addresses,
  agents,
  helpers,
  slow_stops,
  checkpoints,
  separate_monitors,
  parallel_groups,
  possible_owners,
  classes,
  failback,
  priorities,
  thresholds,
  restart_actions,
  retries,
  requires_group,
  dependencies,
  same_node,
  apart,
  prefer_apart,
  broken_standbys,
  overlaps,
  count
};

class Generator {
 public:
  Generator(uint64_t seed, int nodes) : random_(seed ^ 0x5a4a3ULL) {
    script_.seed = seed;
    script_.nodes = nodes > 0 ? nodes : one_of({2, 2, 2, 2, 3, 3, 3, 3, 4, 5});
  }

  Script write() {
    choose_equipment();
    for (size_t i = 0; i < features_.size(); ++i) features_[i] = random_.chance(45);
    choose_events();
    set_up();
    if (has("witnesses")) {
      change_witnesses();
      rest();
    }
    for (int rounds = 4 + below(7); rounds > 0; --rounds) {
      random_event();
      if (has(Feature::overlaps) && random_.chance(30))
        overlap();
      else
        rest();
    }
    add("rest 2000");
    // The state that the history has left tests the promises.
    const int victim = any_node();
    add("power-off", victim);
    add("rest 2000");
    add("finish");
    return std::move(script_);
  }

 private:
  using Event = void (Generator::*)();
  struct Group {
    std::string name;
    bool is_parallel = false;
    std::vector<std::string> resources;
  };

  // Each statement draws at most one random number for its arguments, because their order is unspecified.
  int below(int n) { return static_cast<int>(random_.below(static_cast<uint64_t>(n))); }
  template <typename Item>
  Item one_of(std::initializer_list<Item> items) {
    return items.begin()[random_.below(items.size())];
  }
  int any_node() { return 1 + below(script_.nodes); }
  Group& any_group() { return groups_[random_.below(groups_.size())]; }
  std::string any_resource() {
    const Group& group = any_group();
    return group.resources[random_.below(group.resources.size())];
  }
  bool has(Feature feature) const { return features_[static_cast<size_t>(feature)]; }
  bool uses(Feature feature, uint64_t percent) { return has(feature) && random_.chance(percent); }
  bool has(const char* equipment) const { return script_.equipment.contains(equipment); }
  void add(std::string step) { script_.steps.push_back(std::move(step)); }
  void add(const char* verb, int node, const std::string& rest = "") {
    add(trim(fmt::format("{} {} {}", verb, node, rest)));
  }
  void command(const std::string& words) { add("do", any_node(), words); }
  void rest() { add(fmt::format("rest {}", random_.chance(4) ? 75'000 : one_of({2000, 11'000}))); }
  void maybe_rest() {
    if (!uses(Feature::overlaps, 30)) rest();
  }

  // Lets the next event begin while the last step is still in progress.
  void overlap() {
    if (std::string& last = script_.steps.back(); last.starts_with("do ")) last.replace(0, 2, "begin");
    const int longest_ms = one_of({50, 1500, 5000});
    add("wait", below(longest_ms));
  }

  void choose_equipment() {
    const auto choose = [&](const char* name, bool is_possible, uint64_t percent) {
      if (random_.chance(percent) && is_possible) script_.equipment.insert(name);
    };
    choose("random-hardware", true, 60);
    choose("nvme", true, 15);
    choose("clients", true, 40);
    choose("watchdogs", true, 20);
    choose("administrator", true, 20);
    // The protocol model has neither NVMe nor rebuilds of the quorum LUN.
    choose("model", !has("nvme") && !has("administrator"), 50);
    // The rebuilds and rollbacks of the administrator concern one LUN.
    if (!has("model") && !has("administrator") && script_.seed % 3 != 0)
      script_.equipment.insert("witnesses");
    if (script_.seed % 4 == 0) script_.equipment.insert("preflight");
    if (script_.seed % 5 == 0) script_.equipment.insert("holds");
    world_ = world_of(script_);
  }

  void choose_events() {
    const std::pair<Event, bool> all[] = {{&Generator::move_group, true},
                                          {&Generator::switch_group, true},
                                          {&Generator::switch_resource, true},
                                          {&Generator::restart, true},
                                          {&Generator::fail_resource, true},
                                          {&Generator::break_resource, true},
                                          {&Generator::repair_resource, true},
                                          {&Generator::drain, true},
                                          {&Generator::stop_node, true},
                                          {&Generator::cut_power, true},
                                          {&Generator::kill_process, true},
                                          {&Generator::restart_cluster, true},
                                          {&Generator::maintain_group, true},
                                          {&Generator::maintain_node, true},
                                          {&Generator::change_settings, true},
                                          {&Generator::add_object, true},
                                          {&Generator::delete_group, true},
                                          {&Generator::move_quorum, true},
                                          {&Generator::pause_array, true},
                                          {&Generator::storm, true},
                                          {&Generator::change_witnesses, has("witnesses")},
                                          {&Generator::pause_witness, has("witnesses")},
                                          {&Generator::fail_health_program, has("clients")},
                                          {&Generator::lose_link, has("clients")},
                                          {&Generator::fail_stop, has("watchdogs")}};
    const uint64_t percent = one_of({20U, 35U, 60U});
    while (events_.size() < 2)
      for (const auto& [event, is_possible] : all)
        if (is_possible && random_.chance(percent))
          events_.insert(events_.end(), 1 + random_.below(3), event);
    if (has("administrator")) events_.push_back(&Generator::storm);
  }

  std::string some_nodes() {
    std::set<int> nodes;
    for (int node = 1; node <= script_.nodes; ++node) nodes.insert(node);
    // The administrator creates two resources for one unit. Holdfast refuses the second, and I3 holds for the
    // unit, only if their possible owners overlap.
    const int node = any_node();
    nodes.erase(has("administrator") ? 1 + static_cast<int>(script_.seed % nodes.size()) : node);
    return node_names(nodes);
  }

  std::string placement_settings() {
    std::string settings;
    if (uses(Feature::failback, 60))
      settings += fmt::format(" AutoFailbackType=1 PreferredOwners=n{}", any_node());
    if (uses(Feature::thresholds, 50)) settings += fmt::format(" FailoverThreshold={}", one_of({0, 0, 1, 3}));
    if (uses(Feature::priorities, 60)) {
      const int priority = 1000 + below(2000);
      settings += fmt::format(" Priority={}", priority % 8 == 0 ? 0 : priority);
    }
    if (has("clients") && random_.chance(50)) settings += " HealthProgram=/bin/check HealthInterval=1";
    return settings;
  }

  void create_resource(Group& group, const std::string& name, std::string settings) {
    if (random_.chance(60)) settings += fmt::format(" RestartThreshold={}", below(2));
    // The restarts then last longer than `proven_after`.
    if (script_.seed % 7 == 0) settings += " RestartDelay=5000";
    if (uses(Feature::restart_actions, 30)) settings += fmt::format(" RestartAction={}", below(2));
    if (has(Feature::retries)) settings += " RetryPeriodOnFailure=20000";
    if (uses(Feature::possible_owners, 15)) settings += " PossibleOwners=" + some_nodes();
    if (uses(Feature::separate_monitors, 20)) settings += " SeparateMonitor=1";
    command(fmt::format("RESOURCE_CREATE {} - Group={} {}", name, group.name, settings));
    group.resources.push_back(name);
  }

  void create_program(Group& group, const std::string& name, const std::string& dependencies) {
    std::string settings = "Type=generic-program CommandLine=/bin/app";
    if (uses(Feature::agents, 40) || (has("watchdogs") && name == "app1"))
      settings = "Type=ocf-agent Agent=ocf:sim:app";
    else if (uses(Feature::slow_stops, 40))
      settings = "Type=generic-program CommandLine=/bin/slow StopTimeout=3000";
    if (!group.is_parallel && uses(Feature::checkpoints, 40)) settings += " CheckpointFiles=/etc/" + name;
    create_resource(group, name,
                    dependencies.empty() ? settings : settings + " Dependencies=" + dependencies);
  }

  // The names are those of plan.cc, so that its faults and commands find their objects.
  void create_resources(Group& group) {
    const std::string n = group.name.substr(1);
    std::string providers;
    if (!group.is_parallel && std::stoi(n) <= world_.disks && uses(Feature::disks, 80)) {
      create_resource(group, "disk" + n, "Type=physical-disk Device=naa.600" + n);
      create_resource(group, "fs" + n,
                      fmt::format("Type=filesystem MountPoint=/srv/{0} Dependencies=disk{0}", n));
      providers = "fs" + n;
    }
    if (!group.is_parallel && uses(Feature::addresses, 70)) {
      create_resource(group, "ip" + n, "Type=ip-address PrefixLength=24 Address=10.0.9." + n);
      append_item(providers, ",", "ip" + n);
    }
    create_program(group, "app" + n, providers);
    if (uses(Feature::helpers, 50)) create_program(group, "helper" + n, random_.chance(50) ? "app" + n : "");
  }

  void create_group(Group& group, bool is_wanted) {
    std::string settings = is_wanted ? "" : " PersistentState=0";
    settings += group.is_parallel ? " Parallel=1" : placement_settings();
    if (!group.is_parallel && uses(Feature::classes, 60)) settings += " AntiAffinityClassNames=class";
    if (has("watchdogs") && group.name == "g1") settings += " AwaitReset=1";
    command(fmt::format("GROUP_CREATE {} -{}", group.name, settings));
    group.resources.clear();
  }

  void relate(const Group& group) {
    std::vector<const char*> properties;
    for (const auto& [feature, property] :
         {std::pair(Feature::requires_group, "Requires"), std::pair(Feature::dependencies, "Dependencies"),
          std::pair(Feature::same_node, "SameNodeAs"), std::pair(Feature::apart, "ApartFrom"),
          std::pair(Feature::prefer_apart, "PreferApartFrom")})
      if (has(feature)) properties.push_back(property);
    const Group& other = any_group();
    if (properties.empty() || &other == &group) return;
    const char* property = properties[random_.below(properties.size())];
    command(fmt::format("GROUP_SET {} - {}={}", group.name, property, other.name));
  }

  void set_up() {
    std::string settings = "GroupDependencyTimeout=30 ClusterGroupWaitDelay=20";
    // With the smallest margin, the failure of another node may stop an agent.
    if (const uint64_t percent = random_.below(100); percent < 80)
      settings += fmt::format(" HeartbeatIntervalMs=300 LeaseMarginMs={}", percent < 20 ? 300 : 400);
    if (uses(Feature::classes, 60)) settings += " ClusterEnforcedAntiAffinity=1";
    if (random_.chance(15)) settings += " DrainOnShutdown=0";
    if (has("watchdogs") && random_.chance(65)) {
      std::string plugs;
      for (int node = 1; node <= script_.nodes - world_.spares; ++node)
        append_item(plugs, ",", fmt::format("n{0}:plug={0}", node));
      settings += " FenceAgents=fence_sim FenceTimeout=20 FenceOptions=" + plugs;
    }
    command("CLUSTER_SET - - " + settings);
    if (has("clients") && random_.chance(80)) add("gateway up");

    groups_.resize(2 + random_.below(3));
    for (size_t i = 0; i < groups_.size(); ++i) {
      groups_[i].name = fmt::format("g{}", i + 1);
      // The administrator adds a unit to g1 and g2 that must run on only one node.
      groups_[i].is_parallel =
          i > 0 && uses(Feature::parallel_groups, 35) && (i > 1 || !has("administrator"));
      create_group(groups_[i], false);
      create_resources(groups_[i]);
    }
    for (int count = 2 + below(5); count > 0; --count) relate(any_group());
    for (const Group& group : groups_) add("begin", 1, "GROUP_ONLINE " + group.name + " - force");
    add("rest 11000");
    for (int count = has(Feature::broken_standbys) ? 1 + below(2) : 0; count > 0; --count) break_resource();
  }

  void move_group() {
    const std::string target = random_.chance(40) ? "-" : fmt::format("n{}", any_node());
    command(fmt::format("GROUP_MOVE {} {}", any_group().name, target));
  }

  void random_event() {
    if (depth_ > 2) return;
    ++depth_;
    (this->*events_[random_.below(events_.size())])();
    --depth_;
  }

  // Plays the second step soon, after some other event, or never.
  void later(const std::function<void()>& second) {
    maybe_rest();
    if (random_.chance(60)) {
      random_event();
      maybe_rest();
    }
    if (random_.chance(90)) second();
  }

  void switch_group() {
    const Group& group = any_group();
    const std::string name =
        group.is_parallel && random_.chance(50) ? fmt::format("{}@n{}", group.name, any_node()) : group.name;
    command("GROUP_OFFLINE " + name + " -");
    later([&] { command("GROUP_ONLINE " + name + " -"); });
  }

  void switch_resource() {
    const std::string name = any_resource();
    command("RESOURCE_OFFLINE " + name + " -");
    later([&] { command("RESOURCE_ONLINE " + name + " -"); });
  }

  void restart() {
    command(random_.chance(50) ? "GROUP_RESTART " + any_group().name + " -"
                               : "RESOURCE_RESTART " + any_resource() + " -");
  }

  void fail_resource() {
    if (random_.chance(60)) return command("RESOURCE_FAIL " + any_resource() + " -");
    const std::string which = std::to_string(below(8));
    add("break", any_node(), which);
  }

  // A running resource notices the defect only at its next start.
  void break_resource() {
    const std::string name = any_resource();
    add("cannot-start", random_.chance(15) ? 0 : any_node(), name);
    broken_.push_back(name);
  }

  void repair_resource() {
    if (broken_.empty()) return break_resource();
    add("can-start", 0, broken_.back());
    broken_.pop_back();
    if (random_.chance(50)) command("GROUP_ONLINE " + any_group().name + " -");
  }

  void drain() {
    const int node = any_node();
    command(fmt::format("NODE_PAUSE n{} -{}", node, one_of({" Drain=1", " Drain=1", " Drain=1 force", ""})));
    later([&] { command(fmt::format("NODE_RESUME n{} -", node)); });
  }

  void stop_node() {
    const int node = any_node();
    if (random_.chance(30)) {
      add("shutdown", node);
    } else {
      command(fmt::format("NODE_STOP n{} -", node));
      if (uses(Feature::overlaps, 30)) {
        overlap();
        stop_node();
      }
    }
    later([&] { add("boot", node); });
  }

  void cut_power() {
    const int node = any_node();
    add(random_.chance(25) ? "panic" : "power-off", node);
    later([&] { add("boot", node); });
  }

  void kill_process() {
    const char* verb = one_of({"kill", "kill-all", "kill-monitor"});
    add(verb, any_node());
  }

  void restart_cluster() {
    if (random_.chance(50))
      command("CLUSTER_SHUTDOWN - -");
    else
      for (int node = 1; node <= script_.nodes; ++node) add("power-off", node);
    add("rest 2000");
    const int first = any_node();
    add("boot", first);
    later([&] {
      for (int node = 1; node <= script_.nodes; ++node)
        if (node != first) add("boot", node);
    });
  }

  void maintain_group() {
    const std::string object = random_.chance(20)   ? "-"
                               : random_.chance(70) ? "group:" + any_group().name
                                                    : "resource:" + any_resource();
    command("CLUSTER_MAINTENANCE " + object + " - Maintenance=1");
    later([&] { command("CLUSTER_MAINTENANCE " + object + " - Maintenance=0"); });
  }

  void maintain_node() {
    const int node = any_node();
    command(fmt::format("NODE_MAINTENANCE n{} - Seconds={}", node, 15 + below(20)));
    if (random_.chance(70)) add("restart", node);
  }

  void change_settings() {
    const Group& group = any_group();
    const std::string resource = any_resource();
    switch (below(5)) {
      case 0:
        return command(fmt::format("RESOURCE_SET {} - PossibleOwners={}", resource,
                                   random_.chance(50) ? some_nodes() : ""));
      case 1:
        return command(fmt::format("RESOURCE_FEEDBACK {} n{} Veto=1 Seconds=20", resource, any_node()));
      case 2:
        return command(fmt::format("GROUP_SET {} - Description=changed{}", group.name, placement_settings()));
      case 3:
        return command(fmt::format("GROUP_SET {} - {}=", group.name,
                                   one_of({"Requires", "SameNodeAs", "ApartFrom", "PreferApartFrom"})));
      default:
        return relate(group);
    }
  }

  // Adds a resource or a group to the running cluster, often with a mistake that lets it start nowhere.
  void add_object() {
    const bool adds_group = groups_.size() < 6 && random_.chance(50);
    if (adds_group) {
      groups_.push_back({fmt::format("g{}", groups_.size() + 1), false, {}});
      create_group(groups_.back(), true);
      relate(groups_.back());
    }
    Group& group = adds_group ? groups_.back() : any_group();
    const std::string name = fmt::format("added{}", ++added_);
    if (random_.chance(50)) {
      add("cannot-start", 0, name);
      broken_.push_back(name);
    }
    create_program(group, name, "");
  }

  void delete_group() {
    const size_t index = random_.below(groups_.size());
    command("GROUP_OFFLINE " + groups_[index].name + " -");
    maybe_rest();
    command("GROUP_DELETE " + groups_[index].name + " - force");
    maybe_rest();
    create_group(groups_[index], true);
    relate(groups_[index]);
    create_resources(groups_[index]);
  }

  void move_quorum() { command(fmt::format("QUORUM_MOVE - n{}", any_node())); }

  void change_witnesses() {
    const int count = one_of({3, 3, 5});
    command(random_witness_command(random_, count, 0));
  }

  void pause_witness() {
    add("pause-witness", below(40'000));
    if (random_.chance(70)) random_event();
  }

  void pause_array() {
    add("pause-array", one_of({2000, 15'000, 70'000, 330'000}));
    if (random_.chance(50)) random_event();
  }

  void fail_health_program() {
    const int node = any_node();
    add("unhealthy", node);
    add("wait 6000");
    later([&] { add("healthy", node); });
  }

  void lose_link() {
    const int node = any_node();
    const std::string network = std::to_string(world_.client_network);
    add(one_of({"link-down", "uplink-dead"}), node, network);
    add("wait 6000");
    later([&] { add("link-up", node, network); });
  }

  void fail_stop() {
    const int node = any_node();
    add(fmt::format("power-switch {}", one_of({"works", "works", "slow", "fails", "hangs", "ignores-off"})));
    add("cannot-stop", node, "app1");
    later([&] { add("can-stop", node); });
  }

  // Returns true for a step that would break an assumption of the invariants in this history.
  bool is_excluded(const std::string& step) const {
    // A watchdog cannot bound the time of a machine whose clock stands still or is steered.
    if (has("watchdogs") && (step.starts_with("pause") || step.starts_with("steer"))) return true;
    // Only the quorum LUN tells a new cluster about a node in maintenance.
    return step.starts_with("damage") && is_in(&Generator::maintain_node, events_);
  }

  // Plays a part of the random plan of this seed: its faults, scenes, commands and disasters.
  void storm() {
    Plan plan = random_plan(script_.seed, script_.nodes);
    const int64_t set_up_ms =
        std::ranges::find(plan.steps, fmt::format("command 1 GROUP_ONLINE g{} -", plan.world.disks),
                          &PlanStep::what)
            ->at_ms;
    if (has("clients") && random_.chance(50)) add_network_faults(&plan);
    if (has("administrator")) add_administrator(&plan);
    // The plan sets its lasting faults, such as packet loss, right after it has created its groups.
    const int64_t lasting_until = set_up_ms + 60;
    int64_t now = random_.chance(50) ? lasting_until : lasting_until + below(30'000);
    const int64_t from = now, to = from + 5000 + below(30'000);
    add("storm");
    for (const PlanStep& step : plan.steps) {
      if (step.at_ms <= set_up_ms || (step.at_ms > lasting_until && step.at_ms < from) || step.at_ms > to ||
          is_excluded(step.what))
        continue;
      if (step.at_ms > now) add(fmt::format("wait {}", step.at_ms - now));
      now = std::max(now, step.at_ms);
      add(step.what);
    }
    add("heal");
    if (random_.chance(70))
      for (const Group& group : groups_) add("begin", 1, "GROUP_ONLINE " + group.name + " -");
  }

  Random random_;
  Script script_;
  WorldConfig world_;
  std::bitset<static_cast<size_t>(Feature::count)> features_;
  std::vector<Event> events_;
  std::vector<Group> groups_;
  std::vector<std::string> broken_;
  int added_ = 0, depth_ = 0;
};

}  // namespace

Script random_script(uint64_t seed, int nodes) {
  return Generator(seed, nodes).write();
}

}  // namespace holdfast::sim
