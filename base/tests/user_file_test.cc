// Tests the reader for the files that users supply.
#include "base/io/user_file.h"

#include <gmock/gmock.h>

#include <sstream>

#include "base/text/env_file.h"
#include "base/text/nesting.h"
#include "base/text/saved_text.h"

namespace holdfast {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

template <typename T>
std::string problem_of(const Result<T>& result) {
  return result ? "accepted" : result.error().text();
}

std::string repeated(const std::string& text, size_t count) {
  std::string all;
  while (count-- > 0) all += text;
  return all;
}

TEST(UserFile, EveryLineEndBecomesANewline) {
  EXPECT_EQ(text_of("a\r\nb\rc\nd\r", "f").value_or("refused"), "a\nb\nc\nd\n");
  EXPECT_EQ(text_of("\xef\xbb\xbf\xef\xbb\xbfx", "f").value_or("refused"), "x");
}

TEST(UserFile, BinaryDataIsNotText) {
  EXPECT_THAT(problem_of(text_of(std::string("{}\n\0x", 5), "f")), StartsWith("f:2: expected text"));
  EXPECT_THAT(problem_of(text_of(std::string(512, '\0'), "f")), StartsWith("f:1: expected text"));
  const std::string lone_surrogate("\xff\xfe\x3d\xd8x\0", 6);
  EXPECT_THAT(problem_of(text_of(lone_surrogate, "f")), StartsWith("f:1: invalid UTF-8"));
}

TEST(UserFile, BlankLinesAreSkippedButCounted) {
  const auto lines = nonblank_lines("\n \t\n a \n\nb");
  ASSERT_EQ(lines.size(), 2U);
  EXPECT_EQ(lines[0].text, " a ");
  EXPECT_EQ(lines[1].number, 5U);
}

TEST(UserFile, TheSizeLimitIsExact) {
  constexpr size_t limit = 4096;
  std::istringstream fits(std::string(limit, 'x'));
  std::istringstream exceeds(std::string(limit + 1, 'x'));
  EXPECT_EQ(problem_of(read_text(fits, "input", limit)), "accepted");
  EXPECT_THAT(problem_of(read_text(exceeds, "input", limit)), HasSubstr("the limit is 4 KiB"));
  EXPECT_THAT(problem_of(read_bytes("/dev/zero", limit)), HasSubstr("the limit is 4 KiB"));
}

TEST(UserFile, AWrongHeadStopsTheRead) {
  const auto refuse = [](std::string_view) -> Status { return fail(ErrorCode::corrupt, "wrong head"); };
  EXPECT_EQ(problem_of(read_bytes("/dev/zero", document_bytes_max, refuse)), "wrong head");
}

TEST(Nesting, LimitsLevelsAndEntries) {
  EXPECT_TRUE(check_nesting(repeated("[", nesting_levels_max), "f"));
  for (const char* level : {"[", "{\"a\":", "a.", "\"a\" . ", "a={"})
    EXPECT_THAT(problem_of(check_nesting("\n" + repeated(level, nesting_levels_max + 1), "f")),
                StartsWith("f:2: the nesting is deeper"))
        << level;
  EXPECT_TRUE(check_nesting("[" + std::string(document_entries_max - 1, ','), "f"));
  EXPECT_THAT(problem_of(check_nesting("[" + std::string(document_entries_max, ','), "f")),
              HasSubstr("entries"));
}

TEST(Nesting, IgnoresStringsAndComments) {
  const std::string deep = repeated("[.", 100);
  for (const auto& [open, close] : std::vector<std::pair<std::string, std::string>>{
           {"# \"", ""}, {R"("\")", R"(\\")"}, {"'", R"(\')"}, {"\"\"\"\n\"", R"("""")"}, {"'''\n", "'''"}}) {
    const std::string text = fmt::format("a = {}{}{}\n", open, deep, close);
    EXPECT_TRUE(check_nesting(text, "f")) << text;
    EXPECT_FALSE(check_nesting(text + deep, "f")) << text;
  }
}

TEST(EnvFile, IsReadLikeAShellOrSystemdReadsIt) {
  const auto read = parse_env_file(R"(# shop
; generated
  export HOST=old
PORT = 5432
PASSWORD="two \"words\" \\ \d #1" # quoted
NAME='it'\''s $HOME'
PLAIN=a,b c#d"e
EMPTY=
export=1
HOST=db
)",
                                   "f");
  ASSERT_TRUE(read) << read.error().text();
  EXPECT_THAT(*read, ElementsAre("HOST=db", "PORT=5432", R"(PASSWORD=two "words" \ \d #1)", "NAME=it's $HOME",
                                 "PLAIN=a,b c#d\"e", "EMPTY=", "export=1"));
}

TEST(EnvFile, RefusesUnclearLinesWithoutShowingTheValue) {
  for (const char* line : {"A=\"hunter2", "A='hunter2' x", "A=hunter2 # old", "A=hunter2\\", "hunter2",
                           "set A=hunter2", "A=“hunter2”", "=hunter2"}) {
    const std::string problem = problem_of(parse_env_file(std::string("B=1\n\n") + line, "f"));
    EXPECT_THAT(problem, StartsWith("f:3: ")) << line;
    EXPECT_THAT(problem, Not(HasSubstr("hunter2")));
  }
}

}  // namespace
}  // namespace holdfast
