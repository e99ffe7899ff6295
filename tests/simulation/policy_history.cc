#include "simulation/policy_history.h"

#include <algorithm>
#include <utility>

#include "simulation/policy_model.h"

namespace holdfast::sim {
namespace {

using policy::Group;
using std::to_string;

// Covers the start of a cluster and a start delay, and is shorter than every timeout of the policy.
constexpr double reaction_max = 14;

class PolicyHistory final : public Driver {
 public:
  explicit PolicyHistory(const WorldConfig& config) : Driver(config, "policy", 0x9011c7ULL) {}

 private:
  void play_events() override {
    set_up();
    world_.on_trace = [this](const std::string&) {
      if (observing_) observe();
    };
    for (size_t i = 0; i < model_.groups.size(); ++i) create_group(i);
    observing_ = true;
    for (Group& group : model_.groups) set_wanted(group, true);
    if (random_.chance(2)) exceed_failback_limit();
    for (int step = 0; step < 10 && settle(); ++step) random_event();
    await_failbacks();
  }

  double seconds() { return static_cast<double>(world_.time().now().ns) / 1e9; }
  const core::Tree& tree() { return world_.service(world_.any_member()).core()->tree(); }
  int nodes_up() const {
    return static_cast<int>(std::count_if(model_.nodes.begin(), model_.nodes.end(),
                                          [](const auto& node) { return node.second.up; }));
  }

  void command(const std::string& words) {
    answer_.reset();
    (void)world_.act("command " + to_string(world_.any_member()) + " " + words);
    await(words, Duration::seconds(5), [&] { return answer_.has_value(); });
    if (answer_) expect(answer_->error() == 0, words + " failed: " + answer_->message());
  }

  void set_clock(int id) {
    Machine& machine = world_.machine(id);
    machine.wall_offset_ms += wall_ms_at_start_ + static_cast<uint64_t>(seconds() * 1000) - machine.wall_ms();
  }

  void set_up() {
    for (int id = 1; id <= world_.nodes(); ++id) {
      set_clock(id);
      model_.nodes[id].back_since = seconds();
      act_on(id, "start");
    }
    await("the first start", Duration::seconds(10), [&] { return world_.together(); });
    model_.groups.resize(2 + below(2));
    model_.enforced = random_.chance(40);
    model_.wait_delay = 25 + below(20);
    model_.dependency_timeout = 30 + below(30);
    model_.quarantine_threshold = 1 + below(3);
    drains_ = random_.chance(80);
    (void)world_.act(
        "command 1 CLUSTER_SET - - HeartbeatIntervalMs=300 LeaseMarginMs=300 ClusterEnforcedAntiAffinity=" +
        to_string(int{model_.enforced}) + " ClusterGroupWaitDelay=" + to_string(model_.wait_delay) +
        " GroupDependencyTimeout=" + to_string(model_.dependency_timeout) + " QuarantineThreshold=" +
        to_string(model_.quarantine_threshold) + " DrainOnShutdown=" + to_string(int{drains_}));
    world_.run(Duration::seconds(2));
  }

  std::string failback_settings(Group& group) {
    group.failback = random_.chance(50);
    group.failback_delay = random_.chance(80) ? 0 : 80;
    const std::string settings = " AutoFailbackType=" + to_string(int{group.failback}) +
                                 " FailbackDelay=" + to_string(group.failback_delay);
    static const std::pair<const char*, bool> windows[] = {
        {" FailbackWindowStart=9 FailbackWindowEnd=17 FailbackDays=wed,sat", true},
        {" FailbackWindowStart=22 FailbackWindowEnd=14 FailbackDays=tue", true},
        {" FailbackWindowStart=22 FailbackWindowEnd=6", false},
        {" FailbackDays=sun", false},
        {" FailbackWindowStart=22", true}};
    if (random_.chance(60)) return settings;
    const auto& [window, open] = windows[below(std::size(windows))];
    group.in_window = open;
    return settings + window;
  }

