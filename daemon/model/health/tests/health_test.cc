#include "model/health/health.h"

#include <gtest/gtest.h>

#include "model/codes/codes.h"
#include "model/state/connectivity.h"

namespace holdfast::core {
namespace {

// The groups db and web run on n1, and n2 can take them.
class HealthTest : public testing::Test {
 protected:
  HealthTest() {
    status_.set_phase("member");
    for (const char* name : {"n1", "n2"}) {
      auto* node = status_.add_nodes();
      node->set_name(name);
      node->set_state_text("Up");
    }
    for (const std::string name : {"db", "web"}) {
      auto* group = status_.add_groups();
      group->set_name(name);
      group->set_state_text("Online");
      group->set_owner("n1");
      group->set_standby("n2");
      group->add_resources(name + "-service");
      auto* resource = status_.add_resources();
      resource->set_name(name + "-service");
      resource->set_group(name);
      resource->set_state_text("Online");
    }
  }
  void set_db(const char* state) {
    status_.mutable_groups(0)->set_state_text(state);
    status_.mutable_resources(0)->set_state_text(state);
  }
  api::ResourceStatus* add_resource(const char* name, const char* type, const char* group = "db") {
    auto* resource = status_.add_resources();
    resource->set_name(name);
    resource->set_type(type);
    resource->set_group(group);
    resource->set_state_text("Online");
    return resource;
  }
  ServiceState db() const {
    const Health health = assess_health(status_);
    return std::ranges::find(health.services, "db", &ServiceHealth::name)->state;
  }

