#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "frontends/metrics/exposition.h"
#include "frontends/metrics/families.h"

namespace holdfast::metrics {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

api::Status status() {
  api::Status s;
  s.set_phase("member");
  s.set_node_name("n1");
  s.set_node_id(1);
  auto* node = s.add_nodes();
  node->set_id(1);
  node->set_name("n1");
  node->set_state_text("Up");
  auto* group = s.add_groups();
  group->set_name("we\"b");
  group->set_owner("n1");
  group->set_state_text("Online");
  group->set_generation(3);
  auto* resource = s.add_resources();
  resource->set_name("app");
  resource->set_group("we\"b");
  resource->set_state_text("Online");
  auto* path = s.mutable_quorum()->add_paths();
  path->set_name("iscsi://user%secret@192.0.2.1/x/0");
  return s;
}

TEST(Exposition, ALabelCannotEndItsLine) {
  Exposition out;
  out.gauge("g", "Help.").add({{"a", "x\\\"} 1\nfake"}, {"b", "ü"}}, 1798238667.125);
  EXPECT_EQ(out.take(),
            "# HELP g Help.\n# TYPE g gauge\n"
            R"(g{a="x\\\"} 1\nfake",b="ü"} 1798238667.125)"
            "\n");
}

TEST(Exposition, AHistogramEndsWithWhatExceedsItsBounds) {
  Exposition out;
  out.histogram("h", "Help.").add_histogram({}, std::array{0.25, 2.0}, std::array<uint64_t, 2>{1, 3}, 4, 9.5);
  EXPECT_EQ(out.take(),
            "# HELP h Help.\n# TYPE h histogram\n"
            "h_bucket{le=\"0.25\"} 1\nh_bucket{le=\"2\"} 3\nh_bucket{le=\"+Inf\"} 4\nh_sum 9.5\nh_count 4\n");
}

TEST(Metrics, TellWhatAStatusHas) {
  const std::string all = families(status(), {});
  EXPECT_THAT(all, HasSubstr("holdfast_up 1\n"));
  EXPECT_THAT(all, HasSubstr("holdfast_group_state{group=\"we\\\"b\",state=\"Online\"} 1\n"));
  EXPECT_THAT(all, HasSubstr("holdfast_group_state{group=\"we\\\"b\",state=\"Failed\"} 0\n"));
  EXPECT_THAT(all, HasSubstr("holdfast_group_moves_total{group=\"we\\\"b\"} 2\n"));
  EXPECT_THAT(all, Not(HasSubstr("secret")));
  EXPECT_THAT(silence(), HasSubstr("holdfast_up 0\n"));
}

// The group is online on n1.
class Failovers : public ::testing::Test {
 protected:
  static constexpr const char* n1_left = "node 'n1' left the cluster; n2: least loaded";

  Failovers() {
    now.add_nodes()->set_name("n2");
    auto* timeout = now.add_cluster_properties();
    timeout->set_name("HeartbeatTimeoutMs");
    timeout->set_value("1000");
    count.look(now, at(0));
  }
  static Instant at(int64_t ms) { return Instant{} + Duration::seconds(100) + Duration::milliseconds(ms); }
  bool see(int64_t ms, const char* state, const char* owner, const char* reason = "") {
    now.mutable_groups(0)->set_state_text(state);
    now.mutable_groups(0)->set_owner(owner);
    now.mutable_groups(0)->set_reason(reason);
    return count.look(now, at(ms));
  }
  void n1_is(const char* state) { now.mutable_nodes(0)->set_state_text(state); }

  FailoverCount count;
  api::Status now = status();
};

TEST_F(Failovers, OneIsCountedOnceItHasEnded) {
  count.heard(at(60'000));
  n1_is("Down");
  EXPECT_TRUE(see(60'100, "Offline", "n1"));
  EXPECT_TRUE(see(60'300, "Pending", "n2", n1_left));
  EXPECT_EQ(count.causes().at("node").count, 0u) << "it is under way";
  EXPECT_FALSE(see(60'700, "Online", "n2", n1_left));
  const auto& node = count.causes().at("node");
  EXPECT_EQ(node.count, 1u);
  EXPECT_DOUBLE_EQ(node.seconds, 1.7) << "with the silence before";
  EXPECT_EQ(node.within.at(2), 0u);
  EXPECT_EQ(node.within.at(3), 1u);
  EXPECT_THAT(families(now, count.causes()),
              HasSubstr("holdfast_failover_duration_seconds_bucket{cause=\"node\",le=\"2\"} 1\n"));
  n1_is("Up");
  count.heard(at(90'000));
  EXPECT_FALSE(see(90'100, "Online", "n1", "moved as an administrator asked"));
  EXPECT_EQ(count.causes().at("planned").count, 1u);
}

TEST_F(Failovers, ANodeThatDiesWhileItRestartsAResourceIsTheCause) {
  count.heard(at(60'000));
  see(60'100, "Pending", "n1");
  n1_is("Down");
  see(61'500, "Online", "n2", n1_left);
  EXPECT_EQ(count.causes().at("node").count, 1u);
  EXPECT_DOUBLE_EQ(count.causes().at("node").seconds, 1.5) << "the silence lies within that";
}

TEST_F(Failovers, ANodeThatGivesItsGroupsAwayAndStopsWasNotLost) {
  count.heard(at(60'000));
  n1_is("Down");
  see(60'200, "Online", "n2", "node 'n1' is being emptied; n2: least loaded");
  EXPECT_EQ(count.causes().at("planned").count, 1u);
  EXPECT_DOUBLE_EQ(count.causes().at("planned").seconds, 0.2);
}

TEST_F(Failovers, AResourceThatIsRestartedInVainIsTheCause) {
  count.heard(at(60'000));
  see(60'100, "Pending", "n1");
  see(62'000, "Online", "n2", "resource 'app' failed on 'n1'; n2: least loaded");
  EXPECT_EQ(count.causes().at("resource").count, 1u);
}

}  // namespace
}  // namespace holdfast::metrics