  void create_group(size_t index) {
    Group& group = model_.groups[index];
    group.name = "g" + to_string(index);
    for (int i = below(4); i > 0; --i)
      if (const int id = any_node(); std::count(group.preferred.begin(), group.preferred.end(), id) == 0)
        group.preferred.push_back(id);
    group.after = index > 0 && random_.chance(50) ? below(static_cast<int>(index)) : -1;
    group.apart = index < 2 && random_.chance(55);
    group.cold_start_offline = random_.chance(15);
    group.priority_zero = random_.chance(8);
    group.start_delay = random_.chance(20) ? 3 : 0;
    group.failover_threshold = below(3);
    group.restart_action = std::min(2, below(4));
    group.restart_threshold = below(3);
    group.retry = 20 + below(20);
    group.forgets_failures = random_.chance(20);
    group.owner = group.apart ? static_cast<int>(index) + 1 : any_node();
    const std::string failback = failback_settings(group);
    const auto default_owner = to_string(any_node());
    const auto period = to_string(1 + below(12));
    const auto priority = to_string(group.priority_zero ? 0 : 1000 + below(2001));
    command("GROUP_CREATE " + group.name +
            " - PersistentState=0 Description=random PreferredOwners=" + node_names(group.preferred) +
            (group.after < 0 ? "" : " Dependencies=g" + to_string(group.after)) +
            (group.apart ? " AntiAffinityClassNames=apart" : "") +
            " ColdStartSetting=" + to_string(group.cold_start_offline ? 1 : 2 * below(2)) +
            " Priority=" + priority + " GroupStartDelay=" + to_string(group.start_delay * 1000) +
            " FailoverThreshold=" + to_string(group.failover_threshold) + " FailoverPeriod=" + period +
            " DefaultOwner=" + default_owner + failback);
    const std::string remark = answer_ ? answer_->message() : "";
    if (failback.ends_with("Start=22") == remark.empty()) world_.fail("policy: wrong warning for" + failback);
    for (const char* part : {"-main", "-side"}) create_resource(group, group.name + part);
    command("GROUP_MOVE " + group.name + " n" + to_string(group.owner));
    world_.run(Duration::milliseconds(100));
  }

  void create_resource(const Group& group, const std::string& name) {
    std::string settings = " RestartAction=" + to_string(group.restart_action) +
                           " RestartThreshold=" + to_string(group.restart_threshold) +
                           " RetryPeriodOnFailure=" + to_string(group.retry * 1000) +
                           " RestartPeriod=" + (group.forgets_failures ? "1000" : "90000000");
    for (const char* time :
         {"LooksAlivePollInterval", "IsAlivePollInterval", "PendingTimeout", "DeadlockTimeout"})
      settings.append(" ").append(time).append("=").append(to_string(10000 + below(50000)));
    const auto sharing = to_string(below(2));
    settings += " RestartDelay=" + to_string(below(900)) + " AllowSharing=" + sharing;
    if (random_.chance(20)) settings += " CheckpointFiles=/etc/app CheckpointKeep=" + to_string(1 + below(5));
    if (random_.chance(8)) {
      settings += " SeparateMonitor=1";
      one_monitor_ = false;
    }
    command("RESOURCE_CREATE " + name +
            " - Type=generic-program CommandLine=/bin/app Description=random Group=" + group.name + settings);
  }

  void report(const Group& group, const std::string& violation) {
    if (!violation.empty()) world_.fail("policy: " + group.name + " " + violation);
  }

  // Compares the owners and the running programs with the last observation.
  void observe() {
    if (!is_sound()) return;
    const core::Tree* newest = nullptr;
    for (auto& [id, node] : model_.nodes) {
      const core::Core* core = world_.service(id).core();
      if (core != nullptr && core->knows_database() && core->updates().committed().value >= sequence_) {
        sequence_ = core->updates().committed().value;
        newest = &core->tree();
      }
      if (!node.up && core == nullptr) node.crashed = true;
      if (!booting_.contains(id) || core == nullptr || !core->takes_part()) continue;
      booting_.erase(id);
      model_.now = seconds();
      if (nodes_up() == 0) model_.cluster_starts();
      model_.node_returns(id);
    }
    if (newest != nullptr)
      for (Group& group : model_.groups)
        group.heading = static_cast<int>(newest->number("groups/" + group.name, "MoveTo",
                                                        newest->number("groups/" + group.name, "Owner")));
    model_.advance(seconds());

    for (Group& group : model_.groups) {
      int at = 0;
      for (int id = 1; id <= world_.nodes(); ++id)
        if (world_.machine(id).runs(group.name + "-main")) at = id;
      const int before = std::exchange(seen_at_[group.name], at);
      if (before != 0 && at != before && group.runs) report(group, model_.stops(group));
      if (newest != nullptr)
        if (const int owner = static_cast<int>(newest->number("groups/" + group.name, "Owner"));
            owner != group.owner)
          report(group, model_.owner_changes(group, owner));
      if (at != 0 && at != before) report(group, model_.starts(group, at));
    }
  }

