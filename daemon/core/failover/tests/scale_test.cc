// Prints the CPU time that the scheduler needs to place the groups of several nodes. The test fails only at
// ten times the target, because machines differ.
#include <gtest/gtest.h>

#include <algorithm>
#include <ctime>

#include "core/failover/executor/executor.h"
#include "core/failover/scheduler/group_scheduler.h"

namespace holdfast::core {
namespace {

class Host : public FailoverHost {
 public:
  Host(uint64_t nodes, uint64_t groups) : nodes_(nodes) {
    Edit edit;
    for (uint64_t id = 1; id <= nodes; ++id)
      edit.set(node_path(NodeId{id}), "Name", "n" + std::to_string(id))
          .set(node_path(NodeId{id}), "Joins", uint64_t{1});
    for (uint64_t i = 0; i < groups; ++i) {
      const std::string number = std::to_string(i), group = "groups/g" + number;
      edit.set(group, "Owner", i % nodes + 1)
          .set(group, "Generation", uint64_t{1})
          .set(group, "PersistentState", uint64_t{1});
      if (i % 3 == 0)
        edit.set(
            group, "PreferredOwners",
            std::vector<std::string>{"n" + std::to_string(i % nodes + 1), "n" + std::to_string(i % 7 + 1)});
      for (const char* name : {"disk", "app"}) {
        const std::string resource = std::string("resources/") + name + number;
        edit.set(resource, "Group", "g" + number).set(resource, "Type", "generic-program");
      }
    }
    tree_.apply(edit.done(), Sequence{1});
  }
  std::vector<ChangeNotice> commit(const Edit& edit) {
    return tree_.apply(edit.done(), Sequence{++sequence_});
  }
  void lose(uint64_t count) {
    for (uint64_t id = 1; id <= count; ++id) members_ = members_ - NodeSet::of(NodeId{id * nodes_ / count});
  }

  const Tree& database() const override { return tree_; }
  NodeId self() const override { return NodeId{1}; }
  NodeSet members() const override { return members_; }
  bool is_locker() const override { return true; }
  bool ready() const override { return true; }
  uint64_t wall_time_ms() const override { return 1'700'000'000'000; }
  Instant guard_until() const override { return {}; }
  uint16_t cluster_tag() const override { return 1; }
  Load load_of(NodeId node) const override { return {static_cast<uint32_t>(node.value % 90), 20, 0}; }
  bool sound(NodeId) const override { return true; }
  void propose(const Transaction& transaction, std::string, std::function<void(const Status&)>) override {
    proposals += transaction.changes_size() > 0;
  }
  void order(monitor::Order) override {}
  void event(std::string, std::string, std::string, std::string, std::string) override {}

  uint64_t proposals = 0;

 private:
  uint64_t nodes_, sequence_ = 1;
  Tree tree_;
  NodeSet members_{nodes_ == 64 ? ~uint64_t{0} : (uint64_t{1} << nodes_) - 1};
};

void measure(uint64_t groups, uint64_t nodes, uint64_t lost, double bar_ms) {
  std::vector<double> took;
  for (int i = 0; i < 11; ++i) {
    Host host(nodes, groups);
    GroupScheduler group_scheduler(host);
    const NodeSet before = host.members();
    group_scheduler.on_view(before, {}, before, Instant{1});
    group_scheduler.evaluate(Instant{1'000'000});
    host.proposals = 0;
    host.lose(lost);
    group_scheduler.on_view(before, before - host.members(), host.members(), Instant{2'000'000});
    const std::clock_t begin = std::clock();
    group_scheduler.evaluate(Instant{2'000'000});
    took.push_back(1000.0 * static_cast<double>(std::clock() - begin) / CLOCKS_PER_SEC);
    EXPECT_GE(host.proposals, groups * lost / nodes);
  }
  std::sort(took.begin(), took.end());
  printf("%lu groups, %lu nodes, %lu lost: median %.1f ms, worst %.1f ms (bar %.0f ms)\n", groups, nodes,
         lost, took[took.size() / 2], took.back(), bar_ms);
#ifndef __SANITIZE_ADDRESS__
  EXPECT_LT(took[took.size() / 2], 10 * bar_ms);
#endif
}

TEST(Scale, GroupsAtRestAreNotLookedAt) {
  Host host(3, 500);
  const auto looks = [&](auto half) {
    const auto committed = [&](const std::vector<ChangeNotice>& notices) {
      if constexpr (std::is_same_v<decltype(half), GroupScheduler>)
        half.on_committed(notices, Instant{1});
      else
        half.on_committed(notices);
    };
    const Instant now{1'000'000};
    host.commit(Edit().set("cluster", cluster::Maintenance, uint64_t{1}));  // nothing is started
    EXPECT_EQ(half.evaluate(now), 500u);
    EXPECT_EQ(half.evaluate(now), 0u);
    committed(host.commit(Edit().set("resources/app7", resource::Message, "news")));
    EXPECT_EQ(half.evaluate(now), 1u);
    committed(host.commit(
        Edit().unset("resources/app7", resource::Message).unset("cluster", cluster::Maintenance)));
    EXPECT_EQ(half.evaluate(now), 500u);
    return half.evaluate(now);
  };
  EXPECT_EQ(looks(GroupScheduler(host)), 0u) << "each has its owner";
  EXPECT_EQ(looks(Executor(host)), 167u) << "those of this node wait for their start";
}

TEST(Scale, FiveThousandGroupsOnSixtyFourNodes) {
  measure(5000, 64, 8, 100);
}
TEST(Scale, FiveHundredGroupsOnSixteenNodes) {
  measure(500, 16, 1, 5);
}

}  // namespace
}  // namespace holdfast::core
