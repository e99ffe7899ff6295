// Tests batches of commands, and changes that await confirmation.
#include <gtest/gtest.h>

#include "core/commands/confirmation.h"
#include "core/commands/tests/test_cluster.h"
#include "model/schema/schema.h"

namespace holdfast::core {
namespace {

using namespace testing_cluster;
using C = api::Command;

api::Apply several(std::initializer_list<Asked> commands) {
  api::Apply apply;
  for (const auto& asked : commands) *apply.add_commands() = asked.command;
  return apply;
}

// A host that commits updates at once, and whose resources always obey.
class Host : public FailoverHost {
 public:
  explicit Host(Tree tree) : tree(std::move(tree)) {}
  Tree tree;
  uint64_t wall = wall_time_ms_at_start;
  std::vector<std::string> causes;
  static constexpr uint64_t wall_time_ms_at_start = testing_cluster::wall_time_ms;

  const Tree& database() const override { return tree; }
  NodeId self() const override { return NodeId{1}; }
  NodeSet members() const override { return NodeSet(7); }
  bool is_locker() const override { return true; }
  bool ready() const override { return true; }
  uint64_t wall_time_ms() const override { return wall; }
  Instant guard_until() const override { return {}; }
  uint16_t cluster_tag() const override { return 0; }
  Load load_of(NodeId) const override { return {}; }
  bool sound(NodeId) const override { return true; }
  void propose(const Transaction& transaction, std::string cause,
               std::function<void(const Status&)> done) override {
    auto legal = tree.check(transaction);
    EXPECT_TRUE(legal) << legal.error().text();
    testing_cluster::apply(tree, transaction);
    causes.push_back(cause);
    done(legal);
  }
  void order(monitor::Order) override {}
  void event(std::string, std::string, std::string, std::string, std::string) override {}
};

TEST(Apply, IsAllOrNothing) {
  Tree tree = small_cluster();
  auto plan = plan_apply(tree,
                         several({Asked(C::GROUP_CREATE, "new"),
                                  Asked(C::RESOURCE_CREATE, "app")
                                      .with("Group", "new")
                                      .with("Type", "generic-program")
                                      .with("CommandLine", "/bin/app"),
                                  Asked(C::RESOURCE_SET, "app").with("RestartThreshold", "9")}),
                         context());
  ASSERT_TRUE(plan) << plan.error().text();
  ASSERT_TRUE(tree.check(plan->transaction));
  apply(tree, plan->transaction);
  EXPECT_EQ(tree.number("resources/app", "RestartThreshold"), 9u);
  EXPECT_TRUE(check_schema(tree));

  auto refused =
      plan_apply(tree, several({Asked(C::GROUP_CREATE, "more"), Asked(C::GROUP_DELETE, "web")}), context());
  ASSERT_FALSE(refused);
  EXPECT_NE(refused.error().message.find("Step 2 of 2"), std::string::npos) << refused.error().message;
}

TEST(Apply, RefusesOnlyACycleThatRemainsAtTheEnd) {
  const Tree tree = small_cluster();
  const Asked reverse = Asked(C::RESOURCE_SET, "disk").with("Dependencies", "fs");
  const auto cycle = plan_apply(tree, several({reverse}), context());
  ASSERT_FALSE(cycle);
  EXPECT_NE(cycle.error().message.find("disk -> fs -> disk"), std::string::npos) << cycle.error().message;
  EXPECT_TRUE(
      plan_apply(tree, several({reverse, Asked(C::RESOURCE_SET, "fs").with("Dependencies", "")}), context()));
  EXPECT_FALSE(plan_apply(tree,
                          several({Asked(C::GROUP_SET, "web").with("Dependencies", "db"),
                                   Asked(C::GROUP_SET, "db").with("Dependencies", "web")}),
                          context()));
}

TEST(Apply, FindsAnotherSpellingOfADiskOrAddress) {
  const auto pair_is_refused = [](const char* type, const char* name, const char* first, const char* second) {
    const auto create = [&](const char* resource, const char* value) {
      return Asked(C::RESOURCE_CREATE, resource)
          .with("Group", "db")
          .with("Type", type)
          .with(name, value)
          .force();
    };
    const auto plan =
        plan_apply(small_cluster(), several({create("a", first), create("b", second)}), context());
    return !plan && plan.error().code == ErrorCode::already_exists;
  };
  EXPECT_TRUE(pair_is_refused("ip-address", "Address", "fd00::1", "FD00:0::1"));
  EXPECT_TRUE(pair_is_refused("physical-disk", "Device", "naa.ab", "NAA.AB"));
  EXPECT_TRUE(pair_is_refused("physical-disk", "Device", "iscsi://h1,h2/iqn.t/1", "iscsi://u%p@H2/iqn.t/1"));
  EXPECT_FALSE(pair_is_refused("physical-disk", "Device", "iscsi://h1/iqn.t/1", "iscsi://h1/iqn.t/2"));
}

TEST(Apply, StopsAtTheStepThatExceedsTheUpdateLimit) {
  api::Apply apply;
  for (int i = 0; i < 100; ++i)
    *apply.add_commands() =
        Asked(C::GROUP_CREATE, "g" + std::to_string(i)).with("Description", std::string(60'000, 'x')).command;
  const auto plan = plan_apply(small_cluster(), apply, context());
  ASSERT_FALSE(plan);
  EXPECT_EQ(plan.error().code, ErrorCode::full);
  EXPECT_NE(plan.error().message.find("step 48 of 100"), std::string::npos) << plan.error().message;
}

TEST(Apply, LosesARaceWithConflict) {
  Tree tree = small_cluster();
  auto plan =
      plan_apply(tree, several({Asked(C::GROUP_CREATE, "a"), Asked(C::GROUP_CREATE, "b")}), context());
  ASSERT_TRUE(plan);
  ASSERT_TRUE(run(tree, Asked(C::GROUP_CREATE, "b")));
  auto late = tree.check(plan->transaction);
  ASSERT_FALSE(late);
  EXPECT_EQ(late.error().code, ErrorCode::conflict);
}

// A member that has not recovered yet has an empty database, where setting a default looks like no change.
TEST(Plans, TimingIsJudgedWithWhatTheClusterHas) {
  Tree known = small_cluster();
  ASSERT_TRUE(run(known, Asked(C::CLUSTER_SET, "").with("HeartbeatTimeoutMs", "300")));
  ASSERT_TRUE(run(known, Asked(C::CLUSTER_SET, "").with("LeaseMarginMs", "1534")));
  ASSERT_TRUE(run(known, Asked(C::CLUSTER_SET, "").with("QuorumStallMaxMs", "5000")));
  auto plan =
      plan_command(Tree(), Asked(C::CLUSTER_SET, "").with("HeartbeatTimeoutMs", "1000").command, context());
  ASSERT_TRUE(plan) << plan.error().text();
  EXPECT_FALSE(known.check(plan->transaction));
}

class Unconfirmed : public testing::Test {
 protected:
  void SetUp() override {
    auto apply = several({Asked(C::GROUP_CREATE, "new"),
                          Asked(C::RESOURCE_CREATE, "app")
                              .with("Group", "new")
                              .with("Type", "generic-program")
                              .with("CommandLine", "/bin/app"),
                          Asked(C::GROUP_SET, "web").with("FailoverThreshold", "7")});
    *apply.add_undo() = Asked(C::RESOURCE_DELETE, "app").command;
    *apply.add_undo() = Asked(C::GROUP_DELETE, "new").command;
    *apply.add_undo() = Asked(C::GROUP_SET, "web").with("FailoverThreshold", "10").command;
    apply.set_confirm_s(300);
    auto plan = plan_apply(host.tree, apply, context());
    ASSERT_TRUE(plan) << plan.error().text();
    testing_cluster::apply(host.tree, plan->transaction);
    EXPECT_EQ(plan_apply(host.tree, apply, context()).error().code, ErrorCode::already_exists);
  }
  Host host{small_cluster()};
  Confirmation confirmation{host};
  Instant now{1'000'000'000};
};

TEST_F(Unconfirmed, IsUndoneWhenTheTimeIsUp) {
  confirmation.on_time(now);
  EXPECT_TRUE(host.tree.exists("groups/new"));
  EXPECT_FALSE(confirmation.next_deadline() == Instant::infinite());
  // The new resource is online by now.
  apply(host.tree, Edit()
                       .set("groups/new", "Owner", uint64_t{1})
                       .set("groups/new", "Generation", uint64_t{5})
                       .set("resources/app", "State", uint64_t{2})
                       .set("resources/app", "StateGeneration", uint64_t{5})
                       .done());
  host.wall += 300'001;
  now = now + Duration::seconds(301);
  confirmation.on_time(now);
  EXPECT_EQ(host.tree.number("groups/new", "PersistentState"), 0u) << "it goes offline first";
  now = now + Duration::seconds(2);
  confirmation.on_time(now);
  EXPECT_TRUE(host.tree.exists("groups/new")) << "not before it is offline";
  apply(host.tree, Edit().set("resources/app", "State", uint64_t{3}).done());
  now = now + Duration::seconds(2);
  confirmation.on_time(now);
  EXPECT_FALSE(host.tree.exists("groups/new"));
  EXPECT_FALSE(host.tree.exists("unconfirmed"));
  EXPECT_EQ(host.tree.number("groups/web", "FailoverThreshold"), 10u);
  const Status sound = check_schema(host.tree);
  EXPECT_TRUE(sound) << sound.error().text();
}

TEST_F(Unconfirmed, IsUndoneInTimeWhenTheClockIsCorrected) {
  for (const int64_t hours : {-5, 5}) {
    confirmation.on_time(now);
    host.wall += static_cast<uint64_t>(hours * 3'600'000);
    confirmation.on_time(now + Duration::seconds(299));
    EXPECT_EQ(host.tree.number("groups/web", "FailoverThreshold"), 7u) << "too early";
  }
  for (int64_t late : {301, 303}) confirmation.on_time(now + Duration::seconds(late));  // offline first
  EXPECT_FALSE(host.tree.exists("unconfirmed"));
}

TEST_F(Unconfirmed, StaysWhenItIsConfirmed) {
  ASSERT_TRUE(run(host.tree, Asked(C::CLUSTER_CONFIRM, "")));
  host.wall += 300'001;
  confirmation.on_time(now + Duration::seconds(301));
  EXPECT_TRUE(host.tree.exists("groups/new"));
  EXPECT_EQ(host.tree.number("groups/web", "FailoverThreshold"), 7u);
  EXPECT_EQ(run(host.tree, Asked(C::CLUSTER_CONFIRM, "")).error().code, ErrorCode::not_found);
}

TEST_F(Unconfirmed, OnlyOneChangeAtATimeWaits) {
  auto apply = several({Asked(C::GROUP_SET, "web").with("FailoverThreshold", "8")});
  *apply.add_undo() = apply.commands(0);
  apply.set_confirm_s(10);
  EXPECT_EQ(plan_apply(host.tree, apply, context()).error().code, ErrorCode::busy);
}

}  // namespace
}  // namespace holdfast::core
