#include "simulation/relations_history.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "model/properties/bounds.h"
#include "simulation/relations_model.h"

namespace holdfast::sim {
namespace {

using relations::Group;

constexpr Duration tick = Duration::milliseconds(100);
// Far below GroupDependencyTimeout and the limit of a shutdown, so that a wait for either is a failure.
constexpr Duration reaction_max = Duration::seconds(120);

class RelationsHistory final : public Driver {
 public:
  explicit RelationsHistory(const WorldConfig& config) : Driver(config, "relations", 0x7e1a7edULL) {}

 private:
  void play_events() override {
    set_up();
    world_.on_activity = [this] { model_.observe(); };
    start_all_groups();
    for (int step = 0; step < 10 && is_sound(); ++step) {
      model_.begin_phase();
      for (int events = random_.chance(70) ? 1 : 2 + below(2); events > 0 && is_sound(); --events) {
        random_event();
        if (events > 1) run(Duration::milliseconds(below(1500)));
      }
      end_maintenance();
      await_rest();
    }
    heal();
  }

  // Like systemd, this restarts a holdfastd that has exited after it lost its membership.
  void run(Duration length) {
    for (const Instant end = world_.time().now() + length; world_.time().now() < end && is_sound();) {
      world_.run(tick);
      for (const int id : model_.up)
        if (!world_.service(id).running() && !world_.machine(id).paused()) act_on(id, "start");
      model_.observe_database();
    }
  }

  // `unfinished` returns what is missing, or an empty string.
  void await(const std::function<std::string()>& unfinished) {
    const Instant end = world_.time().now() + reaction_max;
    for (std::string work; is_sound() && !(work = unfinished()).empty(); run(tick))
      if (world_.time().now() > end) world_.fail("relations: for too long, " + work);
  }

  std::string missing_member() {
    for (const int id : model_.up) {
      const core::Core* core = world_.service(id).core();
      if (core == nullptr || world_.machine(id).paused() || !core->takes_part() || !core->updates().ready() ||
          static_cast<size_t>(core->membership().view().set().size()) != model_.up.size())
        return fmt::format("node {} is not in the expected view", id);
    }
    return {};
  }

  void await_rest() {
    int quiet = 0;
    await([&] {
      std::string work = missing_member();
      if (work.empty()) work = model_.unfinished();
      quiet = work.empty() ? quiet + 1 : 0;
      return work.empty() && quiet < 6 ? "the cluster does not rest" : work;
    });
  }

  // Returns false if the cluster refuses the command because of its state, or if the answer is lost.
  bool try_command(const std::string& words) {
    await([&] { return missing_member(); });
    answer_.reset();
    (void)world_.act(fmt::format("command {} {}", world_.any_member(), words));
    if (!is_sound() || !world_.run_until([&] { return answer_.has_value(); }, Duration::seconds(10)))
      return false;
    const auto code = static_cast<ErrorCode>(answer_->error());
    if (answer_->error() != 0 && code != ErrorCode::busy && code != ErrorCode::invalid_argument &&
        !model_.phase.has_fault)
      world_.fail(fmt::format("relations: wrong answer to {}: {}", words, answer_->message()));
    return answer_->error() == 0;
  }

  void command(const std::string& words) {
    if (!try_command(words))
      world_.fail(fmt::format("relations: {} failed: {}", words, answer_ ? answer_->message() : "no answer"));
  }

  std::set<int> random_owners() {
    std::set<int> nodes;
    for (int id = 1; id <= world_.nodes(); ++id) nodes.insert(id);
    if (random_.chance(25)) nodes.erase(any_node());
    return nodes;
  }

