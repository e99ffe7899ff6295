#include "resources/script/exit_status.h"

#include <gtest/gtest.h>

namespace holdfast::script {
namespace {

TEST(ScriptStatus, IsASentence) {
  auto status = [](int n) { return judge("/x", "status", true, false, {n, {}}); };
  EXPECT_TRUE(status(0));
  for (int dead : {1, 2, 3}) EXPECT_EQ(status(dead).error().code, ErrorCode::not_found);
  EXPECT_EQ(status(4).error().code, ErrorCode::io);
  EXPECT_EQ(status(99).error().text(), "/x status returned 99");
  EXPECT_TRUE(judge("/x", "stop", false, true, {7, {}})) << "stopped already";
  EXPECT_EQ(judge("/x", "start", false, false, {6, {"no file", "bye"}}).error().text(),
            "/x start returned 6, the program is not configured: no file; bye");
  EXPECT_NE(judge("/x", "start", false, false, {143, {}}).error().text().find("signal TERM"),
            std::string::npos);
}

}  // namespace
}  // namespace holdfast::script
