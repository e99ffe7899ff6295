// Tests the scheduled drill and the estimate of the failover time.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "base/io/read_file.h"
#include "cli_run.h"
#include "model/database/tree.h"
#include "ops/history/takeover_time.h"

namespace holdfast::cli {
namespace {

using client::testing::FakeService;
using testing::CliRun;
using ::testing::HasSubstr;

// Two nodes, of which the standby is unreachable.
struct DrillCluster {
  DrillCluster() {
    EXPECT_EQ(cli.create(), exit_ok) << cli.err.str();
    heard = cli.folder + "/heard";
    const std::string agent = cli.folder + "/agent";
    EXPECT_TRUE(write_new_file(
        agent, "#!/bin/sh\necho \"$HOLDFAST_ALERT_SUBJECT $HOLDFAST_ALERT_TEXT\" >>" + heard + "\n", 0755));
    core::Edit edit;
    for (const char* level : {"warning", "error"})
      edit.set(std::string("alerts/recipients/") + level, "Way", "program")
          .set(std::string("alerts/recipients/") + level, "To", agent)
          .set(std::string("alerts/recipients/") + level, "Level", level);
    tree.apply(edit.done(), Sequence{1});
  }
  std::vector<api::Response> answer(const api::Request& request) {
    api::Response r;
    if (request.has_status()) {
      auto* s = r.mutable_status();
      s->set_cluster_name("prod");
      s->set_node_name("n1");
      s->set_node_id(1);
      s->set_phase("member");
      s->mutable_quorum()->set_owner(owner);
      for (const char* name : {"n1", "n2"}) s->add_nodes()->set_name(name);
      s->add_groups()->set_name("web");
      s->add_groups()->set_name("old");
      s->mutable_groups(1)->set_state_text("Offline");
    }
    if (request.has_read_tree()) *r.mutable_tree() = tree.to_proto(request.read_tree().prefix());
    if (request.has_why()) {
      auto* e = r.mutable_explanation();
      e->set_owner("n1");
      for (const char* name : {"n1", "n2"}) {
        e->add_nodes()->set_node(name);
        e->mutable_nodes(e->nodes_size() - 1)->set_can(!barred);
      }
    }
    return {r};
  }
  std::string told() const { return read_file(heard).value_or(""); }

  uint32_t owner = 1;
  bool barred = false;
  core::Tree tree;
  CliRun cli;
  std::string heard;
  FakeService service{[this](const api::Request& request) { return answer(request); }};
};

TEST(ScheduledDrill, OnlyTheOwnerOfTheQuorumSpeaks) {
  DrillCluster c;
  const std::vector<std::string> line{"group", "drill", "--scheduled", "--socket", c.service.path()};
  c.owner = 2;
  EXPECT_EQ(c.cli(line), exit_ok);
  EXPECT_EQ(c.cli.out.str() + c.cli.err.str() + c.told(), "");
  c.owner = 1;
  EXPECT_EQ(c.cli(line), exit_ok) << c.cli.err.str();
  EXPECT_THAT(c.cli.out.str(), HasSubstr("<4>node n2 could not take group 'web': "));
  EXPECT_THAT(c.cli.out.str(), HasSubstr("<4>no other node could take group 'web' now"));
  EXPECT_EQ(c.cli.out.str().find("'old'"), std::string::npos) << "the group is offline on purpose";
  const std::string told = c.told();
  EXPECT_THAT(told, HasSubstr("prod: the drill found that node n2 could not take group 'web'"));
  EXPECT_EQ(told.find("the drill found"), told.rfind("the drill found"))
      << "one wants to hear of errors only";
}

TEST(ScheduledDrill, ANodeThatIsKeptFromAGroupIsNoNews) {
  DrillCluster c;
  c.barred = true;
  EXPECT_EQ(c.cli({"group", "drill", "--scheduled", "--socket", c.service.path()}), exit_ok);
  EXPECT_EQ(c.cli.out.str().find("node n2"), std::string::npos);
  EXPECT_THAT(c.cli.out.str(), HasSubstr("no other node could take group 'web' now"));
}

TEST(ScheduledDrill, IsQuietWithoutAServiceAndReportsFailedAlerts) {
  DrillCluster c;
  EXPECT_EQ(c.cli({"group", "drill", "--scheduled"}), exit_ok);
  EXPECT_EQ(c.cli.out.str() + c.cli.err.str(), "");
  core::Edit edit;
  c.tree.apply(edit.set("alerts/recipients/warning", "To", "/no/such/program").done(), Sequence{2});
  EXPECT_EQ(c.cli({"group", "drill", "--scheduled", "--socket", c.service.path()}), exit_failed);
  EXPECT_THAT(c.cli.err.str(), HasSubstr("<4>Cannot notify 'warning'"));
}

Failover failover(const std::string& group, const char* first_step, int64_t placed_ms, int64_t ended_ms) {
  Failover f;
  f.group = group;
  f.begun_us = 1'000'000;
  f.ended_us = ended_ms == 0 ? 0 : f.begun_us + ended_ms * 1000;
  f.steps = {{first_step, f.begun_us, f.begun_us, ""},
             {"placement", f.begun_us, f.begun_us + placed_ms * 1000, ""}};
  return f;
}

TEST(TakeoverTime, IsWhatWasMeasured) {
  const Duration out = Duration::milliseconds(1400);
  EXPECT_FALSE(expected_takeover("web", {}, out));
  std::vector<Failover> known{failover("db", "detection", 1000, 9000), failover("web", "detection", 1000, 0)};
  EXPECT_FALSE(expected_takeover("web", known, out)) << "another group's, and one that never ended";
  for (const int64_t ended : {300, 500, 9000}) known.push_back(failover("web", "asked", 100, ended));
  const auto by_moves = expected_takeover("web", known, out);
  ASSERT_TRUE(by_moves);
  EXPECT_EQ(by_moves->expected.ms(), 1400 + 400);
  EXPECT_EQ(by_moves->moves, 3u);
  known.push_back(failover("web", "detection", 1000, 2100));
  const auto measured = expected_takeover("web", known, out);
  ASSERT_TRUE(measured);
  EXPECT_EQ(measured->expected.ms(), 2100);
  EXPECT_EQ(measured->failovers, 1u);
  EXPECT_EQ(measured->moves, 0u);
}

}  // namespace
}  // namespace holdfast::cli
