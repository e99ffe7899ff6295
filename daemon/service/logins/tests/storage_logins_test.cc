#include "service/logins/storage_logins.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/strings.h"
#include "base/time/clock.h"

namespace holdfast {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

std::string record(const char* target, const char* address, const char* startup) {
  return fmt::format(
      "# BEGIN RECORD 2.1.8\nnode.name = {}\nnode.startup = {}\niface.iscsi_ifacename = default\n"
      "node.conn[0].address = {}\nnode.conn[0].port = 3260\nnode.conn[0].startup = manual\n# END RECORD\n",
      target, startup, address);
}

ProgramRunner answering(Result<ProgramOutcome> outcome) {
  return [outcome](const auto&) { return outcome; };
}

TEST(BootLogins, AreTheAutomaticRecords) {
  const auto logins = iscsi_boot_logins(answering(
      ProgramOutcome{0, record("iqn.a", "192.0.2.1", "automatic") + record("iqn.b", "192.0.2.1", "manual") +
                            record("iqn.c", "2001:db8::1", "automatic")}));
  ASSERT_TRUE(logins);
  ASSERT_EQ(logins->size(), 2U);
  EXPECT_EQ(join(logins->at(0).command, " "),
            "iscsiadm -m node -T iqn.a -p 192.0.2.1:3260 -I default --login");
  EXPECT_EQ(logins->at(1).name, "iSCSI target iqn.c at [2001:db8::1]:3260");
}

TEST(BootLogins, AMachineMayHaveNone) {
  EXPECT_THAT(*iscsi_boot_logins(answering(fail(ErrorCode::not_found, "not installed"))), IsEmpty());
  EXPECT_THAT(*iscsi_boot_logins(answering(ProgramOutcome{21, "No records found"})), IsEmpty());
  EXPECT_FALSE(iscsi_boot_logins(answering(ProgramOutcome{6, "Could not read the database"})));
  EXPECT_THAT(*nvme_boot_logins(answering(ProgramOutcome{1, "disabled"})), IsEmpty());
  EXPECT_EQ(nvme_boot_logins(answering(ProgramOutcome{0, "enabled"}))->size(), 1U);
}

TEST(BootLogins, NvmeReportsAFailureOnlyInItsOutput) {
  const BootLogin login{"NVMe", {"nvme", "connect-all"}};
  EXPECT_TRUE(log_in(login, answering(ProgramOutcome{0, ""})));
  EXPECT_FALSE(log_in(
      login, answering(ProgramOutcome{0, "Failed to write to /dev/nvme-fabrics: Connection refused"})));
}

TEST(BootLogins, AreNotForATest) {
  EXPECT_FALSE(is_started_by_boot());
}

// The login to iqn.hangs lasts until it is cancelled, and that to iqn.fails ends with `exit_code`.
struct PlayedHost {
  struct Programs {
    std::atomic<int> exit_code = 8, attempts = 0, hanging = 0;
  };
  static Result<ProgramOutcome> play(Programs& programs, const std::vector<std::string>& command,
                                     const StorageLogins::Cancelled& cancelled) {
    if (command.front() == "systemctl") return ProgramOutcome{1, "disabled"};
    if (command.back() == "show")
      return ProgramOutcome{
          0, record("iqn.hangs", "192.0.2.1", "automatic") + record("iqn.fails", "192.0.2.2", "automatic")};
    if (!is_in("iqn.hangs", command)) {
      ++programs.attempts;
      return ProgramOutcome{programs.exit_code, "connection timed out\n"};
    }
    ++programs.hanging;
    while (!*cancelled) sleep_for(Duration::milliseconds(1));
    --programs.hanging;
    return fail(ErrorCode::cancelled, "killed");
  }
  // Advances by one interval of the caller.
  void step(const std::string& absent = "the quorum LUN") {
    now = now + Duration::seconds(2);
    logins.update(absent, now);
    sleep_for(Duration::milliseconds(5));
    loop.run();
  }
  // Returns false if `done` does not become true within some seconds of real time.
  bool step_until(const std::function<bool()>& done) {
    for (int i = 0; i < 2000 && !done(); ++i) step();
    return done();
  }

  std::shared_ptr<Programs> programs = std::make_shared<Programs>();
  LoopQueue loop;
  Instant now{1};
  StorageLogins logins{loop, [programs = programs](const auto& command, const auto& cancelled) {
                         return play(*programs, command, cancelled);
                       }};
};

TEST(StorageLogins, DoNothingWhileAllDisksArePresent) {
  PlayedHost host;
  for (int i = 0; i < 5; ++i) host.step("");
  EXPECT_EQ(host.programs->attempts + host.programs->hanging, 0);
}

TEST(StorageLogins, AreRepeatedWithPausesAndNamedUntilTheDiskAppears) {
  PlayedHost host;
  const Instant begin = host.now;
  ASSERT_TRUE(host.step_until([&] { return host.programs->attempts >= 8; }));
  EXPECT_GE((host.now - begin).ms(), 100'000);
  EXPECT_EQ(host.programs->hanging, 1) << "a login must not run twice at once";
  EXPECT_THAT(
      host.logins.problems(host.now),
      ElementsAre(HasSubstr("iqn.hangs at 192.0.2.1:3260: no answer"),
                  HasSubstr("iqn.fails at 192.0.2.2:3260: iscsiadm exited with 8: connection timed out")));
  host.programs->exit_code = 15;  // The session exists.
  EXPECT_TRUE(host.step_until([&] { return host.logins.problems(host.now).size() == 1; }));
  host.step("");
  EXPECT_THAT(host.logins.problems(host.now), IsEmpty());
}

TEST(StorageLogins, CancellingEndsTheRunningPrograms) {
  PlayedHost host;
  ASSERT_TRUE(host.step_until([&] { return host.programs->hanging == 1; }));
  host.logins.cancel();
  for (int i = 0; i < 5000 && host.programs->hanging != 0; ++i) sleep_for(Duration::milliseconds(1));
  EXPECT_EQ(host.programs->hanging, 0);
  EXPECT_THAT(host.logins.problems(host.now), IsEmpty());
  EXPECT_TRUE(host.step_until([&] { return host.programs->hanging == 1; }));
}

}  // namespace
}  // namespace holdfast
