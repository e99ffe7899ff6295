// The settings and shapes whose behaviour would change without a report.
#include "imported.h"

namespace holdfast::pacemaker::testing {
namespace {

std::string with_operations(const std::string& attributes) {
  std::string operations;
  for (const auto& one : split(attributes, ';')) operations += "<op " + one + "/>";
  return primitive("a", "Dummy", "", "<operations>" + operations + "</operations>");
}

std::string with_meta(const std::string& id, const std::string& pairs) {
  return primitive(id, "Dummy", "", meta(pairs));
}

std::string mount_of(const std::string& id, const std::string& device, const std::string& more = "") {
  return primitive(id, "Filesystem", "device=" + device + " directory=/" + id, more);
}

TEST(Losses, ASettingOutsideTheTableIsLost) {
  EXPECT_THAT(
      Imported(
          cib(dummies("a"), "",
              properties("dc-version=2 batch-limit=3 shutdown-lock=False no-quorum-policy=freeze novel=1")))
          .unaccepted,
      ElementsAre("no-quorum-policy", "novel"));
  for (const auto& xml :
       {cib(with_meta("a", "novel=1")), cib(with_meta("a", "multiple-active=block")),
        cib("<primitive id='a' class='stonith' type='fence_scsi'>" + meta("novel=1") + "</primitive>" +
            dummies("b")),
        cib(wrap("group", "g", meta("novel=1") + dummies("a"))),
        cib(primitive("a", "Dummy", "", ""), "", "<op_defaults>" + meta("novel=1") + "</op_defaults>")})
    EXPECT_THAT(Imported(xml).unaccepted, ElementsAre("a")) << xml;
}

TEST(Losses, ARefusedUnitLeavesAGap) {
  for (const std::string unit : {"srv.mount", "drbd@r0.target", "zfs.target", "dev-drbd0.device"}) {
    const Imported result(
        cib(wrap("group", "g", "<primitive id='a' class='systemd' type='" + unit + "'/>" + dummies("b"))));
    EXPECT_EQ(result.gaps.size(), 1U) << unit;
  }
}

TEST(Losses, SettingsThatOtherElementsOverrideOrReplace) {
  for (const auto& xml :
       {cib(wrap("clone", "a", dummies("b")), "",
            "<rsc_defaults>" + meta("globally-unique=true") + "</rsc_defaults>"),
        cib(wrap("group", "a", meta("critical=false") + with_meta("b", "critical=true"))),
        cib(dummies("b") + primitive("a", "ethmonitor", "interface=eth0", meta("target-role=Stopped"))),
        cib(dummies("b") +
            primitive("a", "sfex", "",
                      "<operations><op id='o' name='monitor' on-fail='ignore'/></operations>")),
        cib("<primitive id='a' class='systemd' type='dump.timer'/><primitive id='b' class='systemd' "
            "type='dump'/>")})
    EXPECT_THAT(Imported(xml).unaccepted, ::testing::Contains("a")) << xml;
}

TEST(Losses, AColocationCanOverrideCritical) {
  const std::string b = with_meta("b", "critical=false");
  const std::string tie = "<rsc_colocation id='c' with-rsc='a' score='INFINITY' ";
  for (const auto& xml : {cib(dummies("a") + b, tie + "rsc='b' influence='true'/>"),
                          cib(dummies("a") + wrap("group", "g", b), tie + "rsc='g'/>")})
    EXPECT_THAT(Imported(xml).unaccepted, ::testing::Contains("b")) << xml;
}

TEST(Losses, Operations) {
  for (const char* lost :
       {"name='stop' on-fail='ignore'", "name='stop' on-fail='standby'", "name='start' on-fail='ignore'",
        "name='start' on-fail='fence'", "name='start' start-delay='9'", "name='monitor' on-fail='block'",
        "name='monitor' on-fail='fence'", "name='monitor' on-fail='novel'", "name='monitor' role='Stopped'",
        "name='monitor' interval-origin='02:00'", "name='status' interval='9'"})
    EXPECT_THAT(Imported(cib(with_operations(lost))).unaccepted, ElementsAre("a")) << lost;
  for (const char* kept : {"name='stop' on-fail='fence'", "name='stop' on-fail='block'",
                           "name='start' on-fail='stop';name='monitor' on-fail='stop'",
                           "name='monitor' role='Promoted' on-fail='demote'"})
    EXPECT_THAT(Imported(cib(with_operations(kept))).unaccepted, IsEmpty()) << kept;
  EXPECT_EQ(Imported(cib(with_operations("name='stop' on-fail='block'"))).group("a", "CausesFence"), "0");
}

TEST(Losses, FailuresExpireAndAFailedStartStillMovesTheGroup) {
  const Imported result(cib(with_meta("short", "failure-timeout=30") +
                            with_meta("long", "failure-timeout=2h") +
                            with_meta("never", "migration-threshold=INFINITY") +
                            wrap("group", "g", meta("critical=false") + dummies("first second"))));
  EXPECT_EQ(result.resource("short", "RetryPeriodOnFailure"), "30000");
  EXPECT_EQ(result.resource("short", "RestartPeriod"), "120000");
  EXPECT_EQ(result.group("long", "FailoverPeriod"), "2");
  EXPECT_EQ(result.resource("never", "RestartThreshold"), "");
  EXPECT_EQ(result.resource("first", "RestartAction"), "");
  EXPECT_EQ(result.resource("second", "RestartAction"), "1");
}

TEST(Losses, ADisabledMemberGetsItsOwnGroupUnlessItSharesStorage) {
  const Imported result(
      cib(wrap("group", "g", dummies("a") + with_meta("b", "target-role=Stopped") + dummies("c"))));
  EXPECT_THAT(result.unaccepted, IsEmpty());
  EXPECT_EQ(result.resource("c", "Group"), "b");
  EXPECT_EQ(result.group("b", "SameNodeAs") + result.group("b", "Requires"), "gg");
  EXPECT_THAT(
      Imported(cib(mount_of("a", "/dev/vg/a") + mount_of("b", "/dev/vg/b", meta("target-role=Stopped"))))
          .unaccepted,
      ElementsAre("b"));
}

TEST(Losses, AFailureThatStopsOtherResources) {
  const auto losses = [](const std::string& constraints) {
    return Imported(cib(dummies("a b"), constraints)).unaccepted;
  };
  EXPECT_THAT(losses(colocation("c", "b", "a") + order("o", "a", "b")), IsEmpty());
  EXPECT_THAT(losses(colocation("c", "b", "a")), ElementsAre("c"));
  EXPECT_THAT(losses(order("o", "a", "b", "symmetrical='false'")), ElementsAre("a"));
  EXPECT_THAT(Imported(cib(wrap("group", "g", dummies("db") + mount_of("dumps", "/dev/sdb")))).unaccepted,
              ElementsAre("dumps"));
}

TEST(Losses, RefusedStorageAndMaskedSecretsLeaveGaps) {
  const Imported result(
      cib(wrap("master", "ms", primitive("drbd", "ocf:linbit:drbd")) + dummies("vm rival") +
              primitive("db", "mysql", "test_passwd=****"),
          order("o", "ms", "vm", "first-action='promote'") + colocation("c", "rival", "ms", "-INFINITY")));
  EXPECT_THAT(result.gaps, ElementsAre("resources.vm.Dependencies", "resources.db.Parameters"));
}

TEST(Losses, IsErsIsLostOnlyIfARuleUsesIt) {
  const auto resources = primitive("ers", "SAPInstance", "IS_ERS=true") + dummies("ascs");
  EXPECT_THAT(Imported(cib(resources)).unaccepted, IsEmpty());
  EXPECT_THAT(Imported(cib(resources,
                           "<rsc_location id='l' rsc='ascs'><rule score='2000'><expression "
                           "attribute='runs_ers_HA1' operation='eq' value='1'/></rule></rsc_location>"))
                  .unaccepted,
              ElementsAre("ers", "l"));
}

TEST(Losses, StorageMonIsLostOnlyForOtherDisks) {
  const auto losses = [](const std::string& drives) {
    return Imported(cib(mount_of("fs", "/dev/sdb1") + primitive("mon", "storage-mon", "drives=" + drives), "",
                        properties("node-health-strategy=only-green")))
        .unaccepted;
  };
  EXPECT_THAT(losses("/dev/sdb"), IsEmpty());
  EXPECT_THAT(losses("/dev/sdb,/dev/sda"), ElementsAre("mon", "node-health-strategy"));
}

TEST(Losses, ATimerIsTakenButNeedsTheUpgradedCluster) {
  namespace cluster = core::testing_cluster;
  EXPECT_EQ(Imported(cib(primitive("a", "systemd:dump.timer"))).resource("a", "Unit"), "dump.timer");
  for (const uint64_t level : {4U, 5U}) {
    core::Tree tree = *applied(Imported(cib(primitive("a", "systemd:dump"))).file);
    cluster::apply(tree, core::Edit().set("cluster", core::cluster::FunctionalLevel, level).done());
    EXPECT_EQ(cluster::run(tree, cluster::Asked(api::Command::RESOURCE_SET, "a").with("Unit", "dump.timer"))
                  .has_value(),
              level == 5);
  }
}

}  // namespace
}  // namespace holdfast::pacemaker::testing