  api::Status status_;
};

TEST_F(HealthTest, ANoteDoesNotChangeTheSummary) {
  *status_.add_findings() = make_warning(finding::alert_untested, {}, "never tested");
  const Health health = assess_health(status_);
  EXPECT_EQ(health.summary, "db and web are protected.");
  EXPECT_EQ(health.severity, Severity::ok);
  EXPECT_EQ(health.problems.size(), 1U);
}

TEST_F(HealthTest, APendingCheckRemovesTheProtectionButNeedsNoAttention) {
  status_.mutable_groups(0)->clear_standby();
  status_.mutable_groups(0)->set_standby_problem("n2 is being checked");
  *status_.add_findings() = make_warning(finding::being_checked, {.group = "db"}, "n2 is being checked");
  for (const bool is_parallel : {false, true}) {
    status_.mutable_groups(0)->set_parallel(is_parallel);
    auto* instance = status_.add_groups();
    instance->set_name(is_parallel ? "db@n2" : "db@n1");
    instance->set_instance_of("db");
    instance->set_owner(is_parallel ? "n2" : "n1");
    instance->set_state_text("Online");
    const Health health = assess_health(status_);
    EXPECT_EQ(health.summary, "db is not protected; web is protected.");
    EXPECT_EQ(health.severity, Severity::ok);
    EXPECT_EQ(health.services[0].cause, "n2 is being checked");
    ASSERT_EQ(health.problems.size(), 1U);
    EXPECT_EQ(health.problems[0].severity, Severity::note);
  }
}

TEST_F(HealthTest, ADeadStandbyIsOneProblem) {
  for (auto& group : *status_.mutable_groups()) {
    group.clear_standby();
    group.set_standby_problem("no standby");
  }
  warn(&status_, warning::node_down, {.node = "n2"}, "n2 is down", "Start it");
  warn(&status_, warning::single_node, {}, "only one node");
  const Health health = assess_health(status_);
  ASSERT_EQ(health.problems.size(), 1U);
  EXPECT_EQ(health.problems[0].services.size(), 2U);
  EXPECT_EQ(health.services[0].state, ServiceState::not_protected);
  EXPECT_EQ(health.services[0].cause, "n2 is down");
  EXPECT_EQ(health.services[0].next, "Start it");
}

TEST_F(HealthTest, ADeadNodeWithAWitnessIsOneProblem) {
  status_.add_nodes()->set_state_text("Up");
  for (const char* device : {"node:n1", "node:n2", "node:n3"})
    status_.mutable_quorum()->add_witnesses()->set_device(device);
  status_.mutable_groups(0)->clear_standby();
  status_.mutable_groups(0)->set_standby_problem("no majority");
  warn(&status_, warning::node_down, {.node = "n2"}, "n2 is down");
  *status_.add_findings() = make_warning(finding::no_standby, {.group = "db"}, "no majority");
  const Health health = assess_health(status_);
  ASSERT_EQ(health.problems.size(), 1U);
  EXPECT_EQ(health.services[0].cause, "n2 is down");
}

TEST_F(HealthTest, TheMaintenanceOfTheClusterIsOneProblem) {
  warn(&status_, warning::cluster_maintenance, {}, "in maintenance");
  for (const char* name : {"db", "web"})
    *status_.add_findings() = make_warning(finding::no_standby, {.group = name}, name);
  EXPECT_EQ(assess_health(status_).problems.size(), 1U);
}

TEST_F(HealthTest, ADeadArrayIsOneProblem) {
  add_resource("a", "physical-disk")->add_published("Unreachable=1");
  add_resource("b", "physical-disk", "web")->add_published("Unreachable=1");
  warn(&status_, warning::login_failed, {.node = "n2"}, "no login");
  auto* unready = status_.mutable_nodes(1)->add_readiness_problems();
  unready->set_resource("a");
  unready->set_why("no such disk");
  ASSERT_EQ(assess_health(status_).problems.size(), 1U);
  EXPECT_TRUE(assess_health(status_).problems[0].next.starts_with("The logins to the array fail"));
  warn(&status_, warning::quorum_degraded, {}, "no quorum");
  const Health health = assess_health(status_);
  ASSERT_EQ(health.problems.size(), 1U);
  EXPECT_EQ(health.problems[0].text, "no quorum. The disks 'a' and 'b' do not answer either");
  EXPECT_EQ(health.problems[0].services.size(), 2U);
  EXPECT_EQ(health.services[1].cause, "resource 'b': the disk does not answer");
}

TEST_F(HealthTest, TheStorageCableOfTheOwnerIsOneProblem) {
  add_resource("a", "physical-disk")->add_published("Unreachable=1");
  warn(&status_, warning::quorum_unreachable, {.node = "n1"}, "n1 has no quorum LUN");
  EXPECT_EQ(assess_health(status_).problems.size(), 1U);
  warn(&status_, warning::quorum_unreachable, {.node = "n2"}, "n2 has no quorum LUN");
  EXPECT_EQ(assess_health(status_).problems.size(), 2U);
}

TEST_F(HealthTest, APulledCableIsOneProblem) {
  add_resource("ip", "ip-address");
  status_.add_networks()->set_state("down");
  warn(&status_, warning::connectivity_lost, {.node = "n1"}, "no heartbeats");
  status_.mutable_nodes(1)->add_connectivity_problems()->set_severity(severity::no_link);
  auto* unready = status_.mutable_nodes(1)->add_readiness_problems();
  unready->set_resource("ip");
  unready->set_why("no carrier");
  const Health health = assess_health(status_);
  ASSERT_EQ(health.problems.size(), 1U);
  EXPECT_TRUE(health.problems[0].text.ends_with("no carrier"));
  status_.mutable_nodes(0)->add_connectivity_problems()->set_severity(severity::health_program);
  EXPECT_EQ(assess_health(status_).problems.size(), 2U);
}

TEST_F(HealthTest, AFailureComesFirstAndOnce) {
  set_db("Failed");
  warn(&status_, warning::backup_old, {}, "old backup");
  warn(&status_, warning::group_failed, {.group = "db"}, "db failed");
  warn(&status_, warning::resource_failed, {.resource = "db-service"}, "no such file");
  const Health health = assess_health(status_);
  ASSERT_EQ(health.problems.size(), 2U);
  EXPECT_EQ(health.problems[0].text, "no such file");
  EXPECT_EQ(health.severity, Severity::critical);
}

TEST_F(HealthTest, AFailingServiceIsDownInEveryState) {
  *status_.add_findings() = make_warning(finding::service_failing, {.group = "db"}, "it crashes");
  for (const char* state : {"Online", "Pending", "Failed", "Offline", "PartialOnline"}) {
    set_db(state);
    EXPECT_EQ(db(), ServiceState::down) << state;
    EXPECT_EQ(assess_health(status_).problems.size(), 1U) << state;
  }
}

TEST_F(HealthTest, ASilentDiskKeepsAServiceDownUnlessItsMirrorHasAnotherHalf) {
  set_db("Pending");
  add_resource("a", "physical-disk")->add_published("Unreachable=1");
  EXPECT_EQ(db(), ServiceState::down);
  add_resource("mirror", "md-mirror")->add_dependencies("a|b");
  auto* other = add_resource("b", "physical-disk");
  EXPECT_EQ(db(), ServiceState::changing);
  other->add_published("Unreachable=1");
  EXPECT_EQ(db(), ServiceState::down);
}

TEST_F(HealthTest, TheWaitForTheLeasesIsACauseOnlyWhileAServiceWaits) {
  *status_.add_findings() = make_warning(finding::lease_wait, {.node = "n1"}, "waiting for the leases");
  EXPECT_TRUE(assess_health(status_).problems.empty());
  status_.mutable_groups(0)->set_state_text("PartialOnline");
  warn(&status_, warning::group_partly_online, {.group = "db"}, "only partly online");
  auto* address = add_resource("ip", "ip-address");
  address->set_state_text("Offline");
  EXPECT_EQ(db(), ServiceState::changing);
  EXPECT_EQ(assess_health(status_).problems.at(0).text, "waiting for the leases");
  address->set_message("Cannot start: the node is vetoed");
  EXPECT_EQ(db(), ServiceState::down);
}

TEST_F(HealthTest, MaintenanceDoesNotHideAFailure) {
  set_db("Failed");
  warn(&status_, warning::cluster_maintenance, {}, "maintenance");
  warn(&status_, warning::resource_failed, {.resource = "db-service"}, "no such file");
  EXPECT_EQ(db(), ServiceState::maintenance);
  EXPECT_EQ(assess_health(status_).problems.size(), 2U);
}

TEST_F(HealthTest, OfflineIsDownUnlessItIsWanted) {
  set_db("Offline");
  EXPECT_EQ(db(), ServiceState::down);
  status_.mutable_resources(0)->set_offline_on_purpose(true);
  EXPECT_EQ(db(), ServiceState::offline);
  warn(&status_, warning::stop_failed, {.resource = "db-service"}, "may still run");
  EXPECT_EQ(db(), ServiceState::down);
}

TEST_F(HealthTest, AFailedFencingTestConcernsServicesWithDisks) {
  *status_.add_findings() = make_warning(finding::fencing_test_failed, {}, "failed");
  EXPECT_EQ(db(), ServiceState::is_protected);
  status_.mutable_resources(0)->set_type("physical-disk");
  EXPECT_EQ(db(), ServiceState::not_protected);
}

TEST_F(HealthTest, AnOutsiderOrAnEarlierReleaseClaimsNothing) {
  status_.set_phase("joining");
  EXPECT_EQ(db(), ServiceState::unknown);
  status_.set_phase("member");
  status_.mutable_groups(0)->clear_standby();
  EXPECT_EQ(db(), ServiceState::unknown);
}

TEST_F(HealthTest, ManyWarningsOfOneKindAreFoldedAndNoneIsLost) {
  for (int i = 0; i < 100; ++i) warn(&status_, warning::changes_pending, {}, std::to_string(i));
  const Health health = assess_health(status_);
  ASSERT_EQ(health.problems.size(), 3U);
  EXPECT_EQ(health.problems.back().details.size(), 97U);
}

}  // namespace
}  // namespace holdfast::core
