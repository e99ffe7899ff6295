#include "imported.h"

namespace holdfast::pacemaker::testing {
namespace {

std::string rule(const std::string& id, const std::string& resource, const std::string& attributes,
                 const std::string& inner) {
  return fmt::format("<rsc_location id='{}' rsc='{}'><rule {}>{}</rule></rsc_location>", id, resource,
                     attributes, inner);
}
std::string expression(const std::string& attribute, const std::string& operation,
                       const std::string& value = "") {
  return fmt::format("<expression attribute='{}' operation='{}' value='{}'/>", attribute, operation, value);
}

TEST(Locations, FailbackNeedsALeadAboveTheSummedStickiness) {
  const auto failback = [](const std::string& score) {
    return Imported(cib(wrap("group", "g", dummies("a b")),
                        location("l", "g", "n3", score) + location("m", "g", "n2", "10"),
                        "<rsc_defaults>" + meta("resource-stickiness=50") + "</rsc_defaults>"));
  };
  EXPECT_EQ(failback("110").group("g", "PreferredOwners"), "n3,n2");
  EXPECT_EQ(failback("110").group("g", "AutoFailbackType"), "");
  EXPECT_EQ(failback("111").group("g", "AutoFailbackType"), "1");
}

TEST(Locations, Bans) {
  const Imported result(cib(dummies("a b c d1 d2"),
                            location("l1", "a", "n1", "-INFINITY") + location("l2", "a", "n1", "INFINITY") +
                                location("l3", "b", "n2", "-5") +
                                location("cli-ban-c-on-n1", "c", "n1", "-INFINITY") +
                                location("cli-prefer-c", "c", "n2", "INFINITY") +
                                "<rsc_location id='l4' rsc-pattern='^d[0-9]' node='n3' score='0' "
                                "resource-discovery='exclusive'/>"));
  EXPECT_EQ(result.resource("a", "PossibleOwners"), "n2,n3");
  EXPECT_EQ(result.resource("b", "PossibleOwners"), "n1,n3");
  EXPECT_EQ(result.resource("c", "PossibleOwners") + result.group("c", "PreferredOwners"), "");
  EXPECT_EQ(result.outcome("cli-ban-c-on-n1"), "dropped lossy");
  EXPECT_EQ(result.outcome("cli-prefer-c"), "dropped");
  EXPECT_EQ(result.resource("d2", "PossibleOwners"), "n3");
}

TEST(Locations, AnOptInClusterAllowsOnlyNamedNodes) {
  const Imported result(cib(wrap("group", "g", dummies("a b")) + dummies("nowhere"),
                            location("l", "g", "n2", "0") + location("m", "g", "n3", "5"),
                            properties("symmetric-cluster=false")));
  EXPECT_EQ(result.resource("a", "PossibleOwners"), "n2,n3");
  EXPECT_THAT(result.unaccepted, ElementsAre("nowhere"));
}

TEST(Locations, ABanNeedsTheListOfNodes) {
  const std::string xml = "<configuration><resources>" + dummies("a") + "</resources><constraints>" +
                          location("ban", "a", "n1", "-INFINITY") + location("like", "a", "n2", "5") +
                          "</constraints></configuration>";
  EXPECT_THAT(Imported(xml).unaccepted, ElementsAre("ban"));
  EXPECT_EQ(Imported(xml).group("a", "PreferredOwners"), "n2");
  EXPECT_EQ(Imported(xml, {.nodes = {"n1", "n2", "n3"}}).resource("a", "PossibleOwners"), "n2,n3");
}

TEST(Locations, RulesOnFixedAttributesAreEvaluated) {
  const Imported result(
      cib(dummies("a b c"), rule("site", "a", "score='-INFINITY'",
                                 expression("site", "ne", "east") + expression("#uname", "ne", "N2")) +
                                rule("live", "b", "score='-INFINITY'", expression("runs_ers", "eq", "1")) +
                                rule("time", "c", "score='5'", "<date_expression/>") +
                                rule("loop", "c", "id='self' score='5'", "<rule id-ref='self'/>")));
  EXPECT_EQ(result.resource("a", "PossibleOwners"), "n1,n2");
  EXPECT_THAT(result.unaccepted, ElementsAre("live", "time", "loop"));
}

TEST(Locations, PingRulesBecomeChecks) {
  const Imported result(
      cib(wrap("clone", "ping-clone",
               primitive("ping", "ocf:pacemaker:ping", "host_list=192.0.2.1;192.0.2.2 multiplier=100")) +
              primitive("ip", "IPaddr2", "ip=192.0.2.7") + dummies("plain"),
          rule("one", "ip", "score='-INFINITY' boolean-op='or'",
               expression("pingd", "not_defined") + expression("pingd", "lte", "0")) +
              rule("most", "plain", "score-attribute='pingd'", expression("pingd", "defined"))));
  EXPECT_EQ(result.resource("ip", "ProbeHosts"), "192.0.2.1,192.0.2.2");
  EXPECT_EQ(result.group("plain", "HealthProgram"),
            "(ping -q -c 1 -W 1 192.0.2.1 || ping -q -c 1 -W 1 192.0.2.2)");
  EXPECT_EQ(result.group("plain", "PreferredOwners"), "");
  EXPECT_THAT(result.unaccepted, ElementsAre("most"));
  EXPECT_EQ(Imported(cib(primitive("ping", "ocf:pacemaker:ping", "host_list=$(reboot)"))).outcome("ping"),
            "refused lossy");
}

TEST(Links, ColocationJoinsButOnlyAnOrderAddsDependencies) {
  const Imported result(
      cib(dummies("a b c d"),
          "<rsc_colocation id='c1' score='INFINITY'>" + resource_set("a b c d") + "</rsc_colocation>" +
              wrap("rsc_order", "o", resource_set("a b", "sequential='false'") + resource_set("c"))));
  EXPECT_THAT(result.groups, ElementsAre("a"));
  EXPECT_EQ(result.resource("b", "Dependencies") + result.resource("d", "Dependencies"), "");
  EXPECT_EQ(result.resource("c", "Dependencies"), "a,b");
}

TEST(Links, TheLaterOfASetGivesWayButTheEarlierSetGivesWay) {
  const Imported result(
      cib(dummies("a b c d e"), "<rsc_colocation id='within' score='-INFINITY'>" + resource_set("a b c") +
                                    "</rsc_colocation>" + "<rsc_colocation id='between' score='-10'>" +
                                    resource_set("d") + resource_set("e") + "</rsc_colocation>"));
  EXPECT_EQ(result.group("c", "ApartFrom"), "a,b");
  EXPECT_EQ(result.group("d", "PreferApartFrom"), "e");
}

TEST(Links, OrdersBetweenGroups) {
  const Imported result(cib(dummies("a b c d e"),
                            order("tagged", "t", "c") + order("stops", "d", "a", "first-action='stop'") +
                                order("serial", "d", "e", "kind='Serialize'") +
                                order("optional", "a", "e", "kind='Optional'"),
                            "<tags><tag id='t'><obj_ref id='a'/><obj_ref id='b'/></tag></tags>"));
  EXPECT_EQ(result.group("c", "Requires"), "a,b");
  EXPECT_EQ(result.group("d", "Requires"), "a");
  EXPECT_EQ(result.group("e", "Dependencies"), "a");
  EXPECT_THAT(result.unaccepted, ElementsAre("serial"));
}

TEST(Links, ARelationOfOneMemberIsReportedAsWidened) {
  const Imported result(cib(wrap("group", "g", dummies("a b")) + dummies("c"),
                            order("whole", "c", "g") + order("member", "c", "b")));
  EXPECT_EQ(result.outcome("whole"), "taken");
  EXPECT_THAT(result.item("member"), HasSubstr("the whole group g"));
}

TEST(Links, TheChainOfAGroupSkipsAnOmittedMember) {
  const Imported result(
      cib(wrap("group", "g",
               dummies("a") + primitive("mail", "MailTo") + primitive("job", "upstart:job") + dummies("b"))));
  EXPECT_EQ(result.resource("b", "Dependencies"), "a");
}

TEST(Links, RelationsThatHoldfastRefusesAreLost) {
  const Imported result(
      cib(dummies("a b c d e f"),
          order("ab", "a", "b") + order("ba", "b", "a") + order("cd", "c", "d") +
              colocation("displaces", "c", "d", "-INFINITY") + colocation("ef", "e", "f", "-INFINITY") +
              colocation("fe", "f", "e", "-INFINITY") + colocation("near", "a", "f", "100")));
  EXPECT_THAT(result.unaccepted, ElementsAre("ab", "ba", "displaces", "near"));
  EXPECT_EQ(result.group("e", "ApartFrom"), "f");

  std::string ids;
  for (int i = 0; i < 40; ++i) append_item(ids, " ", "r" + std::to_string(i));
  EXPECT_THAT(Imported(cib(dummies(ids), wrap("rsc_order", "long", resource_set(ids)))).unaccepted,
              ElementsAre("long"));
}

TEST(Selection, OneGroupNeedsOnlyItsOwnLossesAccepted) {
  const std::string xml = cib(wrap("group", "web", dummies("site") + primitive("mail", "MailTo")) +
                                  dummies("app") + primitive("drbd", "ocf:linbit:drbd") +
                                  primitive("bmc", "stonith:fence_ipmilan", "ip=bmc pcmk_host_list=n1"),
                              order("o", "web", "app"));
  const Imported web(xml, {.groups = {"site"}});
  EXPECT_THAT(web.groups, ElementsAre("web"));
  EXPECT_THAT(web.unaccepted, ElementsAre("mail"));
  EXPECT_THAT(web.warnings, ElementsAre(HasSubstr("not enforced while Pacemaker runs app")));
  EXPECT_EQ(web.cluster("FenceAgents"), "");
  EXPECT_THAT(Imported(xml, {.groups = {"web"}, .accepted = {"mail"}}).unaccepted, IsEmpty());

  const Imported cluster(xml, {.cluster = true});
  EXPECT_THAT(cluster.groups, IsEmpty());
  EXPECT_EQ(cluster.cluster("FenceAgents"), "n1:fence_ipmilan");

  FakeStorage host;
  for (const ImportOptions& typo :
       {ImportOptions{.groups = {"wbe"}}, {.accepted = {"mial"}}, {.disks = {{"site", {"naa.1"}}}}})
    EXPECT_EQ(import_cib(xml, "cib.xml", typo, host).error().code, ErrorCode::not_found);
}

}  // namespace
}  // namespace holdfast::pacemaker::testing
