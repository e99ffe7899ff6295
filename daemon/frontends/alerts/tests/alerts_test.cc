#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <signal.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

#include "base/io/read_file.h"
#include "frontends/alerts/aggregator.h"
#include "frontends/alerts/deliver.h"
#include "frontends/alerts/mail.h"

namespace holdfast::alerts {
namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;

class StoryTest : public ::testing::Test {
 protected:
  StoryTest() {
    status.set_cluster_name("prod");
    for (const char* name : {"n1", "n2"}) {
      auto* node = status.add_nodes();
      node->set_name(name);
      node->set_incarnation(7);
    }
    for (const char* name : {"db", "web"}) {
      auto* group = status.add_groups();
      group->set_name(name);
      group->set_owner("n1");
      group->set_state_text("Online");
    }
    look(0);
  }
  std::vector<Alert> look(int64_t s) { return story.look(status, Instant{} + Duration::seconds(1000 + s)); }
  void lose_n1() {
    status.mutable_nodes(0)->set_state(1);
    status.add_warnings("node 'n1' is down");
  }
  void take_over(int group, const char* state) {
    status.mutable_groups(group)->set_owner("n2");
    status.mutable_groups(group)->set_state_text(state);
  }

  api::Status status;
  Aggregator story;
};

TEST_F(StoryTest, AFailoverIsOneAlertWhenItHasEnded) {
  lose_n1();
  status.mutable_nodes(0)->set_heartbeat_age_ms(700);
  take_over(0, "Online");
  take_over(1, "Pending");
  EXPECT_THAT(look(1), IsEmpty());
  EXPECT_TRUE(story.unfinished());
  take_over(1, "Online");
  const auto alerts = look(3);
  ASSERT_EQ(alerts.size(), 1u);
  EXPECT_EQ(alerts[0].subject, "node n1 of prod is down; its 2 groups run elsewhere after 2.7 s");
  EXPECT_EQ(alerts[0].level, Level::warning);
  EXPECT_THAT(alerts[0].text, HasSubstr("web runs on n2\n"));
  EXPECT_THAT(look(4), IsEmpty());
  status.mutable_nodes(0)->set_state(0);
  const auto back = look(90);
  ASSERT_EQ(back.size(), 1u);
  EXPECT_TRUE(back[0].over);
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
  EXPECT_EQ(ended[0].id, begun[0].id + "/over");
  EXPECT_EQ(ended[0].object, begun[0].object);
  EXPECT_THAT(look(402), IsEmpty());
}

TEST(Deliver, AnAgentOfPacemakerFindsItsVariables) {
  const std::string program = testing::TempDir() + "agent-" + std::to_string(getpid()),
                    answer = program + ".out";
  std::ofstream(program)
      << "#!/bin/sh\necho \"$CRM_alert_kind $CRM_alert_node $CRM_alert_desc $CRM_alert_recipient\" >"
      << answer << "\necho \"$HOLDFAST_ALERT_SUBJECT\" >>" << answer << "\n";
  std::filesystem::permissions(program, std::filesystem::perms::owner_all);
  const Recipient r{"own", "program", program, "me", Level::info};
  const Alert alert{"id", Level::warning, "node", "n1", "n1 is \"down\" $(x)", "", false};
  ASSERT_TRUE(deliver(r, alert, {"prod", "n2"}));
  EXPECT_EQ(*read_file(answer), "node n1 lost me\nn1 is \"down\" $(x)\n");
  std::ofstream(program) << "#!/bin/sh\necho no line; exit 3\n";
  const auto refused = deliver(r, alert, {"prod", "n2"});
  ASSERT_FALSE(refused);
  EXPECT_THAT(refused.error().text(), HasSubstr("no line"));
  // Its pipes end as they do in a shell, though holdfast-alert ignores this signal.
  signal(SIGPIPE, SIG_IGN);
  std::ofstream(program) << "#!/bin/sh\nkill -PIPE $$\n";
  EXPECT_FALSE(deliver(r, alert, {"prod", "n2"}));
  signal(SIGPIPE, SIG_DFL);
  std::filesystem::remove(program);
  std::filesystem::remove(answer);
  EXPECT_EQ(deliver(r, alert, {"prod", "n2"}).error().code, ErrorCode::not_found);
}

TEST(Deliver, WrongRecipientsAreRefused) {
  EXPECT_TRUE(check({"a", "mail", "ops@example.com", "", Level::info}));
  for (const Recipient& wrong :
       {Recipient{"a", "mail", "ops", "", Level::info},
        Recipient{"a", "mail", "ops@example.com\nBcc: x@example.com", "", Level::info},
        Recipient{"a", "slack", "example.com/x", "", Level::info},
        Recipient{"a", "program", "tell", "", Level::info}, Recipient{"a", "pigeon", "x", "", Level::info}})
    EXPECT_FALSE(check(wrong)) << wrong.way << " " << wrong.to;
}

// tests/cluster/test_alert_ways.py reads one as a mail program does.
TEST(Mail, ALongSubjectIsFolded) {
  Alert alert;
  for (int i = 0; i < 40; ++i) alert.subject += "grün ";
  const std::string mail = letter("ops@example.com", alert, {"prod", "n1"});
  std::istringstream lines(mail.substr(0, mail.find("\n\n")));
  std::string decoded;
  for (std::string line; std::getline(lines, line);) {
    EXPECT_LE(line.size(), 78u) << line;
    const size_t word = line.find("=?UTF-8?Q?");
    if (word == std::string::npos) continue;
    for (size_t at = word + 10; line.substr(at, 2) != "?="; ++at) {
      if (line[at] == '=')
        decoded += static_cast<char>(std::stoi(line.substr(at + 1, 2), nullptr, 16)), at += 2;
      else
        decoded += line[at];
    }
  }
  EXPECT_EQ(decoded, "[prod] " + alert.subject);
}

}  // namespace
}  // namespace holdfast::alerts
