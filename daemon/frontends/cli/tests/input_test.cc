// Tests the errors for wrong values in files, and the escaping of output.
#include <gmock/gmock.h>

#include <sstream>

#include "base/text/saved_text.h"
#include "frontends/cli/db/export_file.h"
#include "frontends/cli/screen.h"
#include "frontends/cli/tests/cli_run.h"
#include "ops/input/configuration_file.h"
#include "ops/session/output.h"
#include "ops/session/service.h"

namespace holdfast::cli {
namespace {

using ops::keep_exact;
using ops::parse_configuration;
using ops::Table;

template <typename T>
void expect_refusal(const Result<T>& read, const std::string& start, const std::vector<std::string>& facts) {
  ASSERT_FALSE(read) << start;
  EXPECT_THAT(read.error().message, ::testing::StartsWith(start));
  for (const auto& fact : facts) EXPECT_THAT(read.error().message, ::testing::HasSubstr(fact));
}

TEST(InputErrors, NameTheLineAndTheFoundAndExpectedValue) {
  for (const std::string value : {"-1", "5.0", "null", "1e5", "18446744073709551616"}) {
    const auto json = [&](const char* name) {
      return parse_configuration(fmt::format("{{\"groups\": {{\"g\": {{\n\"{}\": {}\n}}}}}}", name, value),
                                 "f");
    };
    expect_refusal(json("FailoverThreshold"), "f:2: ", {value, "expected 0 to"});
    expect_refusal(json("Description"), "f:2: ", {"found " + value, "expected a string"});
    expect_refusal(parse_export("{\"apps/a\": {\n\"V\": " + value + "\n}}", "f"),
                   "f:2: ", {"found " + value, "expected a string, a whole number"});
  }
  for (const std::string value : {"-1", "5.0", "2026-01-02"})
    expect_refusal(parse_configuration("[groups.g]\nFailoverThreshold = " + value, "f"),
                   "f:2: ", {value, "expected 0 to"});
  expect_refusal(parse_configuration("[groups.g]\nPreferredOwners = [\n'n1',\n2]", "f"),
                 "f:4: ", {"found 2"});
  expect_refusal(parse_configuration("{\"groups\":\n1e999}", "f"), "f:2: ", {"found 1e999"});
  expect_refusal(parse_configuration("{\"a\": 1,\n \"b\": NaN}", "f.json"), "f.json:2: invalid JSON:", {});
}

TEST(InputErrors, DoNotRepeatASecret) {
  for (const char* text : {R"({"groups": "iscsi://u%S3C@h/t/0"})", R"({"a": {"Password": "S3C\q"}})",
                           R"({"a": {"Environment": ["A=S3C\q"]}})"})
    EXPECT_THAT(parse_configuration(text, "f").error().message, ::testing::Not(::testing::HasSubstr("S3C")));
  testing::CliRun cli;
  for (const char* format : {"--yes", "--json"})
    for (const char* misplaced : {"iscsi://u%S3C@h/t/0", "FenceSecrets=pass=S3C"}) {
      EXPECT_EQ(cli({format, "group", "offline", "g", misplaced}), 2);
      EXPECT_THAT(cli.err.str(), ::testing::HasSubstr("***"));
      EXPECT_THAT(cli.err.str(), ::testing::Not(::testing::HasSubstr("S3C")));
    }
}

TEST(InputErrors, NameAZipArchive) {
  expect_refusal(text_of(std::string("PK\x03\x04\x14\0\0\0", 8), "f"), "Cannot read f", {"ZIP"});
}

TEST(TypedValues, AreTrimmedUnlessBlanksCanBeSignificant) {
  const auto value = [](const std::string& typed) {
    return ops::parse_properties({typed}, {}).value()[0].value();
  };
  EXPECT_EQ(value("Unit= nginx\u00a0"), "nginx");
  EXPECT_EQ(value("FailoverThreshold=3\r"), "3");
  for (const std::string name : {"Environment", "Description", "OfAPlugin"})
    EXPECT_EQ(value(name + "=A=b "), "A=b ");
  EXPECT_EQ(value("CommandLine=echo \\ "), "echo \\ ");
}

TEST(InputErrors, DoNotRepeatALongValue) {
  const std::string word(100'000, 'x');
  for (const std::string& text : {R"({"groups": ")" + word, R"({"groups": ")" + word + "\"}",
                                  "[groups.g]\nDescription = '" + word + "'"})
    EXPECT_LT(parse_configuration(text, "f").error().message.size(), 400U);
}

TEST(ExportFile, ChecksTheLimitsOfTheDatabase) {
  expect_refusal(parse_export("{\n\"apps//a\": {}}", "f"), "f:2: ", {"apps//a"});
  expect_refusal(parse_export("{\"a\": {\n\"V\": \"" + std::string(65537, 'x') + "\"}}", "f"),
                 "f:2: ", {"64 KiB"});
  for (const char* digits : {"\"0g\"", "\"abc\"", "12", "\"-1\""})
    expect_refusal(parse_export(fmt::format("{{\"a\": {{\"V\": {{\"binary\": {}}}}}}}", digits), "f"),
                   "f:1: ", {digits, "hexadecimal"});
}

TEST(ExportFile, CoversOnlyTheListedKeys) {
  const auto read = parse_export(R"({"apps/shop/a": {"B": {"binary": "00fF"}}, "apps/shop-2": {}})", "f");
  ASSERT_TRUE(read) << read.error().text();
  EXPECT_EQ(read->tree.find_value("apps/shop/a", "B")->binary(), std::string("\0\xff", 2));
  EXPECT_EQ(read->common_root(), "apps");
  EXPECT_TRUE(read->covers("apps/shop/a/below"));
  for (const char* other : {"apps", "apps/shop", "apps/shop/ab"}) EXPECT_FALSE(read->covers(other)) << other;
}

TEST(Screen, EscapesOutsideATerminalUnlessTheOutputIsData) {
  std::ostringstream text;
  std::ostream& out = text;
  {
    const Screen screen(out, -1);
    out << "a\x1b[2J\r\t\xc3" << '\xa4' << "\xc2"
        << "\x9b\n";
    keep_exact(out);
    out << "\x1b\xff";
  }
  EXPECT_EQ(text.str(), "a\\x1b[2J\\x0d\t\xc3\xa4\\x9b\n\x1b\xff");
}

TEST(Table, MeasuresCellsAfterEscaping) {
  Table table({"A", "B"});
  table.row({"x\ny", "z"});
  std::ostringstream out;
  table.print(out);
  EXPECT_EQ(out.str(), "A     B\nx\\ny  z\n");
}

}  // namespace
}  // namespace holdfast::cli
