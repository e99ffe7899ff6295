#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "frontends/alerts/state/observer.h"
#include "frontends/alerts/state/reports.h"
#include "model/codes/codes.h"
#include "model/health/problem_kinds.h"

namespace holdfast::alerts {
namespace {

using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

class StoryTest : public ::testing::Test {
 protected:
  StoryTest() {
    status.set_cluster_name("prod");
    for (const char* name : {"n1", "n2"}) {
      auto* node = status.add_nodes();
      node->set_name(name);
      node->set_incarnation(7);
      node->set_state_text("Up");
    }
    for (const char* name : {"db", "web"}) {
      auto* group = status.add_groups();
      group->set_name(name);
      group->set_owner("n1");
      group->set_state_text("Online");
    }
    look(0);
  }
  // Updates the state as the sender does, and returns the messages that `ops` accepts.
  std::vector<Alert> look(int64_t s) {
    update(s);
    std::vector<Alert> alerts;
    for (const Message& message : state.pending(recipients[0])) {
      alerts.push_back(message.alert);
      state.mark_accepted("ops", message);
    }
    return alerts;
  }
  void update(int64_t s) {
    auto [problems, events] = story->observe(status, Instant{} + Duration::seconds(1000 + s));
    const auto wall_ms = static_cast<uint64_t>(1000 + s) * 1000;
    add_reports(status, reports, &problems);
    for (const Alert& event : events) state.add_event(event, recipients, wall_ms);
    state.import_released(released_ids, problems, recipients, wall_ms);
    state.raise(problems, wall_ms);
    for (auto& [serial, record] : state.records)
      if (record.alert.active() && !problems.contains(record.alert.key()))
        AlertState::resolve(record, resolution_of(record.alert, status), recipients, wall_ms);
    dropped += state.prune(recipients, wall_ms);
  }
  void restart_sender() { story.emplace(Duration::seconds(120)); }
  void set_state(int group, const char* text) { status.mutable_groups(group)->set_state_text(text); }
  void clear_warnings() {
    status.clear_warnings();
    status.clear_warning_details();
  }
  void lose_n1() {
    status.mutable_nodes(0)->set_state(1);
    status.add_warnings("node 'n1' is down");
  }
  void take_over(int group, const char* state) {
    status.mutable_groups(group)->set_owner("n2");
    status.mutable_groups(group)->set_state_text(state);
  }

