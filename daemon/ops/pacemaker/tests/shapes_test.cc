// The configurations that vendors' guides describe, as pcs writes them (shapes/generate.sh).
#include <fstream>
#include <sstream>

#include "imported.h"

namespace holdfast::pacemaker::testing {
namespace {

Imported shape(const std::string& name, const std::map<std::string, std::vector<std::string>>& disks) {
  std::stringstream xml;
  xml << std::ifstream(HOLDFAST_SHAPES "/" + name + ".xml").rdbuf();
  Imported result(xml.str(), {.disks = disks});
  EXPECT_THAT(result.gaps, IsEmpty()) << name;
  for (const auto& group : result.groups) EXPECT_EQ(result.group(group, "PersistentState"), "0");
  for (const auto& item : result.items) EXPECT_THAT(join(item.reasons), Not(HasSubstr("SECRET")));
  return result;
}

TEST(Shapes, SharedDiskServicesLoseNothing) {
  for (const char* name : {"apache", "nfs", "oracle"})
    EXPECT_THAT(shape(name, {{"volumes", {"naa.1", "naa.2"}}}).unaccepted, IsEmpty()) << name;
  for (const char* name : {"samba", "mariadb", "sql_server", "db2", "sap_database"})
    EXPECT_THAT(shape(name, {{"files", {"naa.1"}}}).unaccepted, IsEmpty()) << name;
  EXPECT_THAT(shape("sap_stack", {{"array", {"naa.1", "naa.2"}}}).unaccepted, IsEmpty());
}

TEST(Shapes, Apache) {
  const auto result = shape("apache", {{"volumes", {"naa.1", "naa.2"}}});
  EXPECT_THAT(result.groups, ElementsAre("web"));
  EXPECT_EQ(result.resource("volumes-disk-2", "Device"), "naa.2");
  EXPECT_EQ(result.resource("volumes", "Dependencies"), "volumes-disk,volumes-disk-2");
  EXPECT_EQ(result.resource("files", "Device"), "/dev/web/data");
  EXPECT_EQ(result.resource("address", "PrefixLength"), "24");
  EXPECT_EQ(result.resource("site", "Dependencies"), "address");
  EXPECT_EQ(result.resource("site", "StartTimeout"), "40000");
  EXPECT_EQ(result.group("web", "PreferredOwners"), "n2");
  EXPECT_EQ(result.cluster("FenceAgents"), "n1:fence_apc,n2:fence_apc,n3:fence_apc");
  EXPECT_THAT(result.cluster("FenceOptions"), HasSubstr("n2:ip=apc.example.com,n2:plug=2"));
  EXPECT_THAT(result.cluster("FenceSecrets"), HasSubstr("n3:password=SECRET-apc"));
  EXPECT_THAT(result.warnings, ElementsAre(HasSubstr("read-only on idle nodes")));
}

TEST(Shapes, SapStackHasItsVolumesOnTheMirror) {
  const auto result = shape("sap_stack", {{"array", {"naa.1", "naa.2"}}});
  EXPECT_EQ(result.resource("array", "Dependencies"), "array-disk|array-disk-2");
  EXPECT_EQ(result.resource("array", "ArrayName"), "0");
  EXPECT_EQ(result.resource("volumes", "Dependencies"), "array");
  EXPECT_EQ(result.resource("files", "Dependencies"), "volumes,address");
}

TEST(Shapes, PostgresqlLosesNothing) {
  const auto result = shape("postgresql", {{"files", {"naa.1"}}});
  EXPECT_THAT(result.unaccepted, IsEmpty());
  EXPECT_EQ(result.outcome("disk-check"), "dropped");
  EXPECT_EQ(result.resource("address", "ProbeHosts"), "192.0.2.1");
  EXPECT_EQ(result.resource("files", "Device"), "/dev/disk/by-id/wwn-0x1-part2");
  EXPECT_EQ(result.resource("server", "RestartThreshold"), "0");
  EXPECT_EQ(result.group("pg", "PreferredOwners"), "n1,n2");
  EXPECT_EQ(result.group("pg", "AutoFailbackType"), "");
  EXPECT_THAT(result.cluster("FenceOptions"), Not(HasSubstr("plug")));
}

TEST(Shapes, SapCentralServicesLoseNothing) {
  const auto result = shape("sap_central_services", {{"ascs-files", {"naa.1"}}, {"ers-files", {"naa.2"}}});
  EXPECT_THAT(result.unaccepted, IsEmpty());
  EXPECT_EQ(result.group("ers", "PreferApartFrom"), "ascs");
  EXPECT_EQ(result.outcome("sbd"), "dropped");
}

TEST(Shapes, ZfsAndLustreAreLossy) {
  const auto zfs = shape("zfs", {{"pool", {"naa.1", "naa.2"}}});
  EXPECT_THAT(zfs.unaccepted, ElementsAre("pool"));
  EXPECT_EQ(zfs.resource("pool", "OnLeaseLapse"), "keep");
  const auto lustre = shape("lustre", {{"mgt", {"naa.1"}}, {"mdt", {"naa.2"}}, {"ost", {"naa.3"}}});
  EXPECT_THAT(lustre.unaccepted, ElementsAre("mgt", "mdt", "ost"));
  EXPECT_EQ(lustre.group("ost-group", "Requires"), "mdt-group");
}

TEST(Shapes, Relations) {
  const auto result = shape("relations", {});
  EXPECT_THAT(result.unaccepted, ElementsAre("db-helper")) << "its failure also stops app and report";
  EXPECT_THAT(result.groups, ElementsAre("db", "app", "report", "test", "cache"));
  EXPECT_EQ(result.resource("db-helper", "Dependencies"), "db");
  EXPECT_EQ(result.group("app", "Requires"), "cache,db");
  EXPECT_EQ(result.group("report", "SameNodeAs"), "db");
  EXPECT_EQ(result.group("report", "Requires"), "db");
  EXPECT_EQ(result.group("test", "ApartFrom"), "db");
  EXPECT_EQ(result.group("cache", "Parallel"), "1");
}

}  // namespace
}  // namespace holdfast::pacemaker::testing
