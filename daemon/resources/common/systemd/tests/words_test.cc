#include "resources/common/systemd/words.h"

#include <gtest/gtest.h>
#include <sys/wait.h>

#include "resources/common/containers/control_group.h"
#include "resources/common/systemd/latch.h"

namespace holdfast::units {
namespace {

Unit unit(const std::string& active, const std::string& result, int code = 0, int status = 0) {
  Unit out;
  out.name = "db.service";
  out.load = "loaded";
  out.active = active;
  out.sub = "dead";
  out.result = result;
  out.exit_code = code;
  out.exit_status = status;
  return out;
}

bool says(const std::string& text, const std::string& part) {
  return text.find(part) != std::string::npos;
}

TEST(Words, NamesOfServices) {
  EXPECT_EQ(unit_name("nginx").value(), "nginx.service");
  EXPECT_EQ(unit_name("nginx.service").value(), "nginx.service");
  EXPECT_EQ(unit_name("postgresql@15-main").value(), "postgresql@15-main.service");
  EXPECT_EQ(unit_name("org.example.thing").value(), "org.example.thing.service");
  for (const char* bad : {"", ".service", "a b", "../x", "@x", "ä", "x/y"})
    EXPECT_FALSE(unit_name(bad)) << bad;
  EXPECT_FALSE(unit_name(std::string(300, 'x')));
  EXPECT_TRUE(says(unit_name("web.socket").error().text(), "socket"));
  EXPECT_TRUE(says(unit_name("postgresql@").error().text(), "template"));
}

TEST(Words, WhatCannotBeStarted) {
  Unit u = unit("inactive", "success");
  EXPECT_TRUE(usable(u));
  u.load = "not-found";
  EXPECT_TRUE(says(usable(u).error().text(), "does not exist on this node"));
  u.load = "masked";
  EXPECT_TRUE(says(usable(u).error().text(), "systemctl unmask db.service"));
  u.load = "bad-setting";
  EXPECT_TRUE(says(usable(u).error().text(), "systemctl status db.service"));
}

TEST(Words, WhatStartsAtBoot) {
  Unit u = unit("inactive", "success");
  EXPECT_TRUE(not_at_boot(u, {}));
  u.file_state = "enabled";
  EXPECT_TRUE(says(not_at_boot(u, {"multi-user.target"}).error().text(), "systemctl disable db.service"));
  u.file_state = "static";
  std::string text = not_at_boot(u, {"all.service", "multi-user.target"}).error().text();
  EXPECT_TRUE(says(text, "started by all.service, which is started by multi-user.target")) << text;
}

TEST(Words, WhyItIsNotUp) {
  std::string text = what_happened(unit("failed", "exit-code", CLD_EXITED, 3));
  EXPECT_TRUE(says(text, "exited with status 3 (Result=exit-code). See: journalctl -u db.service")) << text;
  text = what_happened(unit("deactivating", "signal", CLD_KILLED, 9));
  EXPECT_TRUE(says(text, "killed by signal 9 (KILL)")) << text;
  text = what_happened(unit("failed", "timeout"));
  EXPECT_TRUE(says(text, "exceeded a timeout")) << text;
  text = what_happened(unit("failed", "exit-code"));
  EXPECT_TRUE(says(text, "one of its commands failed")) << text;
  text = what_happened(unit("inactive", "success", CLD_EXITED, 0));
  EXPECT_TRUE(says(text, "RemainAfterExit")) << text;
  text = what_happened(unit("deactivating", "success", CLD_EXITED, 1));
  EXPECT_TRUE(says(text, "exited with status 1")) << text;
  text = what_happened(unit("inactive", "success", CLD_KILLED, 9));
  EXPECT_TRUE(says(text, "killed by signal 9")) << text;
  EXPECT_FALSE(says(what_happened(unit("inactive", "success")), "outside the cluster"));
  Unit stopped = unit("deactivating", "success");
  stopped.job = 7;
  EXPECT_TRUE(says(what_happened(stopped), "outside the cluster"));
  Unit skipped = unit("inactive", "success");
  skipped.condition = false;
  EXPECT_TRUE(says(what_happened(skipped), "Condition"));
  EXPECT_TRUE(says(what_happened(unit("active", "success")), "Restart="));
}

TEST(Words, WhereAUnitWillHaveItsControlGroup) {
  Unit u = unit("inactive", "success");
  for (auto [slice, path] : {std::pair{"system.slice", "/system.slice/db.service"},
                             std::pair{"system-post.slice", "/system.slice/system-post.slice/db.service"},
                             std::pair{"-.slice", "/db.service"}}) {
    u.slice = slice;
    EXPECT_EQ(control_group_of(u), path);
  }
  u.control_group = "/elsewhere";
  EXPECT_EQ(control_group_of(u), "/elsewhere");
}

TEST(Words, ALatchHasANameOfItsOwn) {
  EXPECT_EQ(latch_name("a.service"), "holdfast-a_2eservice.slice");
  EXPECT_NE(latch_name("a-b.service"), latch_name("a_b.service"));
}

}  // namespace
}  // namespace holdfast::units
