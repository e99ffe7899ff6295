#include "simulation/daily_history.h"
#include <algorithm>
#include "simulation/world.h"

namespace holdfast::sim {
namespace {

// Each group has the programs GROUP-base and GROUP-app, which depends on it.
class DailyHistory final : public Driver {
 public:
  explicit DailyHistory(const WorldConfig& config) : Driver(config, "daily", 0xda117ULL) {}

 private:
  void play_events() override {
    set_up();
    for (int step = 0; step < 6 && is_sound(); ++step) {
      random_work(groups_[random_.below(groups_.size())]);
      if (is_sound()) expect_rest();
    }
  }

  uint64_t value(const std::string& group, const char* name) {
    const int member = world_.any_member();
    return member == 0 ? 0 : world_.service(member).core()->tree().number("groups/" + group, name);
  }
  int node_of(const std::string& resource) {
    for (int id = 1; id <= world_.nodes(); ++id)
      if (world_.machine(id).runs(resource)) return id;
    return 0;
  }
  bool can_run(const std::string& group, int node) {
    return !world_.machine(node).cannot_start.contains(group + "-app");
  }
  bool can_leave(const std::string& group, int node) {
    for (int id = 1; id <= world_.nodes(); ++id)
      if (id != node && can_run(group, id)) return true;
    return false;
  }
  void await(const std::string& what, const std::function<bool()>& condition) {
    Driver::await(what, Duration::seconds(60), condition);
  }

  // Waits for the result. A failure must not be a timeout, and must name `cause`.
  void command(const std::string& words, bool succeeds = true,
               const std::string& cause = "a file is missing") {
    answer_.reset();
    (void)world_.act(fmt::format("command {} {} wait", any_node(), words));
    await(words, [&] { return answer_.has_value(); });
    if (!answer_) return;
    const bool named = answer_->error() == static_cast<uint32_t>(ErrorCode::io) &&
                       answer_->message().find(cause) != std::string::npos;
    expect(succeeds ? answer_->error() == 0 : named,
           fmt::format("wrong answer to {}: '{}'", words, answer_->message()));
    world_.run(Duration::milliseconds(5));  // the next command may go to another node
  }

  void create(const std::string& group, const std::string& name, const std::string& more) {
    command(
        fmt::format("RESOURCE_CREATE {} - Type=generic-program CommandLine=/bin/app RestartDelay=100 "
                    "RetryPeriodOnFailure=8000 Group={} RestartThreshold={} {}",
                    name, group, random_.below(3), more));
  }

  void set_up() {
    for (int id = 1; id <= world_.nodes(); ++id) act_on(id, "start");
    await("the first start", [&] { return world_.together(); });
    command("CLUSTER_SET - - HeartbeatIntervalMs=300 LeaseMarginMs=300");
    for (const auto& group : groups_) {
      command(
          fmt::format("GROUP_CREATE {} - PersistentState=0 FailoverThreshold={}", group, random_.below(3)));
      create(group, group + "-base", "");
      create(group, group + "-app",
             fmt::format("Dependencies={}-base RestartAction={}", group, random_.below(3)));
      command("GROUP_ONLINE " + group + " -");
      break_standbys(group);
    }
  }

  void break_standbys(const std::string& group) {
    for (int id = 1; id <= world_.nodes(); ++id) {
      world_.machine(id).cannot_start.erase(group + "-app");
      if (id != node_of(group + "-app") && random_.chance(55))
        world_.machine(id).cannot_start.insert(group + "-app");
    }
  }

  // Every group runs, stays where it is, and has not used up a failover.
  void expect_rest() {
    std::map<std::string, uint64_t> generations;
    for (const auto& group : groups_) generations[group] = value(group, "Generation");
    world_.run(Duration::seconds(random_.chance(10) ? 12 : 1));
    for (const auto& group : groups_) {
      expect(node_of(group + "-app") != 0, group + " is down");
      expect(value(group, "Generation") == generations[group], group + " keeps moving");
      expect(value(group, "FailoverCount") == 0, group + " has used up a failover");
    }
  }

  void move(const std::string& group, int from) {
    const int to = any_node();
    const uint64_t generation = value(group, "Generation");
    command(fmt::format("GROUP_MOVE {} n{}", group, to), can_run(group, to));
    expect(node_of(group + "-app") == (can_run(group, to) ? to : from),
           group + " is on the wrong node after a move");
    expect(value(group, "Generation") <= generation + 2, group + " made a detour");
  }