  // Lets time pass, and checks that the cluster does in time whatever is due.
  void run(double length) {
    for (const double end = seconds() + length; seconds() < end && is_sound();) {
      world_.run(Duration::milliseconds(250));
      observe();
      const std::string due = model_.due();
      if (due.empty() || due != due_) due_since_ = seconds();
      due_ = due;
      if (seconds() > due_since_ + reaction_max) world_.fail("policy: " + due);
    }
  }

  // Waits until no timer of the policy is near, so that the next event has one right outcome.
  bool settle() {
    for (int quiet = 0; quiet < 2 && is_sound();) {
      run(1);
      policy::Model later = model_;
      later.advance(seconds() + 6);
      const bool timer_is_near =
          std::any_of(model_.groups.begin(), model_.groups.end(), [&](const Group& group) {
            const auto is_near = [&](double time) { return time > model_.now - 1 && time < later.now; };
            return is_near(group.cold_until) || is_near(group.down_until) ||
                   std::any_of(group.vetoes.begin(), group.vetoes.end(),
                               [&](const auto& veto) { return is_near(veto.second); });
          });
      quiet =
          due_.empty() && later.due().empty() && !timer_is_near && world_.any_member() != 0 ? quiet + 1 : 0;
    }
    if (!is_sound()) return false;
    for (const auto& [id, node] : model_.nodes)
      if ((tree().number("nodes/" + to_string(id), "QuarantinedUntil") >
           world_.machine(world_.any_member()).wall_ms()) != (node.quarantined_until > 0))
        world_.fail("policy: wrong quarantine of node " + to_string(id));
    return is_sound();
  }

  void await_failbacks() {
    if (!settle()) return;
    policy::Model later = model_;
    later.advance(seconds() + 80);
    if (later.due().empty()) return;
    for (const double end = later.now; seconds() < end && due_.empty() && is_sound();) run(0.25);
    settle();
  }

  void set_wanted(Group& group, bool wanted) {
    if (!wanted || group.down_until > model_.now) policy::Model::forgive(group);
    if (wanted)
      group.failovers = 0;
    else
      group.started = false;
    const bool by_resource = wanted && !group.wanted && random_.chance(25);
    group.wanted = wanted;
    if (by_resource) return command("RESOURCE_ONLINE " + group.name + "-main -");
    command((wanted ? "GROUP_ONLINE " : "GROUP_OFFLINE ") + group.name + " - force");
  }

  void leave(int id, bool crash) {
    model_.node_leaves(id, crash || !drains_, crash);
    act_on(id, !crash ? "shutdown" : random_.chance(30) ? "panic" : "power-off");
    await("the stop of a node", Duration::seconds(8), [&] { return !world_.service(id).running(); });
    if (crash) run(1.5);
  }

  void boot(int id) {
    booting_.insert(id);
    act_on(id, "power-on");
    set_clock(id);
    act_on(id, "start");
    await("the start of a node", Duration::seconds(30), [&] { return model_.nodes[id].up; });
    due_since_ = seconds();
  }

  void restart_cluster() {
    const bool crash = random_.chance(40);
    for (auto& [id, node] : model_.nodes)
      if (node.up) model_.node_leaves(id, crash, false);
    if (!crash) command("CLUSTER_SHUTDOWN - -");
    for (int id = 1; id <= world_.nodes(); ++id) {
      if (crash) act_on(id, "power-off");
      await("the shutdown", Duration::seconds(8), [&] { return !world_.service(id).running(); });
    }
    observe();
    boot(any_node());
    if (const int id = any_node(); settle() && !model_.nodes[id].up) boot(id);
  }

