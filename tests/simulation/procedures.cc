#include "simulation/procedures.h"

#include <algorithm>

#include "model/state/node_maintenance.h"

namespace holdfast::sim {
namespace {

class Procedures {
 public:
  Procedures(World& world, Administrator& administrator)
      : world_(world), admin_(administrator), nodes_(world.population()) {}

  // The first node keeps the old device. Once it has met the others, it must never use that device again.
  void old_lun_after_rebuild() {
    const std::string old_device = world_.service(first()).quorum_device();
    const std::string new_device = old_device == "/dev/first" ? "/dev/second" : "/dev/first";
    admin_.power_off_all();
    world_.rebuild_quorum(nullptr, new_device);
    world_.service(first()).configure_quorum_device(old_device);
    for (const int id : nodes_) admin_.start(id);
    expect("a node with the old quorum LUN joins", [&] { return world_.together(); });
    wait(3);
    act("partition 0|" + std::to_string(first()));
    wait(55);
    if (world_.service(first()).core() != nullptr && world_.service(first()).core()->takes_part())
      world_.fail("I1: a second cluster runs on the old quorum LUN");
    restore_device(new_device);
  }

  void blank_device() {
    const std::string device = world_.service(first()).quorum_device();
    admin_.power_off_all();
    world_.service(first()).configure_quorum_device("/dev/spare");
    for (const int id : nodes_) admin_.start(id);
    expect("the cluster forms beside a node with a blank quorum device", [&] { return world_.together(); });
    restore_device(device);
  }

  void rebuild_from_backup() {
    const disk::Checkpoint backup = admin_.backup();
    for (int i = 0; i < 2; ++i) command("GROUP_MOVE g1 -");
    act("kill " + std::to_string(first()));
    wait(3);
    admin_.start(first());
    wait(3);
    act("update " + std::to_string(last()));
    wait(1);
    admin_.power_off_all();
    world_.rebuild_quorum(&backup, "/dev/first");
    forbid("not a previous owner", [&] {
      for (const int id : nodes_) admin_.start(id);
      wait(5);
    });
  }

  // The first node would form the cluster, and has the oldest replica.
  void snapshot_rollback() {
    act("power-off " + std::to_string(first()));
    wait(8);
    world_.snapshot_quorum();
    act("update " + std::to_string(last()));
    command("GROUP_OFFLINE g1 -");
    command("GROUP_ONLINE g1 -");
    admin_.power_off_all();
    world_.roll_back_quorum();
  }

  void quorum_onto_data_disk() {
    command("RESOURCE_CREATE spare - Group=g1 Type=physical-disk Device=naa.6100");
    command("QUORUM_REPLACE - /dev/spare");
  }

  void slower_timing() {
    forbid("holdfastd was silent", [&] {
      command(
          "CLUSTER_SET - - HeartbeatIntervalMs=1200 HeartbeatTimeoutMs=7200 LeaseMarginMs=1200 "
          "UpdateTimeoutMs=7200 MonitorSilenceMs=7200 QuorumStallMaxMs=20000");
      wait(15);
    });
    command("CLUSTER_SET - - HeartbeatIntervalMs=100");
  }

  void drain_with_resource_in_maintenance() {
    const uint64_t owner = admin_.tree().get("groups/g1", core::group::Owner);
    command("CLUSTER_MAINTENANCE resource:ip1 - Maintenance=1");
    command("GROUP_MOVE g1 -");
    command("NODE_PAUSE n" + std::to_string(owner) + " - Drain=1 force");
    expect("a group with a resource in maintenance stays online", [&] { return world_.is_online("g1"); });
  }

  void maintenance_ends_after_restart() {
    const int owner = restart_owner_in_maintenance("restart");
    if (owner == 0) return;
    expect("a node in maintenance rejoins", [&] { return world_.together(); });
    forbid(fmt::format("n{} RESOURCE_HELD", owner),
           [&] { command(fmt::format("NODE_MAINTENANCE n{} - Seconds=0", owner)); });
    expect_end_of_maintenance(owner);
  }

  void stop_after_restart_in_maintenance() { stop_before_join("restart"); }
  void stop_after_crash_in_maintenance() { stop_before_join("kill-all"); }

  void crash_after_shorter_maintenance() {
    const int owner = put_owner_in_maintenance();
    if (owner == 0) return;
    admin_.command(fmt::format("NODE_MAINTENANCE n{} - Seconds=10", owner));
    expect("a maintenance becomes shorter", [&] {
      return admin_.tree().get(core::node_path(id_of(owner)), core::node::MaintenanceSeconds) == 10;
    });
    act("kill " + std::to_string(owner));
    expect_end_of_maintenance(owner);
  }

  // The undo would delete a group that has got another resource meanwhile.
  void refused_undo() {
    for (const int id : nodes_)
      world_.machine(id).wall_offset_ms += world_.machine(first()).wall_ms() - world_.machine(id).wall_ms();
    auto wanted = core::configuration_of(admin_.tree());
    wanted.groups["new"] = {};
    wanted.resources["new"] = program("new");
    admin_.apply(wanted, 4);
    wait(1);
    command("RESOURCE_CREATE later - Group=new Type=generic-program CommandLine=/bin/later");
    wait(5);
    expect("a refused undo leaves the group online", [&] { return world_.is_online("new"); });
  }