  void create_group(size_t index) {
    Group& group = model_.groups[index];
    group.name = "g" + std::to_string(index);
    group.parallel = index < 2 && random_.chance(35);
    group.slow = random_.chance(25);
    group.possible = random_owners();
    std::string placement = "Parallel=1";
    if (!group.parallel) {
      const std::string failback =
          random_.chance(30) ? fmt::format(" PreferredOwners=n{} AutoFailbackType=1", any_node()) : "";
      const int threshold = below(4);
      placement = fmt::format("Priority={} FailoverThreshold={}{}", 1000 + below(2000), threshold, failback);
    }
    fails_back_ = fails_back_ || placement.ends_with("Type=1");
    command(fmt::format("GROUP_CREATE {} - PersistentState=0 {}", group.name, placement));
    command(fmt::format(
        "RESOURCE_CREATE {0}-base - Type=generic-program Group={0} CommandLine=/bin/app PossibleOwners={1}",
        group.name, node_names(group.possible)));
    command(fmt::format(
        "RESOURCE_CREATE {0}-app - Type=generic-program Group={0} Dependencies={0}-base CommandLine={1} "
        "StopTimeout=4000 RestartThreshold={2} RestartDelay=300",
        group.name, group.slow ? "/bin/slow" : "/bin/app", below(2)));
  }

  // The cluster refuses the cycles and contradictions among these attempts.
  bool add_random_relation() {
    Group& group = model_.groups[random_.below(model_.groups.size())];
    const int other = below(model_.groups.size());
    const std::string name = model_.groups[static_cast<size_t>(other)].name;
    const auto set = [&](const char* property, const std::string& value) {
      return try_command(fmt::format("GROUP_SET {} - {}={}", group.name, property, value));
    };
    const int dice = below(100);
    if (dice >= 45) {
      const auto [property, member] = dice < 62   ? std::pair("SameNodeAs", &Group::leader)
                                      : dice < 78 ? std::pair("ApartFrom", &Group::apart_from)
                                                  : std::pair("PreferApartFrom", &Group::avoids);
      if (!set(property, name)) return false;
      group.*member = other;
      return true;
    }
    std::string list = name;
    for (const size_t required : group.required) list += "," + model_.groups[required].name;
    if (!set("Requires", list)) return false;
    group.required.push_back(static_cast<size_t>(other));
    return true;
  }

  void set_up() {
    for (int id = 1; id <= world_.nodes(); ++id) model_.up.insert(id);
    await([&] { return missing_member(); });
    run(Duration::milliseconds(500));  // The upgrade needs the versions from the heartbeats.
    command("CLUSTER_UPGRADE - -");
    command(
        fmt::format("CLUSTER_SET - - HeartbeatIntervalMs=300 LeaseMarginMs=300 QuarantineThreshold=0 "
                    "DrainOnShutdown={:d}",
                    drains_));
    model_.groups.resize(3 + static_cast<size_t>(below(3)));
    for (size_t i = 0; i < model_.groups.size(); ++i) create_group(i);
    for (int wanted = 2 + below(5), attempts = 40; wanted > 0 && attempts > 0; --attempts)
      if (add_random_relation()) --wanted;
    model_.has_slow_operations = random_.chance(30);
    if (model_.has_slow_operations) (void)world_.act("resources 0 60 0 0");
  }

  void start_all_groups() {
    model_.begin_phase();
    model_.phase.events = static_cast<int>(model_.groups.size());
    for (const Group& group : model_.groups) command("GROUP_ONLINE " + group.name + " - force");
    await_rest();
  }

  void boot(int id) {
    act_on(id, "power-on");
    model_.up.insert(id);
  }

  void await_exit(int id) {
    await([&] { return world_.service(id).running() ? fmt::format("node {} does not stop", id) : ""; });
  }

  void fault_of(int id) {
    model_.phase.has_fault = true;
    model_.phase.faulty_node = id;
  }

  void node_event(int id) {
    if (!model_.up.contains(id)) return boot(id);
    await([&] { return missing_member(); });
    const int dice = below(100);
    if (dice < 25) {
      try_command(fmt::format("NODE_PAUSE n{} - force Drain=1", id));
    } else if (dice < 40 || model_.up.size() == 1) {
      try_command(fmt::format("NODE_RESUME n{} -", id));
    } else if (dice < 60) {
      model_.up.erase(id);
      if (!drains_) fault_of(id);  // Its groups then fail over.
      act_on(id, "shutdown");
      await_exit(id);
    } else if (dice < 85) {
      fault_of(id);
      model_.up.erase(id);
      act_on(id, "power-off");
      model_.observe();
    } else {
      fault_of(id);
      model_.phase.may_return = true;
      act_on(id, random_.chance(50) ? "kill" : "kill-monitor");
      run(Duration::seconds(2));
    }
  }

