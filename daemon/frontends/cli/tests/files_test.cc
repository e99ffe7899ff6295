// What differs between files, and between texts.
#include <gmock/gmock.h>

#include <random>
#include <sstream>

#include "base/text/saved_text.h"
#include "frontends/cli/objects/checkpoint_files.h"
#include "frontends/cli/objects/text_diff.h"
#include "ops/input/configuration_file.h"
#include "ops/input/unit_check.h"

namespace holdfast::cli {
namespace {

std::vector<std::string> lines_of(const std::string& text) {
  std::vector<std::string> out;
  std::istringstream in(text);
  for (std::string line; std::getline(in, line);) out.push_back(line);
  return out;
}

// What `patch` does, and as strictly.
std::string patched(const std::string& before, const std::string& diff) {
  const auto old = lines_of(before);
  std::vector<std::string> out;
  size_t at = 0;
  for (const auto& line : lines_of(diff)) {
    if (line.starts_with("@@ -")) {
      const size_t first = std::stoul(line.substr(4));
      const bool none = line.substr(4, line.find(' ', 4) - 4).ends_with(",0");
      while (at + (none ? 0 : 1) < first) out.push_back(old.at(at++));
      continue;
    }
    if (line[0] == '+') {
      out.push_back(line.substr(1));
      continue;
    }
    EXPECT_EQ(old.at(at), line.substr(1));
    if (line[0] == ' ') out.push_back(old.at(at));
    ++at;
  }
  while (at < old.size()) out.push_back(old[at++]);
  std::string text;
  for (const auto& line : out) text += line + "\n";
  return text;
}

std::string utf16(const std::u16string& text, bool little) {
  std::string out;
  for (const char16_t unit : text) {
    const char high = static_cast<char>(unit >> 8), low = static_cast<char>(unit & 0xff);
    out += little ? std::string{low, high} : std::string{high, low};
  }
  return out;
}

TEST(SavedText, IsReadHoweverItWasSaved) {
  const std::string text = "{\"Description\": \"gr\xc3\xbc\xc3\x9f \xf0\x9f\x98\x80\"}\n";
  const std::u16string wide = u"{\"Description\": \"gr\u00fc\u00df \U0001F600\"}\r\n";
  for (const std::string& saved : {text, "\xef\xbb\xbf" + text, "\xff\xfe" + utf16(wide, true),
                                   "\xfe\xff" + utf16(wide, false), utf16(wide, true), utf16(wide, false)})
    EXPECT_EQ(text_of(saved, "f").value_or("refused"), text);
  EXPECT_EQ(text_of("", "f").value_or("refused"), "");
  EXPECT_EQ(text_of("a = 1\rb = 2\r", "f").value_or("refused"), "a = 1\nb = 2\n");
  const auto latin = text_of("a = 1\nb = \"gr\xfc\xdf\"\n", "f.toml");
  ASSERT_FALSE(latin);
  EXPECT_EQ(latin.error().message, "f.toml:2: invalid UTF-8");
}

TEST(ConfigurationFile, WhatIsWrongHasItsLine) {
  const auto trouble = [](const std::string& text) {
    const auto read = parse_configuration(text, "f");
    return read ? "none" : read.error().text();
  };
  EXPECT_THAT(
      trouble("{\n \"groups\": {\n  \"web\": {\"FailoverThreshold\": 3,\n   \"FailoverPeriod\": \"soon\"}}}"),
      ::testing::StartsWith("f:4: groups.web.FailoverPeriod: "));
  EXPECT_THAT(trouble("[cluster]\nDescription = \xe2\x80\x9cshop\xe2\x80\x9d\n"),
              ::testing::AllOf(::testing::StartsWith("f:2: "), ::testing::HasSubstr("typographic quotes")));
  const auto old = parse_configuration(
      "[resources.db]\nType = \"script\"\nPendingTimeout = 30\nStopTimeout = \"30s\"\n", "f");
  ASSERT_TRUE(old) << old.error().text();
  EXPECT_THAT(
      time_unit_warnings(*old),
      ::testing::ElementsAre("PendingTimeout of 'db' is only 30 ms. If you meant seconds, write \"30s\""));
}

TEST(TextDiff, IsAsPeopleKnowIt) {
  EXPECT_EQ(text_diff("a\nb\nc\nd\ne\nf\ng\n", "a\nb\nc\nd\nE\nf\ng\n"),
            "@@ -2,6 +2,6 @@\n b\n c\n d\n-e\n+E\n f\n g\n");
  EXPECT_EQ(text_diff("", "new\n"), "@@ -0,0 +1 @@\n+new\n");
  EXPECT_EQ(text_diff("same\n", "same\n"), "");
  EXPECT_EQ(text_diff("port 80\n", "port 80"),
            "@@ -1 +1 @@\n-port 80\n+port 80\n\\ No newline at end of file\n");
}

TEST(TextDiff, LeadsFromOneTextToTheOther) {
  std::mt19937 random(1);
  for (int round = 0; round < 3000; ++round) {
    const auto text = [&] {
      std::string out;
      for (unsigned n = random() % 30; n > 0; --n)
        out += std::string(1, static_cast<char>('a' + random() % 4)) + "\n";
      return out;
    };
    const std::string before = text(), after = text();
    ASSERT_EQ(patched(before, text_diff(before, after)), after) << "from\n" << before;
  }
  std::string before, after;
  for (int i = 0; i < 9000; ++i) before += std::to_string(i) + "\n", after += std::to_string(-i) + "\n";
  EXPECT_EQ(patched(before, text_diff(before, after)), after) << "too different to search";
}

TEST(ChangedFiles, TellWhatAndHow) {
  ArchivedFile kept;
  kept.path = "/etc/app/kept";
  kept.mode = 0644;
  kept.content = "x\n";
  ArchivedFile gone = kept, fresh = kept, old = kept, now = kept;
  gone.path = "/etc/app/gone";
  fresh.path = "/etc/app/fresh";
  old.path = now.path = "/etc/app/port";
  now.mode = 0600;
  now.content = "y\n";
  now.modified_unix = 7;
  const auto changes = changed_files({gone, kept, old}, {fresh, kept, now});
  ASSERT_EQ(changes.size(), 3u);
  EXPECT_EQ(changes[0].kind, FileChange::Kind::added);
  EXPECT_EQ(changes[1].kind, FileChange::Kind::removed);
  EXPECT_EQ(changes[2].what, (std::vector<std::string>{"content", "mode 0644 -> 0600"}));
  EXPECT_EQ(changes[2].text, "@@ -1 +1 @@\n-x\n+y\n");
  old.content += '\0';
  EXPECT_EQ(changed_files({old}, {now})[0].text, "") << "that is no text";
}

}  // namespace
}  // namespace holdfast::cli
