// Of the whole cluster: what neither a scenario nor a history says.
#include "simulation/world.h"

#include <gtest/gtest.h>

#include "model/lun/layout.h"

namespace holdfast::sim {
namespace {

constexpr Duration time_limit = Duration::seconds(60);

WorldConfig config(int nodes, uint64_t seed) {
  WorldConfig out;
  out.nodes = nodes;
  out.seed = seed;
  out.disks = 1;
  return out;
}

void start_all(World& world) {
  for (int id = 1; id <= world.nodes(); ++id) {
    world.act("power-on " + std::to_string(id));
    world.act("start " + std::to_string(id));
  }
}

void form(World& world) {
  start_all(world);
  ASSERT_TRUE(world.run_until([&] { return world.together(); }, time_limit)) << world.describe();
}

bool member(World& world, int id) {
  const core::Core* core = world.service(id).core();
  return core != nullptr && core->membership().phase() == core::Phase::member && core->updates().ready();
}

int owner(World& world, const std::string& group) {
  return static_cast<int>(
      world.service(world.any_member()).core()->tree().number("groups/" + group, "Owner"));
}

void command(World& world, const std::string& text) {
  ASSERT_TRUE(world.act("command " + std::to_string(world.any_member()) + " " + text)) << text;
  world.run(Duration::milliseconds(100));
}

// Programs, each of which needs the one before it.
void make_group(World& world, int programs) {
  command(world, "GROUP_CREATE g -");
  command(world, "RESOURCE_CREATE ip - Group=g Type=ip-address Address=10.0.9.1 PrefixLength=24");
  for (int i = 1; i <= programs; ++i)
    command(world, "RESOURCE_CREATE app" + std::to_string(i) +
                       " - Group=g Type=generic-program CommandLine=/bin/x" +
                       " Dependencies=" + (i == 1 ? "ip" : "app" + std::to_string(i - 1)));
  command(world, "GROUP_ONLINE g -");
  ASSERT_TRUE(world.run_until([&] { return world.groups_online(); }, time_limit)) << world.describe();
}

TEST(World, AGroupIsTakenWhenTheLeaseHasRunOutAndNotBefore) {
  World world(config(3, 3));
  form(world);
  make_group(world, 1);
  const int first = owner(world, "g");
  const Instant begun = world.time().now();
  world.act("power-off " + std::to_string(first));
  ASSERT_TRUE(
      world.run_until([&] { return owner(world, "g") != first && world.groups_online(); }, time_limit))
      << world.describe();
  const int64_t took = (world.time().now() - begun).ms();
  EXPECT_GE(took, 1190) << "timeout 1000, lease margin 300, last sign of life up to 100 ms before";
  EXPECT_LT(took, 1600);
}

// A node enrolled before node 3 was added, or was away meanwhile: its files name node 1 alone.
TEST(World, ANodeWithAnOldListOfNodesJoins) {
  for (uint64_t seed = 70; seed < 80; ++seed) {
    WorldConfig c = config(4, seed);
    c.known = {{2, {1, 2}}, {4, {3, 4}}};
    World world(c);
    for (int id : {1, 3, 2, 4}) {
      world.act("start " + std::to_string(id));
      ASSERT_TRUE(world.run_until([&] { return member(world, id); }, time_limit)) << world.describe();
    }
    EXPECT_TRUE(world.run_until([&] { return world.together(); }, time_limit)) << world.describe();
    EXPECT_EQ(world.failure(), "");
  }
}

TEST(World, SixteenNodesForm) {
  World world(config(16, 5));
  form(world);
}

TEST(World, AnOrderlyStopIsForcedAfterItsLimit) {
  World world(config(2, 41));
  form(world);
  make_group(world, 6);
  command(world, "CLUSTER_SET - - ShutdownTimeoutInMinutes=2");
  const int stops = owner(world, "g"), stays = 3 - stops;
  world.act("resources 0 0 1000 0");  // each end takes half a minute and more
  world.act("shutdown " + std::to_string(stops));
  world.run(Duration::seconds(115));
  EXPECT_TRUE(world.service(stops).running()) << "it may take so long";
  EXPECT_TRUE(world.run_until([&] { return !world.service(stops).running(); }, Duration::seconds(15)))
      << world.describe();
  world.act("resources 0 0 0 0");
  EXPECT_TRUE(
      world.run_until([&] { return owner(world, "g") == stays && world.groups_online(); }, time_limit))
      << world.describe();
}

struct Asked {
  World world;
  std::map<uint64_t, api::Response> answers;

  Asked() : world(config(1, 2)) {
    world.on_answer = [this](uint64_t client, const api::Response& response) { answers[client] = response; };
    form(world);
  }
  api::Response set(std::string value, std::string cause) {
    api::Request request;
    *request.mutable_transact()->mutable_transaction() = core::Edit().set("t", "v", std::move(value)).done();
    request.mutable_transact()->set_cause(std::move(cause));
    const uint64_t client = world.request(1, std::move(request));
    EXPECT_TRUE(world.run_until([&] { return answers.count(client) != 0; }, Duration::seconds(2)));
    return answers[client];
  }
};

// With more than a record of the log takes, the locker aborted.
TEST(World, ACauseIsCutToWhatTheLogTakes) {
  const api::Response answer = Asked().set("x", std::string(5'000'000, 'x'));
  EXPECT_EQ(answer.error(), 0u) << answer.message();
}

TEST(World, WhatNoLogTakesIsRefusedAtOnce) {
  EXPECT_NE(Asked().set(std::string(6'000'000, 'x'), "").error(), 0u);
}

TEST(World, ANodeThatWasAwayAndStartsAloneHasEverything) {
  World world(config(2, 41));
  form(world);
  world.act("power-off 2");
  for (int i = 0; i < 1000; ++i) {
    world.act("update 1");
    world.run(Duration::milliseconds(3));
  }
  ASSERT_TRUE(world.run_until([&] { return world.acknowledged() == 1000; }, time_limit)) << world.describe();
  world.act("power-off 1");
  world.act("power-on 2");
  world.act("start 2");
  ASSERT_TRUE(world.run_until([&] { return member(world, 2); }, time_limit)) << world.describe();
  EXPECT_EQ(world.missing_updates(true), "");
}

// An earlier owner's write landed where the target had forgotten the reservation, or a block rotted: the
// members know what was committed, and the log is made to say it.
TEST(World, ALogThatLostCommittedUpdatesIsMended) {
  for (uint64_t seed = 90; seed < 96; ++seed) {
    World world(config(3, seed));
    form(world);
    for (int i = 0; i < 20; ++i) {
      world.act("update 1");
      world.run(Duration::milliseconds(20));
    }
    ASSERT_TRUE(world.run_until([&] { return world.acknowledged() == 20; }, time_limit));
    world.target("quorum")->lun.poke(core::log_offset_bytes + (10 + seed % 5) * core::block_bytes,
                                     std::string(core::block_bytes, 'x'));
    const auto view = world.service(world.any_member()).core()->membership().view();
    world.act("power-off " + std::to_string(view.owner.value));
    world.run(Duration::seconds(3));
    EXPECT_EQ(world.missing_updates(true), "") << "seed " << seed;
    for (int id = 1; id <= 3; ++id) world.act("power-off " + std::to_string(id));
    form(world);
    EXPECT_EQ(world.missing_updates(), "") << "seed " << seed;
    EXPECT_EQ(world.failure(), "");
  }
}

}  // namespace
}  // namespace holdfast::sim
