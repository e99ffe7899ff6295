// Which command a line becomes, and which exit code an answer becomes.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <nlohmann/json.hpp>

#include "cli_run.h"

namespace holdfast::cli {
namespace {

using client::testing::FakeService;
using testing::CliRun;
using C = api::Command;

struct Line {
  std::string name;
  std::vector<std::string> words;
  std::string command;  // api::Command as written by `text`
};

std::string text(const api::Command& c) {
  std::string out = std::to_string(c.verb()) + " " + c.object() + " >" + c.target();
  if (c.force()) out += " force";
  if (c.wait_ms()) out += " wait" + std::to_string(c.wait_ms());
  for (const auto& p : c.properties()) {
    out += " " + p.name() + (p.unset() ? "-" : "=" + p.value());
    for (const auto& item : p.list()) out += item + ";";
  }
  return out;
}

TEST(Verbs, AShortTimeIsAcceptedWithAWarning) {
  FakeService service([](const api::Request&) { return std::vector<api::Response>(1); });
  CliRun cli;
  const auto warns = [&](std::vector<std::string> words) {
    words.insert(words.end(), {"--socket", service.path()});
    EXPECT_EQ(cli(words), exit_ok) << cli.err.str();
    return cli.err.str().find("unusually short") != std::string::npos;
  };
  EXPECT_TRUE(warns({"resource", "set", "web", "PendingTimeout=30"}));
  EXPECT_NE(cli.err.str().find("30s or 30ms"), std::string::npos) << cli.err.str();
  EXPECT_EQ(service.requests().back().command().properties(0).value(), "30");
  for (const char* meant :
       {"PendingTimeout=30ms", "PendingTimeout=30s", "PendingTimeout=1000", "RestartThreshold=3",
        "RestartPeriod=0", "CommandTimeout=500", "IsAlivePollInterval=150"})
    EXPECT_FALSE(warns({"resource", "set", "web", meant})) << meant;
  // Parameters of a type as well, whether it is known or not.
  for (const char* type : {"script", "ocf-agent"})
    EXPECT_TRUE(warns({"resource", "create", "x", "--group", "g", "--type", type, "StopTimeout=60"})) << type;
  for (const char* slip :
       {"CheckTimeout=600", "IsAlivePollInterval=60", "HolderNotice=30", "UnreachableTolerance=45"})
    EXPECT_TRUE(warns({"resource", "set", "web", slip})) << slip;
  EXPECT_TRUE(warns({"group", "set", "web", "GroupStartDelay=30"}));
  EXPECT_FALSE(
      warns({"resource", "create", "d", "--group", "g", "--type", "physical-disk", "CommandTimeout=500"}));
}

TEST(Verbs, OptionsTakeTimesAsPropertiesDo) {
  CliRun cli;
  EXPECT_NE(cli({"--wait", "5m", "group", "online", "web"}), exit_usage);
  EXPECT_EQ(cli.context.wait_seconds, 300u);
  EXPECT_EQ(cli({"--wait", "2d", "group", "online", "web"}), exit_usage);
  EXPECT_NE(cli.err.str().find("0 to 86400 s, or a time such as 30s, 5m, 2h"), std::string::npos)
      << cli.err.str();
  EXPECT_EQ(cli({"--wait", "soon", "group", "online", "web"}), exit_usage);
}

TEST(Verbs, AWordThatIsNoVerbIsTold) {
  CliRun cli;
  EXPECT_EQ(cli({"--socket", "/tmp/x", "group", "onlien", "web"}), exit_usage);
  EXPECT_NE(cli.err.str().find("did you mean 'online'"), std::string::npos) << cli.err.str();
}

TEST(Verbs, ATypeTellsItsProperties) {
  CliRun cli;
  ASSERT_EQ(cli({"resource-type", "show", "filesystem"}), exit_ok) << cli.err.str();
  std::string line;
  std::istringstream lines(cli.out.str());
  while (std::getline(lines, line) && !line.starts_with("MountTimeout")) {
  }
  for (const char* part : {" number ", " 60000 ", " ms "})
    EXPECT_NE(line.find(part), std::string::npos) << part << "\n" << cli.out.str();
  EXPECT_NE(cli.out.str().find("(required)"), std::string::npos);
  EXPECT_EQ(cli.out.str().find("RestartThreshold"), std::string::npos);
  ASSERT_EQ(cli({"resource-type", "show", "filesystem", "--all", "--json"}), exit_ok);
  const auto all = nlohmann::json::parse(cli.out.str());
  const auto common =
      std::find_if(all.begin(), all.end(), [](const auto& p) { return p["name"] == "RestartThreshold"; });
  ASSERT_NE(common, all.end());
  EXPECT_EQ((*common)["of_every_resource"], true);
  EXPECT_EQ(cli({"resource-type", "show", "filesystme"}), exit_failed);
  EXPECT_NE(cli.err.str().find("Did you mean 'filesystem'?"), std::string::npos) << cli.err.str();
}

class VerbLines : public ::testing::TestWithParam<Line> {};

TEST_P(VerbLines, BecomeThisCommand) {
  FakeService service([](const api::Request&) { return std::vector<api::Response>(1); });
  CliRun cli;
  auto words = GetParam().words;
  words.insert(words.end(), {"--socket", service.path(), "--json"});
  ASSERT_EQ(cli(words), exit_ok) << cli.err.str();
  ASSERT_EQ(service.requests().size(), 1u);
  EXPECT_EQ(text(service.requests()[0].command()), GetParam().command);
  EXPECT_EQ(service.requests()[0].client(), "holdfast");
  EXPECT_EQ(nlohmann::json::parse(cli.out.str())["done"], true);
}

INSTANTIATE_TEST_SUITE_P(
    All, VerbLines,
    ::testing::Values(
        Line{"ClusterSet",
             {"cluster", "set", "HeartbeatTimeoutMs=1500", "--unset", "LeaseMarginMs"},
             "1  > HeartbeatTimeoutMs=1500 LeaseMarginMs-"},
        Line{"UnsetTakesOneName",
             {"cluster", "set", "--unset", "LeaseMarginMs", "HeartbeatTimeoutMs=1500"},
             "1  > HeartbeatTimeoutMs=1500 LeaseMarginMs-"},
        Line{"Maintenance", {"cluster", "maintenance"}, "2  > Maintenance=1"},
        Line{"MaintenanceOff",
             {"cluster", "maintenance", "group:web", "--off"},
             "2 group:web > Maintenance=0"},
        Line{"Shutdown", {"cluster", "shutdown", "--yes", "--wait", "5"}, "3  > wait5000"},
        Line{"Pause", {"node", "pause", "n1"}, "11 n1 > Drain=0"},
        Line{"Drain", {"node", "pause", "n1", "--drain"}, "11 n1 > wait60000 Drain=1"},
        Line{"Resume", {"node", "resume", "n1"}, "12 n1 >"},
        Line{"Stop", {"node", "stop", "n1", "--force"}, "13 n1 > force wait60000"},
        Line{"Evict", {"-y", "node", "evict", "n1"}, "14 n1 >"},
        Line{"GroupCreate",
             {"group", "create", "web", "PreferredOwners=n1,n2"},
             "20 web > PreferredOwners=n1,n2"},
        Line{"GroupDelete", {"group", "delete", "web", "--force", "--yes"}, "21 web > force"},
        Line{"GroupSet", {"group", "set", "web", "Description=a=b c"}, "22 web > Description=a=b c"},
        Line{"GroupSetEmpty", {"group", "set", "web", "Description="}, "22 web > Description="},
        Line{"GroupOnline", {"group", "online", "web", "--node", "n2"}, "23 web >n2 wait60000"},
        Line{"GroupOffline", {"group", "offline", "web", "--wait", "0"}, "24 web >"},
        Line{"GroupMove", {"group", "move", "web"}, "25 web > wait60000"},
        Line{"GroupMoveTo", {"group", "move", "web", "n2", "--wait", "7"}, "25 web >n2 wait7000"},
        Line{"ResourceCreate",
             {"resource", "create", "ip", "--group", "web", "--type", "ip-address", "Address=192.0.2.80"},
             "40 ip > Group=web Type=ip-address Address=192.0.2.80"},
        Line{"ResourceDelete", {"resource", "delete", "ip"}, "41 ip >"},
        Line{"ResourceSet",
             {"resource", "set", "app", "CommandLine=/bin/app --port 80,81"},
             "42 app > CommandLine=/bin/app --port 80,81"},
        Line{"ResourceOnline", {"resource", "online", "ip"}, "43 ip > wait60000"},
        Line{"ResourceOffline", {"resource", "offline", "ip"}, "44 ip > wait60000"},
        Line{"ResourceMove", {"resource", "move", "ip", "db"}, "45 ip >db wait60000"},
        Line{"ResourceFail", {"resource", "fail", "ip"}, "46 ip >"},
        Line{"QuorumMove", {"quorum", "move", "n2"}, "60  >n2 wait60000"}),
    [](const auto& info) { return info.param.name; });

TEST(Verbs, SecretsNeedNotStandInTheLine) {
  FakeService service([](const api::Request&) { return std::vector<api::Response>(1); });
  CliRun cli;
  const auto set = [&](const std::string& input) {
    cli.in.clear();
    cli.in.str(input);
    return cli({"resource", "set", "app", "--from-file", "Environment=-", "--socket", service.path()});
  };
  ASSERT_EQ(set("PASSWORD=a,b=c\r\n\nUSER=x"), exit_ok) << cli.err.str();
  const auto properties = [&] { return service.requests().back().command().properties(); };
  ASSERT_EQ(properties().size(), 1);
  EXPECT_THAT(properties()[0].list(), ::testing::ElementsAre("PASSWORD=a,b=c", "USER=x"));
  ASSERT_EQ(set("PASSWORD=x\n"), exit_ok) << cli.err.str();
  EXPECT_THAT(properties()[0].list(), ::testing::ElementsAre("PASSWORD=x"));
  ASSERT_EQ(set("PASSWORD=a,b\n"), exit_ok) << cli.err.str();
  EXPECT_THAT(properties()[0].list(), ::testing::ElementsAre("PASSWORD=a,b"));
  EXPECT_EQ(set(""), exit_usage);
  EXPECT_EQ(cli({"resource", "set", "app", "--from-file", "Environment"}), exit_usage);
}

TEST(Verbs, WrongLinesAreUsageErrors) {
  CliRun cli;
  std::vector<std::vector<std::string>> lines = {
      {},
      {"group"},
      {"group", "move"},
      {"group", "create", "web", "NoValue"},
      {"group", "set", "web"},
      {"cluster", "status", "--nonsense"},
      {"cluster", "maintenance", "web"},
      {"resource", "create", "ip", "--group", "web"},
      {"group", "online", "web", "--wait", "soon"},
      {"node", "add", "bad name", "--address", "lan=192.0.2.12"},
      {"node", "add", "n2", "--address", "192.0.2.12"},
      {"cluster", "create", "--name", "a", "--node", "n", "--address", "l=192.0.2.11", "--quorum", "/dev/x",
       "--local-quorum", "/y"},
  };
  for (auto& line : lines) {
    EXPECT_EQ(cli(line), exit_usage) << (line.empty() ? "" : line.back());
    EXPECT_NE(cli.err.str().find("holdfast: "), std::string::npos);
    EXPECT_NE(cli.err.str().find("next: "), std::string::npos) << cli.err.str();
  }
  EXPECT_EQ(cli({"cluster", "statsu"}), exit_usage);
  EXPECT_NE(cli.err.str().find("did you mean 'status'?"), std::string::npos) << cli.err.str();
}

TEST(Verbs, EveryVerbTeachesWithAnExample) {
  CliRun cli;
  for (std::vector<std::string> verb : std::vector<std::vector<std::string>>{{"cluster", "create"},
                                                                             {"cluster", "join"},
                                                                             {"cluster", "status"},
                                                                             {"cluster", "destroy"},
                                                                             {"node", "add"},
                                                                             {"group", "set"},
                                                                             {"resource", "create"},
                                                                             {"quorum", "status"},
                                                                             {"disk", "probe"},
                                                                             {"disk", "release"},
                                                                             {"disk", "dismount"},
                                                                             {"events"},
                                                                             {"report"}}) {
    verb.push_back("--help");
    EXPECT_EQ(cli(verb), exit_ok);
    EXPECT_NE(cli.out.str().find("Examples:\n  holdfast " + verb[0]), std::string::npos) << cli.out.str();
  }
}

// `group online web --node n2` says where the group shall go: elsewhere the word must not mean another thing.
TEST(Verbs, NodeStandsBeforeTheVerbOrIsRefused) {
  CliRun cli;
  ASSERT_EQ(cli.create({"--no-start"}), exit_ok) << cli.err.str();
  const auto refused = [&](std::vector<std::string> line) {
    EXPECT_EQ(cli(line), exit_usage) << line.back();
    return cli.err.str();
  };
  EXPECT_NE(refused({"group", "move", "web", "--node", "n2"}).find("put the option first"),
            std::string::npos);
  EXPECT_NE(refused({"group", "list", "--node=n2"}).find("put the option first"), std::string::npos);
  for (std::vector<std::string> here :
       std::vector<std::vector<std::string>>{{"node", "add", "n3", "--address", "lan=192.0.2.13"},
                                             {"cluster", "destroy"},
                                             {"quorum", "rebuild"},
                                             {"disk", "dismount", "/dev/x"},
                                             {"report"}}) {
    here.insert(here.begin(), {"--node", "n2"});
    EXPECT_NE(refused(here).find("without --node"), std::string::npos) << cli.err.str();
  }
  EXPECT_NE(refused({"--socket", "/x", "--node", "n2", "group", "list"}).find("--socket with --node"),
            std::string::npos);
}

TEST(Verbs, DangerousOnesAsk) {
  FakeService service([](const api::Request&) { return std::vector<api::Response>(1); });
  CliRun cli;
  std::vector<std::string> line = {"node", "evict", "n1", "--socket", service.path()};
  EXPECT_EQ(cli(line), exit_usage);  // nobody to ask
  cli.context.interactive = true;
  cli.in.str("n\n");
  EXPECT_EQ(cli(line), exit_failed);
  EXPECT_TRUE(service.requests().empty());
  cli.in.clear();
  cli.in.str("y\n");
  EXPECT_EQ(cli(line), exit_ok);
  EXPECT_EQ(service.requests().size(), 1u);
}

TEST(Verbs, ExitCodesTellWhatHappened) {
  ErrorCode code = ErrorCode::busy;
  FakeService service([&](const api::Request&) {
    api::Response r;
    r.set_error(static_cast<uint32_t>(code));
    r.set_message("cannot move group 'web': no node can take it");
    r.set_hint("look at 'holdfast node list'");
    return std::vector{r};
  });
  CliRun cli;
  std::vector<std::string> line = {"group", "move", "web", "--socket", service.path()};
  EXPECT_EQ(cli(line), exit_failed);
  EXPECT_EQ(cli.err.str(),
            "holdfast: cannot move group 'web': no node can take it\n  next: look at 'holdfast node list'\n");
  code = ErrorCode::unreachable;  // of a LUN, say: the service did answer
  EXPECT_EQ(cli(line), exit_failed);
  code = ErrorCode::timeout;
  EXPECT_EQ(cli(line), exit_timeout);
  line.push_back("--json");
  code = ErrorCode::busy;
  EXPECT_EQ(cli(line), exit_failed);
  auto error = nlohmann::json::parse(cli.err.str());
  EXPECT_EQ(error["error"], "busy");
  EXPECT_EQ(error["exit_code"], 1);
  EXPECT_EQ(cli({"cluster", "status"}), exit_unreachable);
}

TEST(Verbs, AWrongConfigurationIsNamed) {
  CliRun cli;
  std::filesystem::create_directories(cli.folder + "/etc");
  std::ofstream(cli.context.config_path) << "[cluster]\nname = prod\n";
  EXPECT_EQ(cli({"cluster", "status"}), exit_unreachable);
  EXPECT_NE(cli.err.str().find("holdfast.toml:2: "), std::string::npos) << cli.err.str();
}

}  // namespace
}  // namespace holdfast::cli