  void drain(int node) {
    std::map<std::string, uint64_t> owned;
    for (const auto& group : groups_)
      if (node_of(group + "-app") == node) owned[group] = value(group, "Generation");
    const bool all_leave =
        std::ranges::all_of(owned, [&](const auto& entry) { return can_leave(entry.first, node); });
    const bool stops = all_leave && random_.chance(30);
    command(stops ? fmt::format("NODE_STOP n{} -", node) : fmt::format("NODE_PAUSE n{} - Drain=1", node),
            all_leave);
    for (const auto& [group, generation] : owned) {
      const int at = node_of(group + "-app");
      expect(at != 0 && (at != node) == can_leave(group, node),
             group + " is on the wrong node after a drain");
      expect(value(group, "Generation") <= generation + world_.nodes(), group + " tried a node twice");
    }
    if (stops) return rejoin(node);
    expect_rest();
    command(fmt::format("NODE_RESUME n{} -", node));
  }

  void rejoin(int node) {
    await("the stop", [&] { return !world_.service(node).running(); });
    act_on(node, "start");
    await("the join", [&] { return world_.together(); });
    world_.run(Duration::seconds(2));
  }

  void fail_back(const std::string& group, int from) {
    const int to = any_node();
    if (std::ranges::any_of(groups_, [&](const auto& other) { return node_of(other + "-app") == to; }))
      return;
    const uint64_t generation = value(group, "Generation");
    command(fmt::format("GROUP_SET {} - AutoFailbackType=1 FailbackDelay=0 PreferredOwners=n{}", group, to));
    command(fmt::format("NODE_STOP n{} -", to));
    rejoin(to);
    world_.run(Duration::seconds(80));
    expect(node_of(group + "-app") == (can_run(group, to) ? to : from),
           group + " is on the wrong node after a failback");
    expect(value(group, "Generation") == generation + (can_run(group, to) ? 1 : 2),
           group + " did not fail back once");
    command(fmt::format("GROUP_SET {} - AutoFailbackType=0", group));
  }

  void add_mistake(const std::string& group, int node) {
    const std::string name = fmt::format("extra{}", ++extras_);
    const auto starts = world_.machine(node).starts;
    for (int id = 1; id <= world_.nodes(); ++id) world_.machine(id).cannot_start.insert(name);
    create(group, name, random_.chance(50) ? "" : "Dependencies=" + group + "-base");
    command("RESOURCE_ONLINE " + name + " -", false);
    expect_rest();
    expect(node_of(group + "-app") == node && world_.machine(node).starts == starts,
           name + " has disturbed its group");
  }

  void restart(const std::string& group, int node) {
    const std::string app = group + "-app";
    Machine& machine = world_.machine(node);
    auto starts = machine.starts;
    if (random_.chance(40)) {
      machine.cannot_start.insert(app);
      command("RESOURCE_RESTART " + app + " -", false);
      machine.cannot_start.erase(app);
    }
    const bool whole = extras_ == 0 && random_.chance(50);
    command(whole ? "GROUP_RESTART " + group + " -" : "RESOURCE_RESTART " + app + " -");
    ++starts[app];
    starts[group + "-base"] += whole ? 1 : 0;
    expect(node_of(app) == node && machine.starts == starts, "the restart started the wrong resources");
  }

  void repair(const std::string& group) {
    const std::string app = group + "-app", base = group + "-base";
    for (int id = 1; id <= world_.nodes(); ++id) world_.machine(id).cannot_start.insert(app);
    command("RESOURCE_SET " + app + " - RestartAction=2");
    command("RESOURCE_FAIL " + app + " -");
    await("the failure", [&] { return value(group, "Failed") != 0; });
    world_.run(Duration::seconds(1));
    expect(node_of(base) != 0 || value(group, "Failed") == 0,
           "the failed group has stopped a working resource");
    await("the failure", [&] { return value(group, "Failed") != 0; });
    command("RESOURCE_ONLINE " + base + " -");
    const int node = std::max(node_of(base), 1);
    world_.machine(node).cannot_start.erase(app);
    world_.run(Duration::seconds(10));
    expect(node_of(base) == node && node_of(app) == 0, "the repair was interrupted");
    command("RESOURCE_ONLINE " + app + " -");
    expect(node_of(app) == node, "the group moved after its repair");
  }

  void random_work(const std::string& group) {
    const int node = node_of(group + "-app");
    const uint64_t dice = random_.below(100);
    if (dice < 40) return move(group, node);
    if (dice < 65) return drain(node);
    if (dice < 67) return fail_back(group, node);
    if (dice < 77) return add_mistake(group, node);
    if (dice < 87) return restart(group, node);
    if (dice < 92) return repair(group);
    break_standbys(group);
  }

  const std::vector<std::string> groups_{"a", "b"};
  int extras_ = 0;
};

}  // namespace

Outcome play_daily_history(uint64_t seed, bool keep_log) {
  return DailyHistory(small_cluster(seed, keep_log)).play();
}

}  // namespace holdfast::sim
