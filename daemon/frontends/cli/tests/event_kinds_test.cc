// The list of event kinds is complete: each that the core tells is in it, and no other.
#include "ops/history/event_kinds.h"
#include "frontends/cli/common/cli.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <regex>
#include <set>
#include <sstream>

namespace holdfast::cli {
namespace {

TEST(EventKinds, AreThoseOfTheCore) {
  std::set<std::string> told = {"VALUE", "KEY_CREATED", "KEY_DELETED"};  // chosen by the change
  told.insert("CLIENTS");                                                // from daemon/service/tickle
  const std::regex call(R"((?:\bevent\(|\.event = \{|\bevents_\.push_back\(\s*\{)\s*"([A-Z_]+)\")");
  const std::filesystem::path core = HOLDFAST_SOURCE_DIR "/daemon/core";
  for (const auto& entry : std::filesystem::recursive_directory_iterator(core)) {
    if (entry.path().extension() != ".cc" || entry.path().string().find("test") != std::string::npos)
      continue;
    std::stringstream text;
    text << std::ifstream(entry.path()).rdbuf();
    const std::string source = text.str();
    for (std::sregex_iterator at(source.begin(), source.end(), call), end; at != end; ++at)
      told.insert((*at)[1]);
  }
  std::set<std::string> listed;
  for (const auto& kind : event_kinds()) {
    EXPECT_FALSE(kind.help.empty()) << kind.name;
    listed.emplace(kind.name);
  }
  EXPECT_EQ(listed, told);
}

}  // namespace
}  // namespace holdfast::cli