  void restart_cluster() {
    if (!try_command("CLUSTER_SHUTDOWN - -")) return;
    for (const int id : std::exchange(model_.up, {})) await_exit(id);
    ++model_.phase.events;
    for (int id = 1; id <= world_.nodes(); ++id) boot(id);
  }

  void change_owners(Group& group) {
    if (!group.parallel || model_.phase.has_fault) return;
    const std::set<int> before = group.possible, nodes = random_owners();
    group.possible.insert(nodes.begin(), nodes.end());  // An instance can start before the answer arrives.
    const bool done =
        try_command(fmt::format("RESOURCE_SET {}-base - PossibleOwners={}", group.name, node_names(nodes)));
    group.possible = done ? nodes : before;
  }

  void end_maintenance() {
    for (const auto& name : std::exchange(in_maintenance_, {}))
      await([&] {
        return try_command(fmt::format("CLUSTER_MAINTENANCE group:{} - Maintenance=0", name))
                   ? ""
                   : "maintenance lasts";
      });
  }

  void random_event() {
    const size_t index = random_.below(model_.groups.size());
    Group& group = model_.groups[index];
    const int id = any_node(), dice = below(100);
    const std::string object = group.possible.contains(id) && random_.chance(50) && model_.phase.events == 0
                                   ? model_.name_on(index, id)
                                   : group.name;
    ++model_.phase.events;
    if (dice < 36) {
      node_event(id);
    } else if (dice < 40) {
      restart_cluster();
    } else if (dice < 58) {
      model_.phase.moved = static_cast<int>(index);
      try_command(fmt::format("GROUP_MOVE {} n{}", group.name, id));
    } else if (dice < 74) {
      if (group.parallel && (!group.possible.contains(id) || model_.phase.events > 1)) return;
      fault_of(group.parallel ? id : 0);
      try_command(
          fmt::format("RESOURCE_FAIL {}-app{} -", group.name, group.parallel ? fmt::format("@n{}", id) : ""));
    } else if (dice < 81) {
      try_command("GROUP_OFFLINE " + object + " -");
    } else if (dice < 88) {
      try_command("GROUP_ONLINE " + object + " - force");
    } else if (dice < 93) {
      try_command("GROUP_RESTART " + object + " -");
    } else if (dice < 97) {
      change_owners(group);
    } else {
      model_.phase.has_maintenance = true;
      in_maintenance_.push_back(group.name);
      try_command(fmt::format("CLUSTER_MAINTENANCE group:{} -", group.name));
    }
  }

  // With all nodes back, all groups must run and separate as far as possible, and then stay.
  void heal() {
    if (!is_sound()) return;
    model_.begin_phase();
    model_.phase.events = world_.nodes();
    for (int id = 1; id <= world_.nodes(); ++id) boot(id);
    for (int id = 1; id <= world_.nodes(); ++id) command(fmt::format("NODE_RESUME n{} -", id));
    for (const Group& group : model_.groups) command("GROUP_ONLINE " + group.name + " - force");
    await_rest();
    if (!fails_back_ &&
        std::ranges::all_of(model_.groups, [](const Group& group) { return group.avoids < 0; }))
      return;
    run(core::failback_settled_after);
    await([&] { return model_.not_separated(); });
    await_rest();
    model_.begin_phase();
    run(core::failback_recheck_after * 2);
    await_rest();
  }

  relations::Model model_{world_};
  std::vector<std::string> in_maintenance_;
  const bool drains_ = random_.chance(85);
  bool fails_back_ = false;
};

}  // namespace

Outcome play_relations_history(uint64_t seed, bool keep_log) {
  return RelationsHistory(small_cluster(seed, keep_log)).play();
}

}  // namespace holdfast::sim