  api::Status status;
  std::optional<Observer> story{std::in_place, Duration::seconds(120)};
  AlertState state;
  std::vector<Recipient> recipients{{"ops", "program", "/bin/true", ""}};
  std::map<std::string, Problems> reports;
  std::vector<std::string> released_ids;
  size_t dropped = 0;
};

TEST_F(StoryTest, AFailoverIsOneAlertWhenItHasEnded) {
  lose_n1();
  status.mutable_nodes(0)->set_heartbeat_age_ms(700);
  take_over(0, "Online");
  take_over(1, "Pending");
  EXPECT_THAT(look(1), IsEmpty());
  EXPECT_TRUE(story->measures_failover());
  take_over(1, "Online");
  const auto alerts = look(3);
  ASSERT_EQ(alerts.size(), 1u);
  EXPECT_EQ(alerts[0].subject, "node n1 of prod is down; its 2 groups run elsewhere after 2.7 s");
  EXPECT_EQ(alerts[0].level, Level::warning);
  EXPECT_THAT(alerts[0].text, HasSubstr("web runs on n2\n"));
  EXPECT_THAT(look(4), IsEmpty());
  status.mutable_nodes(0)->set_state(0);
  clear_warnings();
  const auto back = look(90);
  ASSERT_EQ(back.size(), 1u);
  EXPECT_TRUE(back[0].over);
}

TEST_F(StoryTest, AGroupRunsWithoutAResourceThatIsOfflineOnPurpose) {
  lose_n1();
  take_over(0, "Online");
  take_over(1, "PartialOnline");
  auto* resource = status.add_resources();
  resource->set_group(status.groups(1).name());
  resource->set_state_text("Offline");
  EXPECT_THAT(look(1), IsEmpty());
  resource->set_offline_on_purpose(true);
  EXPECT_THAT(look(2).at(0).subject, HasSubstr("its 2 groups run elsewhere"));
}

TEST_F(StoryTest, ACrashLoopIsOneErrorUntilTheServiceWorks) {
  status.set_phase("member");
  *status.add_findings() = core::make_warning(core::finding::service_failing, {.group = "db"}, "it crashes");
  const auto alerts = look(1);
  ASSERT_THAT(alerts, SizeIs(1));
  EXPECT_EQ(alerts[0].level, Level::error);
  EXPECT_THAT(alerts[0].text, HasSubstr("it crashes"));
  int64_t second = 1;
  for (const char* text : {"Pending", "Failed", "Pending", "Online"}) {
    set_state(0, text);
    EXPECT_THAT(look(++second), IsEmpty()) << text;
  }
  status.clear_findings();
  EXPECT_TRUE(look(20).at(0).over);
}

TEST_F(StoryTest, ASilentDiskIsAnErrorAtOnce) {
  status.set_phase("member");
  auto* disk = status.add_resources();
  disk->set_group("db");
  disk->add_published("Unreachable=1");
  EXPECT_EQ(look(1).at(0).level, Level::error);
}

TEST_F(StoryTest, TheEffectsOfALostCableHaveNoAlertsOfTheirOwn) {
  status.set_phase("member");
  for (const char* code :
       {core::warning::login_failed, core::warning::quorum_unreachable, core::warning::quorum_paths_failed}) {
    *status.add_warning_details() = core::make_warning(code, {.node = "n2"}, code);
    status.add_warnings(code);
  }
  look(1);
  const auto alerts = look(122);
  ASSERT_THAT(alerts, SizeIs(1));
  EXPECT_EQ(alerts[0].object, "quorum-unreachable/n2");
}

TEST_F(StoryTest, ANetworkThatStaysDownIsAnAlert) {
  status.set_phase("member");
  status.add_networks()->set_state("down");
  EXPECT_THAT(look(1), IsEmpty());
  EXPECT_EQ(look(122).at(0).object, "network-down");
}

TEST_F(StoryTest, ReportsDownGroupsAfterAMinute) {
  lose_n1();
  take_over(0, "Online");
  EXPECT_THAT(look(1), IsEmpty());
  EXPECT_THAT(look(59), IsEmpty());
  const auto alerts = look(61);
  ASSERT_EQ(alerts.size(), 1u);
  EXPECT_EQ(alerts[0].level, Level::error);
  EXPECT_THAT(alerts[0].subject, HasSubstr("1 of its 2 groups"));
}

TEST_F(StoryTest, ANodeThatDoesNotComeBackWithinItsMaintenanceIsLost) {
  status.mutable_nodes(0)->set_maintenance_until_ms(1);
  status.add_warnings("node 'n1' is in maintenance until thu 10:00");
  EXPECT_THAT(look(1), IsEmpty());
  EXPECT_THAT(look(200), IsEmpty());
  status.mutable_nodes(0)->set_state(1);
  status.set_warnings(0, "node 'n1' is away in maintenance until thu 10:00");
  EXPECT_THAT(look(201), IsEmpty());
  status.mutable_nodes(0)->set_maintenance_until_ms(0);
  status.clear_warnings();
  lose_n1();
  take_over(0, "Online");
  take_over(1, "Online");
  const auto alerts = look(202);
  ASSERT_EQ(alerts.size(), 1u);
  EXPECT_THAT(alerts[0].subject, HasSubstr("its 2 groups run elsewhere"));
}

TEST_F(StoryTest, ANodeThatWasStoppedAndAPlannedMoveAreNoNews) {
  status.mutable_nodes(0)->set_state(1);
  status.add_warnings("node 'n1' is down: it was stopped; 'systemctl start holdfastd' there brings it back");
  take_over(0, "Online");
  take_over(1, "Online");
  EXPECT_THAT(look(1), IsEmpty());
  EXPECT_THAT(look(200), IsEmpty());
  status.mutable_nodes(0)->set_state(0);
  EXPECT_THAT(look(201), IsEmpty());
}

TEST_F(StoryTest, ReportsALastingWarning) {
  status.add_warnings("the quorum LUN does not answer");
  EXPECT_THAT(look(1), IsEmpty());
  status.clear_warnings();
  look(100);
  status.add_warnings("the quorum LUN does not answer");
  EXPECT_THAT(look(130), IsEmpty());
  const auto begun = look(251);
  ASSERT_EQ(begun.size(), 1u);
  EXPECT_THAT(look(400), IsEmpty());
  status.clear_warnings();
  const auto ended = look(401);
  ASSERT_EQ(ended.size(), 1u);
  EXPECT_TRUE(ended[0].over && begun[0].lasts);
  EXPECT_EQ(ended[0].message_id(), begun[0].id + "/over");
  EXPECT_EQ(ended[0].id, begun[0].id);
  EXPECT_EQ(ended[0].object, begun[0].object);
  EXPECT_THAT(look(402), IsEmpty());
}

TEST_F(StoryTest, EachFailureOnTheSameNodeIsANewAlert) {
  std::set<std::string> ids;
  for (int64_t s : {10, 20, 30}) {
    set_state(0, "Failed");
    const auto begun = look(s);
    ASSERT_THAT(begun, SizeIs(1));
    EXPECT_TRUE(ids.insert(begun[0].id).second);
    set_state(0, "Pending");
    EXPECT_THAT(look(s + 1), IsEmpty());
    set_state(0, "Online");
    const auto ended = look(s + 2);
    ASSERT_THAT(ended, SizeIs(1));
    EXPECT_EQ(std::tie(ended[0].id, ended[0].level), std::tie(begun[0].id, begun[0].level));
    EXPECT_THAT(ended[0].message_id(), EndsWith("/online"));
  }
}

TEST_F(StoryTest, AMoveAfterAnyKindOfFailureIsOneEvent) {
  int64_t s = 0;
  for (const std::string cause : {"resource", "future-cause", "planned"}) {
    auto* group = status.mutable_groups(0);
    group->set_owner(group->owner() == "n1" ? "n2" : "n1");
    group->set_owner_cause(cause);
    EXPECT_THAT(look(++s), SizeIs(cause == "planned" ? 0 : 1)) << cause;
    EXPECT_THAT(look(++s), IsEmpty());
  }
}

TEST_F(StoryTest, OnlyALastingFailureInMaintenanceIsAnAlert) {
  status.mutable_groups(0)->set_maintenance(true);
  set_state(0, "Failed");
  EXPECT_THAT(look(1), IsEmpty());
  EXPECT_THAT(look(122), SizeIs(1));
}

TEST_F(StoryTest, DeletingAFailedGroupResolvesItsAlert) {
  set_state(1, "Failed");
  core::warn(&status, core::warning::group_failed, {.group = "web"}, "failed");
  core::warn(&status, core::warning::resource_failed, {"n1", "web", "app"}, "failed");
  EXPECT_THAT(look(1), SizeIs(1));
  EXPECT_THAT(look(500), IsEmpty());
  status.mutable_groups()->RemoveLast();
  clear_warnings();
  const auto ended = look(501);
  ASSERT_THAT(ended, SizeIs(1));
  EXPECT_EQ(ended[0].subject, "prod: this is over: group web of prod failed");
}

TEST_F(StoryTest, AGroupThatStaysOfflineIsAnError) {
  set_state(0, "Offline");
  core::warn(&status, core::warning::group_offline, {.group = "db"}, "offline");
  EXPECT_THAT(look(1), IsEmpty());
  const auto alerts = look(121);
  ASSERT_THAT(alerts, SizeIs(1));
  EXPECT_EQ(alerts[0].level, Level::error);
}

TEST_F(StoryTest, AnyCodeIsAnAlertWhoseIdentityIgnoresTheText) {
  core::warn(&status, "future-code", {"n2", "db", "disk"}, "3 errors");
  core::warn(&status, "future-code", {}, "another subject");
  look(1);
  status.mutable_warning_details(0)->set_text("4 errors");
  const auto alerts = look(121);
  ASSERT_THAT(alerts, SizeIs(2));
  EXPECT_EQ(alerts[1].object, "future-code/n2/db/disk");
  status.mutable_warning_details(0)->set_text("5 errors");
  EXPECT_THAT(look(500), IsEmpty());
  EXPECT_EQ(state.snapshot(recipients[0])[1].alert.subject, "prod: 5 errors");
}

TEST_F(StoryTest, AnotherWarningWithTheSameIdentityIsSentToo) {
  core::warn(&status, core::warning::unsafe_setting, {}, "first");
  look(1);
  const auto first = look(121);
  core::warn(&status, core::warning::unsafe_setting, {}, "second");
  EXPECT_THAT(look(122), IsEmpty());
  const auto second = look(242);
  ASSERT_THAT(second, SizeIs(1));
  EXPECT_EQ(second[0].id, first.at(0).id);
  EXPECT_THAT(second[0].text, HasSubstr("second"));
  restart_sender();
  EXPECT_THAT(look(243), IsEmpty());
  EXPECT_THAT(look(500), IsEmpty());
}

TEST_F(StoryTest, ANewSenderSeesTheChangesThatItMissed) {
  set_state(0, "Failed");
  EXPECT_THAT(look(1), SizeIs(1));
  restart_sender();
  set_state(0, "Online");
  set_state(1, "Failed");
  lose_n1();
  const auto alerts = look(2);
  ASSERT_THAT(alerts, SizeIs(2));
  EXPECT_TRUE(alerts[0].over && alerts[1].active());
  EXPECT_EQ(look(32).at(0).subject, "node n1 of prod is down");
}

TEST_F(StoryTest, AProblemThatEndedBeforeItsDeliveryIsSentInOrder) {
  set_state(0, "Failed");
  update(1);
  set_state(0, "Online");
  update(2);
  const auto alerts = look(100'000);
  ASSERT_THAT(alerts, SizeIs(2));
  EXPECT_TRUE(alerts[0].active() && alerts[1].over);
  update(100'001);
  EXPECT_THAT(state.records, IsEmpty());
}

TEST_F(StoryTest, ANewRecipientGetsOnlyTheActiveAlertsOfItsLevel) {
  set_state(0, "Failed");
  set_state(1, "Failed");
  core::warn(&status, core::warning::new_resource_failed, {}, "new");
  look(1);
  set_state(1, "Online");
  look(2);
  const auto messages = state.pending({"late", "mail", "a@b", "", Level::error});
  ASSERT_THAT(messages, SizeIs(1));
  EXPECT_EQ(messages[0].alert.object, "db");
}

TEST_F(StoryTest, TheBacklogIsLimited) {
  set_state(0, "Failed");
  update(1);
  for (size_t i = 0; i < AlertState::finished_max + 3; ++i)
    state.add_event({std::to_string(i), Level::error}, recipients, 1);
  update(2);
  EXPECT_EQ(dropped, 3u);
  const auto alerts = look(3);
  EXPECT_EQ(alerts.at(0).object, "db");
  EXPECT_EQ(alerts.at(1).id, "3");
}

TEST_F(StoryTest, AWarningOfAnotherNodeCountsWhileThatNodeIsAMember) {
  api::Status other = status;
  other.set_node_name("n2");
  for (size_t i = 0; i < 2 * report_warnings_max; ++i)
    core::warn(&other, "common", {.resource = std::to_string(i)}, "x");
  core::warn(&other, "local", {.node = "n2"}, "only n2 knows");
  Observer observer(Duration{});
  reports["n2"] = report_of(other, observer.observe(other, Instant{1}).problems, state);
  EXPECT_THAT(reports["n2"], SizeIs(report_warnings_max));
  std::erase_if(reports["n2"], [](const auto& entry) { return entry.first != "warning/local/n2"; });
  EXPECT_EQ(look(1).at(0).subject, "prod: only n2 knows");
  EXPECT_THAT(report_of(other, problems_of(other), state), SizeIs(1))
      << "after a restart, nothing is due yet";
  status.mutable_nodes(1)->set_state_text("Down");
  EXPECT_TRUE(look(2).at(0).over);
}

TEST_F(StoryTest, ContinuesTheAlertsOfAReleasedSender) {
  recipients.push_back({"manager", "alertmanager", "http://host", ""});
  released_ids = {"group/web/1/failed", "group/web/1/online", "group/db/1/failed",
                  "group/db/2/moved",   "warning/77",         "warning/88/over"};
  set_state(0, "Failed");
  set_state(1, "Failed");
  const auto alerts = look(1);
  ASSERT_THAT(alerts, SizeIs(1)) << "the released sender has reported db, but not the second failure of web";
  EXPECT_EQ(alerts[0].object, "web");
  const size_t records = state.records.size();
  update(2);
  EXPECT_THAT(state.records, SizeIs(records));
  std::set<std::pair<std::string, bool>> posted;
  for (const Message& message : state.pending(recipients[1]))
    posted.emplace(message.alert.object, message.alert.over);
  EXPECT_EQ(posted, (decltype(posted){{"77", true}, {"db", true}, {"db", false}, {"web", false}}));
}

}  // namespace
}  // namespace holdfast::alerts
