// Files in a plug-in directory that are no plug-ins, or not the right ones: a clear sentence each, and never
// a crash.
#include <filesystem>
#include <fstream>

#include "base/process/process.h"
#include "harness.h"

namespace holdfast::monitor {
namespace {

struct Bad {
  const char* type;
  ErrorCode code;
  const char* says;
};

TEST(Plugins, WrongOnesAreRefusedWithTheReason) {
  MonitorProcess m({});
  for (const Bad& bad : {Bad{"wrong-abi", ErrorCode::version, "interface version 99"},
                         Bad{"no-symbol", ErrorCode::corrupt, "does not export holdfast_resource_plugin"},
                         Bad{"no-entry", ErrorCode::corrupt, "lacks a mandatory entry point"},
                         Bad{"no-hold", ErrorCode::corrupt, "has no hold and release"},
                         Bad{"crashes", ErrorCode::corrupt, "crashes when it is loaded"},
                         Bad{"wrong-name", ErrorCode::corrupt, "is of type 'bad'"},
                         Bad{"nosuch", ErrorCode::not_found, "no plug-in for resource type 'nosuch'"},
                         Bad{"../tests/plugins/actor", ErrorCode::not_found, "no plug-in"}}) {
    auto r = m.run(Order::OPEN, "r", bad.type);
    EXPECT_EQ(r.error(), static_cast<uint32_t>(bad.code)) << bad.type;
    EXPECT_NE(r.message().find(bad.says), std::string::npos) << r.message();
  }
  EXPECT_EQ(m.bring_up("good", "actor", {}).state(), State::ONLINE);
}

TEST(Plugins, OneThatHangsWhenLoadedStopsNobody) {
  MonitorProcess m({.grant = false});
  m.bring_up_for(Duration::milliseconds(1500), "address", "floating", {});
  uint64_t open = m.order(Order::OPEN, "bad", "hangs");
  uint64_t online = m.order(Order::ONLINE, "bad", "hangs");
  auto held = m.wait_report([](const Report& r) { return r.held(); });
  ASSERT_TRUE(held) << "the lease is watched meanwhile";
  auto refused = m.result_of(open);
  ASSERT_TRUE(refused);
  EXPECT_NE(refused->message().find("Cannot test the plug-in"), std::string::npos) << refused->message();
  EXPECT_EQ(m.result_of(online)->message(), refused->message()) << "the service heeds only this one";
}

TEST(Plugins, TellWhatWouldKeepThemFromStarting) {
  Preflight asked;
  asked.mutable_hello()->add_plugin_dirs(TEST_PLUGINS);
  asked.mutable_hello()->set_state_dir("/");
  const auto order = [&](const char* resource, const char* type) {
    Order& one = *asked.add_orders();
    one.set_resource(resource);
    one.set_type(type);
    return &one;
  };
  Parameter& lacks = *order("a", "actor")->add_parameters();
  lacks.set_name("Lacks");
  lacks.set_value("two\nlines");
  order("b", "actor");
  const std::string long_reason(399, 'x');  // The limit of 400 bytes falls into the next character.
  *order("b2", "actor")->add_parameters() = lacks;
  asked.mutable_orders(2)->mutable_parameters(0)->set_value(long_reason + "ä");
  order("c", "floating");  // has no such entry point
  order("d", "nosuch");
  order("e", "crashes");
  const std::string stem = testing::TempDir() + "preflight-" + std::to_string(getpid()),
                    question = stem + ".q", answer = stem + ".a";
  std::ofstream(question, std::ios::binary) << asked.SerializeAsString();
  std::ofstream(answer).flush();
  const auto done = run_program({MONITOR_PROGRAM, "--preflight", question, answer}, Duration::seconds(20));
  ASSERT_TRUE(done && done->exit_code == 0) << (done ? done->output : done.error().text());
  EXPECT_EQ(
      read_text(answer),
      "a/two lines\nb2/" + long_reason +
          "\n/the helper for the preflight of resource type 'crashes' was killed by signal "
          "11\nd/the plug-in for resource type 'nosuch' is not installed (Copy the plug-in from another "
          "node. Find its file there with: holdfast resource-type list)\n");
  std::filesystem::remove(question);
  std::filesystem::remove(answer);
}

TEST(Plugins, GarbageAndTruncatedFilesAreRefused) {
  std::string directory = TEST_PLUGINS;
  std::string garbage = "garbage-" + std::to_string(getpid()),
              truncated = "truncated-" + std::to_string(getpid());
  std::ofstream(directory + "/" + garbage + ".so") << "this is not a shared object";
  std::string whole = read_text(directory + "/actor.so");
  for (size_t size : {size_t{0}, size_t{64}, whole.size() / 3, whole.size() / 2}) {
    std::ofstream(directory + "/" + truncated + ".so", std::ios::binary) << whole.substr(0, size);
    MonitorProcess m({});
    for (const auto& type : {garbage, truncated}) {
      auto r = m.run(Order::OPEN, "r", type);
      EXPECT_EQ(r.error(), static_cast<uint32_t>(ErrorCode::corrupt)) << r.message();
      EXPECT_NE(r.message().find(type + ".so"), std::string::npos) << r.message();
    }
  }
  std::filesystem::remove(directory + "/" + garbage + ".so");
  std::filesystem::remove(directory + "/" + truncated + ".so");
}

}  // namespace
}  // namespace holdfast::monitor
