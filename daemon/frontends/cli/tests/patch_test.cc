// Tests the refusals, the order and the manual steps of `holdfast cluster patch`.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <nlohmann/json.hpp>

#include "base/io/read_file.h"
#include "cli_run.h"
#include "model/database/tree.h"
#include "ops/patch/patch_record.h"
#include "ops/session/follow.h"
#include "ops/session/remote.h"

namespace holdfast::cli {
namespace {

using client::testing::FakeService;
using testing::CliRun;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using C = api::Command;

// A fake cluster of three nodes, in which n1 answers.
struct PlayedCluster {
  PlayedCluster() {
    EXPECT_EQ(cli.create(), exit_ok) << cli.err.str();
    setenv("HOLDFAST_SOCKET", service.path().c_str(), 1);
    for (const char* name : {"n1", "n2", "n3"}) states[name] = 0;
    cli.context.environment.run = [this](const std::vector<std::string>& argv, Duration) {
      const bool elsewhere = argv.front() == "ssh";
      const std::string answer =
          argv.back().find("boot_id") != std::string::npos ? boot_id
          : argv.back().find("reboot-required") != std::string::npos
              ? due
              : R"({"cluster_id": "c1", "node_name": ")" + argv[argv.size() - 2] + "\"}";
      return ProgramResult{0, (elsewhere ? "-- holdfast --\n" : "") + answer + "\n"};
    };
  }
  ~PlayedCluster() { unsetenv("HOLDFAST_SOCKET"); }

  int run(std::vector<std::string> words) {
    words.insert(words.begin(), {"cluster", "patch", "--socket", service.path(), "--yes"});
    return cli(words);
  }
  api::Status status() const {
    api::Status out;
    out.set_cluster_id("c1");
    out.set_node_name("n1");
    out.set_phase("member");
    uint32_t id = 0;
    for (const auto& [name, state] : states) {
      auto* node = out.add_nodes();
      node->set_id(++id);
      node->set_name(name);
      node->set_state(state);
      node->set_state_text(state == 0 ? "Up" : state == 1 ? "Down" : "Paused");
    }
    return out;
  }
  std::vector<api::Response> answer(const api::Request& request) {
    api::Response r;
    if (request.has_status()) *r.mutable_status() = status();
    if (request.has_read_tree()) *r.mutable_tree() = tree.to_proto("patch");
    if (request.has_node_preflight()) r.mutable_node_preflight()->set_node("n1");
    if (request.has_what_if() && request.what_if().commands(0).object() == needed) {
      r.set_error(static_cast<uint32_t>(ErrorCode::busy));
      r.set_message("Cannot stop node '" + needed + "': group 'db' has no other node to go to");
    } else if (request.has_what_if()) {
      if (pending_previews > 0 && --pending_previews > 0)
        r.mutable_forecast()->set_pending_checks("n3 is being checked");
      if (!warning.empty()) r.mutable_forecast()->add_warnings(warning);
      auto* move = r.mutable_forecast()->add_moves();
      move->set_group("web");
      move->set_to("n3");
    }
    if (request.has_transact()) {
      const auto& wanted = request.transact().transaction();
      if (auto fits = tree.check(wanted); !fits) {
        r.set_error(static_cast<uint32_t>(fits.error().code));
        r.set_message(fits.error().message);
      } else {
        tree.apply(wanted, Sequence{++sequence});
      }
    }
    if (request.has_command()) {
      const auto& command = request.command();
      orders.push_back((command.verb() == C::NODE_PAUSE ? "drain " : "resume ") + command.object());
      if (command.verb() == C::NODE_PAUSE) needed = needed_after_drain;
      states[command.object()] = command.verb() == C::NODE_PAUSE ? 2 : 0;
      core::Edit edit;
      if (taken_over) tree.apply(edit.set("patch", "Run", "another one's").done(), Sequence{++sequence});
    }
    return {r};
  }
  // Stores a run that another node has started.
  void begin(const std::function<void(PatchRecord&)>& as) {
    auto client = client::Client::connect(service.path(), Duration::seconds(5), "test");
    ASSERT_TRUE(client);
    // The command logs to one file, and reads its exit status from another file.
    const std::string command = "echo ran >>" + cli.folder +
                                "/ran; printf 'Unpacking \\033[2J\\n'; exit $(cat " + cli.folder +
                                "/code 2>/dev/null || echo 0)";
    PatchRecord record{"other", "on n3, yesterday", {"sh", "-c", command}, {}, "needed", 60, {}, "", "", {}};
    as(record);
    ASSERT_TRUE(begin_patch(*client, record));
  }

  void end_with(const char* code) const { std::ofstream(cli.folder + "/code") << code; }
  size_t runs() const { return read_file(cli.folder + "/ran").value_or("").size() / 4; }

