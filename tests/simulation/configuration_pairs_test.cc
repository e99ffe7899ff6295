// A cluster runs each of two random configurations, whatever the other one has left on the disks and nodes.
#include <gtest/gtest.h>

#include "core/commands/tests/random_configuration.h"
#include "model/relations/parallel.h"
#include "model/relations/relations.h"
#include "model/state/group_state.h"
#include "simulation/administrator.h"

namespace holdfast::sim {
namespace {

using core::testing_cluster::RandomConfiguration;

class ConfigurationPair {
 public:
  explicit ConfigurationPair(uint64_t seed)
      : world_({.seed = seed, .disks = RandomConfiguration::disk_count}),
        administrator_(world_),
        random_(seed) {}

  void run() {
    world_.on_answer = [this](uint64_t, const api::Response& answer) {
      if (answer.error() != 0) refusals_ += answer.message() + "\n";
    };
    for (int id = 1; id <= world_.nodes(); ++id) administrator_.start(id);
    ASSERT_NO_FATAL_FAILURE(await("the cluster forms", [&] { return world_.together(); }));
    administrator_.command("CLUSTER_UPGRADE - -");
    world_.run(Duration::seconds(1));
    const core::Configuration first = random_.next();
    for (const core::Configuration& wanted : {first, random_.next(), first})
      ASSERT_NO_FATAL_FAILURE(live_with(wanted));
  }

 private:
  void await(const std::string& what, const std::function<bool()>& condition) {
    const bool reached = world_.run_until(condition, Duration::seconds(120));
    ASSERT_EQ(world_.failure(), "");
    ASSERT_TRUE(reached) << "expected that " << what << "\n" << refusals_ << world_.describe();
  }

  bool all_resources_are(core::ResourceState state) const {
    const core::Tree& tree = administrator_.tree();
    return std::ranges::all_of(tree.children("resources"), [&](const std::string& name) {
      const std::string group = tree.get(core::resource_path(name), core::resource::Group);
      if (core::failover::is_parallel(tree, group))
        return !core::failover::instance_nodes(tree, group).empty();
      return core::resource_state(tree, name) == state;
    });
  }

  void command_all(const core::Configuration& wanted, const std::string& verb, const std::string& options) {
    for (const auto& [name, settings] : wanted.groups)
      administrator_.command(fmt::format("{} {} -{}", verb, name, options));
    world_.run(Duration::seconds(1));
  }

  // A follower that has never been online does not move its leader.
  void move_leaders_of_new_followers(const core::Configuration& wanted) {
    for (const auto& [name, settings] : wanted.groups) {
      const core::Tree& tree = administrator_.tree();
      const std::string leader = core::failover::leader_of(tree, name);
      if (leader == name || tree.get(core::group_path(name), core::group::HasRun)) continue;
      administrator_.command(fmt::format("GROUP_MOVE {} -", leader));
      world_.run(Duration::seconds(1));
    }
  }

  void live_with(const core::Configuration& wanted) {
    administrator_.apply(wanted);
    ASSERT_NO_FATAL_FAILURE(await("the configuration is applied", [&] {
      return core::difference(core::configuration_of(administrator_.tree()), wanted).empty();
    }));
    command_all(wanted, "GROUP_ONLINE", " force");
    move_leaders_of_new_followers(wanted);
    const auto online = [&] {
      return all_resources_are(core::ResourceState::online) && world_.groups_online();
    };
    ASSERT_NO_FATAL_FAILURE(await("all resources start", online));
    // The groups, and so the keys on their disks, get different generations.
    administrator_.command("GROUP_MOVE " + wanted.groups.begin()->first + " -");
    world_.run(Duration::seconds(1));
    ASSERT_NO_FATAL_FAILURE(await("all resources run after a move", online));
    command_all(wanted, "GROUP_OFFLINE", "");
    await("all resources stop", [&] { return all_resources_are(core::ResourceState::offline); });
  }

  std::string refusals_;
  World world_;
  Administrator administrator_;
  RandomConfiguration random_;
};

TEST(ConfigurationPairs, ComeOnlineBeforeAndAfter) {
  for (uint64_t seed = 1; seed <= 100 && !HasFailure(); ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    ConfigurationPair(seed).run();
  }
}

}  // namespace
}  // namespace holdfast::sim
