#include "imported.h"

namespace holdfast::pacemaker::testing {
namespace {

std::string refusal(const std::string& xml) {
  FakeStorage host;
  const auto result = import_cib(xml, "cib.xml", {}, host);
  if (result) return "accepted";
  EXPECT_EQ(result.error().code, ErrorCode::invalid_argument);
  return result.error().message;
}

// Replaces each '#' by the number of the copy.
std::string repeated(const std::string& text, size_t count) {
  std::string out;
  for (size_t i = 0; i < count; ++i)
    for (const char c : text) out += c == '#' ? std::to_string(i) : std::string(1, c);
  return out;
}

TEST(HostileInput, EntitiesAreRefused) {
  EXPECT_THAT(refusal("<!DOCTYPE cib [<!ENTITY x SYSTEM 'missing.txt'>]><cib>&x;</cib>"),
              HasSubstr("document type"));
  EXPECT_THAT(refusal("<!DOCTYPE cib [<!ENTITY a 'aa'><!ENTITY b '&a;&a;'>]><cib a='&b;'/>"),
              HasSubstr("document type"));
}

TEST(HostileInput, OtherDocumentsAreRefusedWithTheirLine) {
  EXPECT_THAT(refusal(""), HasSubstr("invalid XML"));
  EXPECT_THAT(refusal("<cib>\n<a value='SECRET></cib>"),
              ::testing::AllOf(HasSubstr("cib.xml:2"), Not(HasSubstr("SECRET"))));
  EXPECT_THAT(refusal("<crm_mon/>"), HasSubstr("found <crm_mon>"));
  EXPECT_THAT(refusal("<cib validate-with='pacemaker-0.6'><configuration/></cib>"), HasSubstr("too old"));
  EXPECT_THAT(refusal(cib(dummies("a") + wrap("group", "g", dummies("a")))), HasSubstr("used twice"));
}

TEST(HostileInput, Limits) {
  EXPECT_THAT(refusal(repeated("<a>", 100)), HasSubstr("32 levels"));
  EXPECT_THAT(refusal("<cib>" + repeated("<a/>", 200'000)), HasSubstr("200000 elements"));
  EXPECT_THAT(refusal("<cib" + repeated(" a#=''", 65) + "/>"), HasSubstr("64 attributes"));
  EXPECT_THAT(refusal("<cib id='" + std::string(1025, 'x') + "'/>"), HasSubstr("1 KiB"));
  EXPECT_THAT(refusal("<cib value='" + std::string(70'000, 'x') + "'/>"), HasSubstr("64 KiB"));
  EXPECT_THAT(
      refusal("<configuration><nodes>" + repeated("<node uname='n#'/>", 65) + "</nodes></configuration>"),
      HasSubstr("64 nodes"));
  EXPECT_EQ(refusal("<cib><configuration/><status>" + repeated("<a/>", 200'001) + "</status></cib>"),
            "accepted");
}

TEST(HostileInput, ExpansionIsLimited) {
  const std::string many = repeated("<primitive id='r#' template='t'/>", 1500);
  const std::string head = "<template id='t' class='lsb' type='x'>";
  EXPECT_THAT(refusal(cib(head + "</template>" + many, order("o", "t", "t"))), HasSubstr("expand"));
  EXPECT_THAT(refusal(cib(head + values("a=" + std::string(60'000, 'x')) + "</template>" + many)),
              HasSubstr("expand"));
  const Imported pattern(
      cib(dummies("a"), "<rsc_location id='l' rsc-pattern='((a{255}){255}){255}' node='n1' score='1'/>"),
      {.groups = {"a"}});
  EXPECT_THAT(pattern.unaccepted, ElementsAre("l"));
}

TEST(HostileInput, TextCannotLeaveItsCommentOrValue) {
  const Imported result(
      cib(primitive("a&#10;[groups.evil]", "Dummy", "x=&quot;]\\") + primitive("b", "Dummy", "x=1&#10;2")));
  EXPECT_EQ(result.configuration.groups.size(), 1U);
  EXPECT_EQ(result.resource("a__groups.evil_", "Parameters"), "x=\"]\\");
  EXPECT_EQ(result.outcome("b"), "refused lossy");
}

}  // namespace
}  // namespace holdfast::pacemaker::testing