  std::map<std::string, int32_t> states;
  int pending_previews = 0;
  std::string warning, needed, needed_after_drain, boot_id = "boot-1", due = "fine";
  bool taken_over = false;  // Happens during the drain.
  core::Tree tree;
  uint64_t sequence = 0;
  std::vector<std::string> orders;
  CliRun cli;
  FakeService service{[this](const api::Request& request) { return answer(request); }};
};

TEST(Patch, ThePlanHasThisNodeLastAndChangesNothing) {
  PlayedCluster c;
  ASSERT_EQ(c.run({"--dry-run", "--json", "--", "sh", "-c", "apt-get update && apt-get -y upgrade"}), exit_ok)
      << c.cli.err.str();
  std::istringstream lines(c.cli.out.str());
  std::vector<std::string> order;
  for (std::string line; std::getline(lines, line);) {
    const auto step = nlohmann::json::parse(line);
    order.push_back(step["node"]);
    EXPECT_THAT(step["text"].get<std::string>(), HasSubstr("web to n3"));
    EXPECT_THAT(step["text"].get<std::string>(), HasSubstr("sh -c 'apt-get update && apt-get -y upgrade'"));
  }
  EXPECT_THAT(order, ElementsAre("n2", "n3", "n1"));
  EXPECT_TRUE(c.orders.empty());
  EXPECT_FALSE(c.tree.exists("patch"));
}

TEST(Patch, IsRefusedWhenTheClusterCouldNotBearIt) {
  PlayedCluster c;
  const auto refused = [&](const char* why) {
    EXPECT_EQ(c.run({"--", "true"}), exit_failed);
    EXPECT_THAT(c.cli.err.str(), HasSubstr(why));
    EXPECT_TRUE(c.orders.empty() && !c.tree.exists("patch"));
  };
  c.states["n3"] = 1;
  refused("node n3 is Down");
  c.states["n3"] = 2;
  refused("node n3 is Paused");
  c.states["n3"] = 0;
  c.needed = "n2";
  refused("Cannot patch node n2: group 'db' has no other node to go to");
  c.needed.clear();
  c.cli.context.environment.run = [](const std::vector<std::string>&, Duration) {
    return ProgramResult{0, "-- holdfast --\n{\"cluster_id\": \"c1\", \"node_name\": \"n3\"}\n"};
  };
  refused("ssh connects to another machine");
  c.cli.context.environment.run = [](const std::vector<std::string>&, Duration) {
    return ProgramResult{255, "Permission denied (publickey)."};
  };
  refused("Permission denied");
  c.cli.context.environment.is_root = [] { return false; };
  refused("only root");
}

TEST(Patch, SaysWhatIsWrongWithTheLine) {
  PlayedCluster c;
  EXPECT_EQ(c.run({}), exit_usage);
  EXPECT_THAT(c.cli.err.str(), HasSubstr("no command was given"));
  EXPECT_EQ(c.run({"--resume", "--", "true"}), exit_usage);
  EXPECT_EQ(c.run({"--resume", "--skip"}), exit_usage);
  EXPECT_EQ(c.run({"--reboot", "--no-reboot", "--", "true"}), exit_usage);
  EXPECT_EQ(c.run({"--ssh", "root", "--", "true"}), exit_usage);
  EXPECT_EQ(c.run({"--resume"}), exit_failed);
  EXPECT_THAT(c.cli.err.str(), HasSubstr("no run is in progress"));
}

TEST(Patch, ResumesOnAnotherNode) {
  PlayedCluster c;
  c.begin([](PatchRecord& r) { r.done = {"n2", "n3"}; });
  EXPECT_EQ(c.run({"--", "true"}), exit_failed);
  EXPECT_THAT(c.cli.err.str(), HasSubstr("that started on n3, yesterday (sh -c "));
  ASSERT_EQ(c.run({"--resume"}), exit_ok) << c.cli.err.str();
  EXPECT_THAT(c.orders, ElementsAre("drain n1", "resume n1"));
  EXPECT_EQ(c.runs(), 1u);
  EXPECT_THAT(c.cli.out.str(), HasSubstr("n1 | Unpacking \\x1b[2J\n"));
  EXPECT_FALSE(c.tree.exists("patch"));
}

TEST(Patch, ACommandThatFailsLeavesTheNodeAwayAndCanBeSkipped) {
  PlayedCluster c;
  c.end_with("100");
  c.begin([](PatchRecord& r) { r.done = {"n2", "n3"}; });
  EXPECT_EQ(c.run({"--resume"}), exit_failed);
  EXPECT_THAT(c.cli.err.str(), HasSubstr("node n1: the command exited with 100; done: n2, n3"));
  EXPECT_THAT(c.orders, ElementsAre("drain n1"));
  EXPECT_EQ(c.tree.text("patch", "Away"), "n1");
  ASSERT_EQ(c.run({"--skip"}), exit_ok) << c.cli.err.str();
  EXPECT_THAT(c.orders, ElementsAre("drain n1", "resume n1"));
  EXPECT_EQ(c.runs(), 1u);
}

TEST(Patch, TheRebootOfThisNodeIsLeftToThePerson) {
  PlayedCluster c;
  c.due = "due";
  c.begin([](PatchRecord& r) { r.done = {"n2", "n3"}; });
  for (int i = 0; i < 2; ++i) {  // A repetition before the reboot gives the same result.
    ASSERT_EQ(c.run({"--resume"}), exit_ok) << c.cli.err.str();
    EXPECT_THAT(c.cli.out.str(), HasSubstr("holdfast cluster patch --resume"));
    EXPECT_THAT(c.orders, ElementsAre("drain n1"));
  }
  c.boot_id = "boot-2";
  ASSERT_EQ(c.run({"--resume"}), exit_ok) << c.cli.err.str();
  EXPECT_THAT(c.orders, ElementsAre("drain n1", "resume n1"));
  EXPECT_EQ(c.runs(), 1u);
  EXPECT_FALSE(c.tree.exists("patch"));
}

TEST(Patch, WaitsForPendingChecksAndShowsPastFailures) {
  PlayedCluster c;
  c.begin([](PatchRecord& r) { r.done = {"n2", "n3"}; });
  c.pending_previews = 3;
  c.warning = "'web' has failed on n3";
  ASSERT_EQ(c.run({"--resume"}), exit_ok) << c.cli.err.str();
  EXPECT_THAT(c.cli.out.str(),
              HasSubstr("waiting: n3 is being checked\nn1: Warning: 'web' has failed on n3\nn1: moving"));
}

TEST(Patch, AsksAgainBeforeTheRebootUnlessForced) {
  PlayedCluster c;
  c.begin([](PatchRecord& r) {
    r.done = {"n2", "n3"};
    r.away = "n1";
    r.boot_id = "boot-1";
  });
  c.needed = "n1";
  EXPECT_EQ(c.run({"--resume"}), exit_failed);
  EXPECT_THAT(c.cli.err.str(), HasSubstr("Cannot patch node n1: group 'db'"));
  EXPECT_EQ(c.run({"--resume", "--force"}), exit_ok) << c.cli.err.str();
  EXPECT_THAT(c.cli.out.str(), HasSubstr("Continuing because of --force"));
}

TEST(Patch, AsksAgainAfterTheDrain) {
  PlayedCluster c;
  c.begin([](PatchRecord& r) { r.done = {"n2", "n3"}; });
  c.needed_after_drain = "n1";
  EXPECT_EQ(c.run({"--resume"}), exit_failed);
  EXPECT_EQ(c.runs(), 0u);
}

TEST(Patch, ResumingTakesOverTheRecord) {
  PlayedCluster c;
  c.begin([](PatchRecord& r) { r.done = {"n2", "n3"}; });
  c.taken_over = true;
  EXPECT_EQ(c.run({"--resume"}), exit_failed);
  EXPECT_THAT(c.cli.err.str(), HasSubstr("another command has started or resumed"));
  EXPECT_THAT(c.orders, ElementsAre("drain n1")) << "it is theirs to bring back";
  EXPECT_EQ(c.run({"--forget"}), exit_ok) << c.cli.err.str();
  EXPECT_THAT(c.cli.out.str(), HasSubstr("holdfast node resume n1"));
}

TEST(Patch, TheRecordHoldsAnyNumberOfResources) {
  PlayedCluster c;
  c.begin([](PatchRecord&) {});
  auto client = client::Client::connect(c.service.path(), Duration::seconds(5), "test");
  PatchRecord record = **read_patch(*client);
  for (const size_t count : {4000, 256, 3, 0}) {
    record.running.assign(count, std::string(60, 'r'));
    ASSERT_TRUE(write_patch(*client, record, record.run));
    EXPECT_EQ((*read_patch(*client))->running, record.running);
  }
}

TEST(Remote, EveryWordArrivesAsItWasTyped) {
  CliRun cli;
  const Remote remote(cli.context, {"User=root"});
  const std::vector<std::string> words = {"printf", "%s|",  "it's", "$(touch made) `x`; \"y\"",
                                          "",       "a\nb", "--"};
  const auto argv = remote.command("n2", words);
  EXPECT_THAT(argv, ::testing::Contains("User=root"));
  EXPECT_EQ(argv[argv.size() - 2], "n2");
  // Run the command as sshd would.
  const auto said = real_environment().run({"sh", "-c", argv.back()}, Duration::seconds(10));
  EXPECT_EQ(said.output, "it's|$(touch made) `x`; \"y\"||a\nb|--|");
}

TEST(Follow, StreamsLinesAndStops) {
  std::vector<std::string> lines;
  const auto tell = [&](const std::string& line) { lines.push_back(line); };
  EXPECT_EQ(follow({"sh", "-c", "echo one; printf two; exit 3"}, Duration::seconds(10), tell).exit_code, 3);
  EXPECT_THAT(lines, ElementsAre("one", "two"));
  EXPECT_TRUE(follow({"sleep", "60"}, Duration::milliseconds(50), tell).late);
  EXPECT_EQ(follow({"holdfast-no-such-program"}, Duration::seconds(5), tell).exit_code, 127);
  // A background process does not delay the result.
  const auto left = follow({"sh", "-c", "sleep 5 & echo left"}, Duration::seconds(60), tell);
  EXPECT_EQ(left.exit_code, 0);
  EXPECT_FALSE(left.late);
}

}  // namespace
}  // namespace holdfast::cli