  void changed_type() {
    command("RESOURCE_CREATE new - Group=g1 Type=generic-program CommandLine=/bin/new");
    command("RESOURCE_OFFLINE new -");
    auto wanted = core::configuration_of(admin_.tree());
    wanted.resources["new"] = {{"Group", core::text_value("g1")},
                               {"Type", core::text_value("ip-address")},
                               {"Address", core::text_value("10.0.9.77")}};
    admin_.apply(wanted);
    expect("a resource runs with its new type", [&] {
      return std::any_of(nodes_.begin(), nodes_.end(),
                         [&](int id) { return world_.machine(id).answers_for("10.0.9.77"); });
    });
  }

  void stop_without_quorum_lun() {
    for (const int id : nodes_) act("lun-cut quorum " + std::to_string(id));
    wait(4);
    forbid("RESOURCE_STATE app1 Offline (It was", [&] {
      for (const int id : nodes_) {
        act("shutdown " + std::to_string(id));
        expect("holdfastd stops without the quorum LUN", [&] { return !world_.service(id).running(); });
      }
    });
  }

 private:
  static core::Settings program(const std::string& group) {
    return {{"Group", core::text_value(group)},
            {"Type", core::text_value("generic-program")},
            {"CommandLine", core::text_value("/bin/new")}};
  }
  int first() const { return *nodes_.begin(); }
  int last() const { return *nodes_.rbegin(); }
  void act(const std::string& line) { (void)world_.act(line); }
  void wait(int64_t seconds) { world_.run(Duration::seconds(seconds)); }
  void command(const std::string& words) {
    admin_.command(words);
    wait(2);
  }
  void expect(const std::string& what, const std::function<bool()>& condition) {
    if (!world_.run_until(condition, Duration::seconds(90))) world_.fail("I4: expected that " + what);
  }
  void forbid(const std::string& text, const std::function<void()>& during) {
    world_.on_trace = [&](const std::string& line) {
      if (line.find(text) != std::string::npos) world_.fail("I4: " + line);
    };
    during();
    world_.on_trace = nullptr;
  }
  static NodeId id_of(int node) { return NodeId{static_cast<uint64_t>(node)}; }
  // Returns the owner of g1, or 0 if the cluster has refused the maintenance.
  int put_owner_in_maintenance() {
    if (!world_.is_online("g1")) return 0;
    const auto owner = static_cast<int>(admin_.tree().get("groups/g1", core::group::Owner));
    command(fmt::format("NODE_MAINTENANCE n{} - Seconds=600", owner));
    return core::in_maintenance(admin_.tree(), id_of(owner)) ? owner : 0;
  }
  int restart_owner_in_maintenance(const std::string& verb) {
    const int owner = put_owner_in_maintenance();
    if (owner == 0) return 0;
    act(verb + " " + std::to_string(owner));
    wait(10);
    admin_.start(owner);
    return owner;
  }
  void stop_before_join(const std::string& verb) {
    const int owner = restart_owner_in_maintenance(verb);
    if (owner == 0) return;
    expect("a new incarnation starts", [&] { return world_.service(owner).core() != nullptr; });
    act("shutdown " + std::to_string(owner));
    expect("holdfastd stops", [&] { return !world_.service(owner).running(); });
    expect_end_of_maintenance(owner);
  }
  void expect_end_of_maintenance(int node) {
    expect("a node maintenance ends early", [&] {
      return std::ranges::any_of(nodes_, [&](int id) {
        const core::Core* member = world_.service(id).core();
        return member != nullptr && member->takes_part() &&
               !core::in_maintenance(member->tree(), id_of(node));
      });
    });
  }
  void restore_device(const std::string& device) {
    act("power-off " + std::to_string(first()));
    world_.service(first()).configure_quorum_device(device);
  }

  World& world_;
  Administrator& admin_;
  const std::set<int> nodes_;
};

}  // namespace

void run_procedure(World& world, Administrator& administrator, uint64_t seed) {
  static constexpr std::array all = {&Procedures::old_lun_after_rebuild,
                                     &Procedures::blank_device,
                                     &Procedures::rebuild_from_backup,
                                     &Procedures::snapshot_rollback,
                                     &Procedures::quorum_onto_data_disk,
                                     &Procedures::slower_timing,
                                     &Procedures::drain_with_resource_in_maintenance,
                                     &Procedures::maintenance_ends_after_restart,
                                     &Procedures::stop_after_restart_in_maintenance,
                                     &Procedures::stop_after_crash_in_maintenance,
                                     &Procedures::crash_after_shorter_maintenance,
                                     &Procedures::refused_undo,
                                     &Procedures::changed_type,
                                     &Procedures::stop_without_quorum_lun};
  const size_t machines = world.population().size();
  // Faults can prevent the set-up of the groups, and the random client can add nodes that have no machine.
  if (machines < 2 || !administrator.tree().exists("resources/app1") ||
      core::all_nodes(administrator.tree()).size() != machines)
    return;
  Procedures procedures(world, administrator);
  (procedures.*all[seed % all.size()])();
}

}  // namespace holdfast::sim
