// What a shell is told may follow.
#include <gtest/gtest.h>

#include "cli_run.h"

namespace holdfast::cli {
namespace {

using client::testing::FakeService;
using testing::CliRun;

std::string after(std::vector<std::string> words, const std::string& socket = "/nowhere") {
  CliRun cli;
  words.insert(words.begin(), {"--complete", "--socket", socket});
  EXPECT_EQ(cli(words), exit_ok);
  EXPECT_EQ(cli.err.str(), "");
  return cli.out.str();
}

TEST(Complete, VerbsAndOptionsComeFromTheCommandItself) {
  EXPECT_EQ(after({"wh"}), "whatif\nwhy\n");
  EXPECT_EQ(after({"why", ""}), "group\nresource\n");
  EXPECT_EQ(after({"group", "delete", "web", "--fo"}), "--force\n");
  EXPECT_EQ(after({"--json", "backup", "i"}), "inspect\n");
  EXPECT_EQ(after({"resource", "create", ""}), "") << "a new name is up to the user";
  EXPECT_EQ(after({"resource", "create", "x", "--type", "ip"}), "ip-address\n");
  EXPECT_EQ(after({"resource", "create", "x", "--type", "ip-address", "Prefix"}), "PrefixLength=\n");
  EXPECT_EQ(after({"group", "set", "web", "AutoFailbackT"}), "AutoFailbackType=\n");
  EXPECT_EQ(after({"db", "set", "apps/shop", "--type", ""}), "list\nnumber\ntext\n");
  EXPECT_EQ(after({"group", "set", "web", "AutoFailbackType", "=", "1"}), "");
}

TEST(Complete, NamesAreGivenAsTheyAre) {
  FakeService service([](const api::Request&) {
    api::Response r;
    r.mutable_status()->add_nodes()->set_name("n1");
    r.mutable_status()->add_groups()->set_name("my web");
    r.mutable_status()->add_groups()->set_name("$(reboot)");
    r.mutable_status()->add_resources()->set_name("ip");
    return std::vector{r};
  });
  EXPECT_EQ(after({"group", "move", ""}, service.path()), "$(reboot)\nmy web\n");
  EXPECT_EQ(after({"group", "move", "my web", ""}, service.path()), "n1\n");
  EXPECT_EQ(after({"why", "resource", ""}, service.path()), "ip\n");
  EXPECT_EQ(after({"checkpoint", "add", ""}, service.path()), "ip\n");
  EXPECT_EQ(after({"group", "online", "my web", "--node", ""}, service.path()), "n1\n");
}

}  // namespace
}  // namespace holdfast::cli
