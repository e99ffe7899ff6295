// Explanations and forecasts on small clusters. The commands are those of the API.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "core/commands/tests/test_cluster.h"
#include "core/explain/forecast.h"

namespace holdfast::core {
namespace {

using C = api::Command;
using namespace testing_cluster;
using ::testing::HasSubstr;

constexpr NodeSet all{7};

// Group "web" of small_cluster() prefers n1, n3. It runs on `owner` as if everything had worked.
Tree running(uint64_t owner) {
  Tree tree = small_cluster();
  apply(tree, Edit()
                  .set("groups/web", "Owner", owner)
                  .set("groups/web", "Generation", uint64_t{4})
                  .set("groups/web", "AutoFailbackType", uint64_t{1})
                  .set("groups/web", "Reason", "because of the test")
                  .done());
  for (const auto& resource : tree.children("resources"))
    if (tree.text("resources/" + resource, "Group") == "web")
      apply(tree, Edit()
                      .set("resources/" + resource, "State", uint64_t{2})
                      .set("resources/" + resource, "StateGeneration", uint64_t{4})
                      .done());
  return tree;
}

std::string told(const api::Forecast& forecast) {
  std::string out;
  for (const auto& m : forecast.moves()) out += m.group() + ": " + m.from() + " -> " + m.to() + "\n";
  for (const auto& group : forecast.unchanged()) out += group + " stays\n";
  return out;
}

TEST(Explain, NamesEveryNodeAndWhatHappened) {
  const Tree tree = running(1);
  std::deque<api::Event> remembered;
  for (const char* object : {"resources/disk:State", "resources/other:State", "groups/web:FailbackCount"}) {
    remembered.emplace_back();
    remembered.back().set_kind("VALUE");
    remembered.back().set_object(object);
    remembered.back().set_new_value("4");
    remembered.back().set_cause("it broke");
  }
  api::WhyRequest about;
  about.set_group("web");
  auto e = explain({tree, all, wall_time_ms, {}}, about, remembered);
  ASSERT_TRUE(e) << e.error().text();
  EXPECT_EQ(e->state(), "Online");
  EXPECT_EQ(e->because_size(), 0);
  ASSERT_EQ(e->nodes_size(), 3);
  EXPECT_EQ(e->nodes(0).node(), "n3");
  EXPECT_EQ(e->nodes(0).why(), "best available preferred owner");
  for (const auto& node : e->nodes()) EXPECT_FALSE(node.why().empty());
  ASSERT_EQ(e->happened_size(), 1);
  EXPECT_EQ(e->happened(0).text(), "disk: Failed");

  about.set_group("wep");
  e = explain({tree, all, wall_time_ms, {}}, about, {});
  ASSERT_FALSE(e);
  EXPECT_THAT(e.error().text(), HasSubstr("Did you mean 'web'"));
}

TEST(Explain, SaysWhyAResourceIsNotOnline) {
  Tree tree = running(1);
  apply(tree, Edit()
                  .set("resources/disk", "State", uint64_t{4})
                  .set("resources/disk", "Message", "n2 has reserved it")
                  .set("resources/fs", "State", uint64_t{3})
                  .done());
  api::WhyRequest about;
  about.set_resource("fs");
  auto e = explain({tree, all, wall_time_ms, {}}, about, {});
  ASSERT_TRUE(e) << e.error().text();
  ASSERT_EQ(e->because_size(), 1) << e->DebugString();
  EXPECT_EQ(e->because(0), "resource 'fs' needs 'disk', which is Failed");
  about.set_resource("disk");
  EXPECT_THAT(explain({tree, all, wall_time_ms, {}}, about, {})->because(0), HasSubstr("n2 has reserved it"));
  apply(tree, Edit().set("groups/web", "Maintenance", uint64_t{1}).done());
  EXPECT_THAT(explain({tree, all, wall_time_ms, {}}, about, {})->because(0), HasSubstr("maintenance"));
}

TEST(Forecast, IsWhatTheDirectorWouldDoAndChangesNothing) {
  const Tree tree = running(1);
  const uint32_t before = tree.digest();
  const auto ask = [&](const api::WhatIf& supposed) {
    auto f = forecast({tree, all, wall_time_ms, {}}, supposed, "test");
    EXPECT_EQ(tree.digest(), before);
    return f ? told(*f) : f.error().text();
  };
  api::WhatIf fail_it;
  fail_it.add_fail("n1");
  EXPECT_THAT(ask(fail_it), HasSubstr("web: n1 -> n3\n"));
  fail_it.add_fail("n3");
  EXPECT_THAT(ask(fail_it), HasSubstr("web: n1 -> \n")) << "n2 is no possible owner of its disk";
  fail_it.add_fail("n2");
  EXPECT_THAT(ask(fail_it), HasSubstr("no node would be left"));
  fail_it.add_fail("n9");
  EXPECT_THAT(ask(fail_it), HasSubstr("there is no node 'n9'"));

  api::WhatIf order;
  *order.add_commands() = Asked(C::GROUP_MOVE, "web", "n3").command;
  EXPECT_THAT(ask(order), HasSubstr("web: n1 -> n3\n"));
  *order.add_commands() = Asked(C::GROUP_SET, "web").with("PreferredOwners", "n9").command;
  EXPECT_THAT(ask(order), HasSubstr("names the unknown node 'n9'"));

  api::WhatIf drain;
  *drain.add_commands() = Asked(C::NODE_PAUSE, "n1").with("Drain", "1").command;
  EXPECT_THAT(ask(drain), HasSubstr("web: n1 -> n3\n"));
}

TEST(Forecast, LooksAheadToAFailbackWithinItsHours) {
  Tree tree = running(3);
  const NodeSet without_n1{6};
  api::WhatIf supposed;
  supposed.add_start("n1");
  const auto ask = [&] { return told(*forecast({tree, without_n1, wall_time_ms, {}}, supposed, "test")); };
  EXPECT_THAT(ask(), HasSubstr("web stays\n"));  // The first join is not a return.
  apply(tree, Edit().set("nodes/1", node::Joins, 1).done());
  EXPECT_THAT(ask(), HasSubstr("web: n3 -> n1\n"));
  apply(tree, Edit()
                  .set("groups/web", "FailbackWindowStart", uint64_t{3})
                  .set("groups/web", "FailbackWindowEnd", uint64_t{4})
                  .done());
  constexpr uint64_t hour_ms = 3'600'000, midnight = wall_time_ms / (24 * hour_ms) * 24 * hour_ms;
  supposed.set_wall_time_ms(midnight + 2 * hour_ms);
  EXPECT_THAT(ask(), HasSubstr("web stays"));
  supposed.set_wall_time_ms(midnight + 3 * hour_ms);
  EXPECT_THAT(ask(), HasSubstr("web: n3 -> n1\n"));
}

}  // namespace
}  // namespace holdfast::core
