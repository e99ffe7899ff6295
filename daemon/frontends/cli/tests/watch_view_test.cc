#include "frontends/cli/status/watch_view.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/text/utf8.h"
#include "frontends/cli/status/status_text.h"

namespace holdfast::cli {
namespace {

using ::testing::HasSubstr;
using Look = WatchLine::Look;

api::Status cluster(int groups) {
  api::Status s;
  s.set_cluster_name("prod");
  s.set_node_name("n1");
  s.set_phase("member");
  for (const char* name : {"n1", "n2"}) {
    auto* node = s.add_nodes();
    node->set_name(name);
    node->set_state_text("Up");
  }
  for (int i = 0; i < groups; ++i) {
    auto* group = s.add_groups();
    group->set_name("g" + std::to_string(i));
    group->set_state_text("Online");
    group->set_owner("n1");
    group->add_resources("r" + std::to_string(i));
    auto* resource = s.add_resources();
    resource->set_name("r" + std::to_string(i));
    resource->set_type("filesystem");
    resource->set_state_text("Online");
  }
  return s;
}

Instant at(int64_t ms) {
  return Instant{} + Duration::seconds(100) + Duration::milliseconds(ms);
}

std::string text(const WatchView& view, size_t width, size_t height, Instant now) {
  std::string out;
  for (const auto& line : view.lines(width, height, now)) out += line.text + "\n";
  return out;
}

TEST(WatchView, CountsTheSecondsOfTheStepThatIsUnderWay) {
  WatchView view;
  auto s = cluster(2);
  view.take(s, at(0), 0);
  s.mutable_groups(0)->set_state_text("Pending");
  s.mutable_groups(0)->set_owner("n2");
  s.mutable_resources(0)->set_state_text("OnlinePending");
  view.take(s, at(1000), 0);
  view.take(s, at(2000), 0);
  EXPECT_TRUE(view.busy());
  EXPECT_THAT(text(view, 100, 24, at(3400)), HasSubstr("2.5 s starting r0 (filesystem)"));
  s.mutable_groups(0)->set_state_text("Online");
  view.take(s, at(3500), 0);
  EXPECT_FALSE(view.busy());
  EXPECT_THAT(text(view, 100, 24, at(3500)), HasSubstr("group g0 is Online on n2"));
}

TEST(WatchView, FitsIntoAnyScreenAndKeepsTheChosenGroupInSight) {
  WatchView view;
  auto s = cluster(200);
  s.mutable_groups(150)->set_name("a very long name of a group \x1b[2J that is far too long");
  for (int i = 0; i < 9; ++i) s.add_warnings("something is wrong " + std::string(200 + i, 'x'));
  view.take(s, at(0), 0);
  for (int i = 0; i < 500; ++i) {
    view.choose(i < 150 ? 1 : 0);
    for (const auto& [width, height] : {std::pair<size_t, size_t>{80, 24}, {60, 10}, {300, 100}, {20, 3}}) {
      const auto lines = view.lines(width, height, at(0));
      ASSERT_LT(lines.size(), height);
      for (const auto& line : lines) {
        ASSERT_LE(line.text.size() - std::ranges::count_if(line.text, is_utf8_continuation), width);
        ASSERT_EQ(line.text.find('\x1b'), std::string::npos);
      }
    }
    if (i >= 150) break;
    const auto lines = view.lines(80, 24, at(0));
    ASSERT_TRUE(std::any_of(lines.begin(), lines.end(), [](const auto& line) {
      return line.look == Look::chosen;
    })) << i;
  }
  EXPECT_THAT(view.chosen(), HasSubstr("a very long name"));
  view.take(cluster(1), at(1), 0);
  EXPECT_EQ(view.chosen(), "g0");
  view.take(api::Status(), at(2), 0);
  EXPECT_EQ(view.chosen(), "");
  view.lose("no node responds");
  EXPECT_THAT(text(view, 80, 24, at(2)), HasSubstr("no node responds"));
}

TEST(ProblemLine, ACriticalProblemNamesOnlyTheServicesThatAreDown) {
  core::Health health{
      .services = {{"db", core::ServiceState::down}, {"web", core::ServiceState::not_protected}}};
  core::HealthProblem problem{core::Severity::critical, "", "no disk", "", {"db", "web"}};
  EXPECT_EQ(problem_line(health, problem), "CRITICAL for db: No disk");
  health.services[0].state = core::ServiceState::not_protected;
  EXPECT_EQ(problem_line(health, problem), "CRITICAL for db and web: No disk");
}

}  // namespace
}  // namespace holdfast::cli