  void node_event(int id) {
    policy::Node& node = model_.nodes[id];
    if (!node.up) return boot(id);
    if (node.paused && random_.chance(70)) {
      model_.node_resumes(id);
      return command("NODE_RESUME n" + to_string(id) + " -");
    }
    if (nodes_up() > 1 && random_.chance(70)) return leave(id, random_.chance(40));
    node.paused = true;
    node.draining = node.draining || random_.chance(80);
    command("NODE_PAUSE n" + to_string(id) + " - force Drain=" + to_string(int{node.draining}));
  }

  void fail_main(Group& group) {
    if (!group.runs) return;
    model_.resource_fails(group);
    command("RESOURCE_FAIL " + group.name + "-main -");
  }

  // Uses up the restarts, waits for the retry, and fails once more with a restart left.
  void fail_after_retry(Group& group) {
    if (group.restart_action != 1) return;
    for (int i = 0; i < 3 && group.runs && settle(); ++i) fail_main(group);
    run(group.retry);
    if (!settle()) return;
    group.restart_threshold += 9;
    command("RESOURCE_SET " + group.name + "-main - RestartThreshold=" + to_string(group.restart_threshold));
    fail_main(group);
  }

  void kill_monitor(int id) {
    if (!one_monitor_ || !model_.nodes[id].up) return;
    for (Group& group : model_.groups)
      if (group.owner == id) group.runs = false;
    act_on(id, "kill-monitor");
  }

  // The clocks jump by a week, which ends every period and keeps the day and the hour.
  void skip_a_week() {
    constexpr uint64_t week_ms = 604'800'000;
    wall_ms_at_start_ += week_ms;
    for (int id = 1; id <= world_.nodes(); ++id) world_.machine(id).wall_offset_ms += week_ms;
    model_.periods_end();
    command("CLUSTER_SET - - Description=" + to_string(wall_ms_at_start_));
  }

  void exceed_failback_limit() {
    const Group& group = model_.groups.front();
    if (!group.failback || group.preferred.empty()) return;
    for (int round = 0; round < 4 && settle(); ++round) {
      leave(group.preferred.front(), false);
      if (settle()) boot(group.preferred.front());
      await_failbacks();
    }
    if (settle()) skip_a_week();
    await_failbacks();
  }

  void random_event() {
    Group& group = model_.groups[random_.below(model_.groups.size())];
    const int id = any_node();
    const std::string side = group.name + "-side";
    const int dice = below(100);
    if (dice < 42) return node_event(id);
    if (dice < 50) return restart_cluster();
    if (dice < 66) return fail_main(group);
    if (dice < 68) return fail_after_retry(group);
    if (dice < 72) return kill_monitor(id);
    if (dice < 74) return skip_a_week();
    if (dice < 81) return set_wanted(group, !group.wanted);
    // In a failed group, the command would begin a repair.
    if (dice < 85 && !group.failed) return command("RESOURCE_OFFLINE " + side + " -");
    if (dice < 90) {
      group.possible = {id, any_node()};
      return command("RESOURCE_SET " + side + " - PossibleOwners=" + node_names(group.possible));
    }
    if (dice < 95) {
      const int length = 15 + below(20);
      group.vetoes[id] = seconds() + length - 0.01;
      return command("RESOURCE_FEEDBACK " + side + " n" + to_string(id) +
                     " Veto=1 Seconds=" + to_string(length));
    }
    if (id == group.owner || !model_.can_take(group, id)) return;
    group.move_to = id;
    group.returned.clear();
    command("GROUP_MOVE " + group.name + " n" + to_string(id) + (model_.would_wait(group) ? " force" : ""));
  }

  policy::Model model_;
  uint64_t wall_ms_at_start_ =
      1'700'049'600'000ULL - static_cast<uint64_t>(seconds() * 1000);  // noon on a Wednesday
  bool observing_ = false;
  bool drains_ = true;
  bool one_monitor_ = true;
  uint64_t sequence_ = 0;  // of the newest database that was observed
  std::set<int> booting_;
  std::map<std::string, int> seen_at_;
  std::string due_;
  double due_since_ = 0;
};

}  // namespace

Outcome play_policy_history(uint64_t seed, bool keep_log) {
  return PolicyHistory(small_cluster(seed, keep_log)).play();
}

}  // namespace holdfast::sim
