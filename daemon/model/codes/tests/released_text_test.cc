#include "model/codes/released_text.h"
#include <gtest/gtest.h>

namespace holdfast::core {

TEST(Codes, WinOverTheText) {
  api::Status status;
  warn(&status, warning::backup_failed, {.node = "n2"}, "node 'n1' is down");
  ASSERT_EQ(warnings_of(status).size(), 1U);
  EXPECT_EQ(warnings_of(status)[0].code(), warning::backup_failed);
  EXPECT_EQ(warnings_of(status)[0].node(), "n2");

  api::GroupStatus group;
  group.set_owner("n2");
  group.set_reason("node 'failed-over' is being emptied");
  group.set_owner_cause(owner_cause::planned);
  EXPECT_EQ(owner_cause_of(group), owner_cause::planned);
}

TEST(Codes, AreDerivedFromTheWarningsOfARelease) {
  api::Status status;
  for (const char* text :
       {"node 'n1' is down", "node 'n2' is down: it was stopped", "group 'web' failed: 'x' is down"})
    status.add_warnings(text);
  const auto warnings = warnings_of(status);
  ASSERT_EQ(warnings.size(), 3U);
  EXPECT_EQ(warnings[0].code() + " " + warnings[0].node(), "node-down n1");
  EXPECT_EQ(warnings[1].code() + " " + warnings[1].node(), "node-stopped n2");
  EXPECT_EQ(warnings[2].code() + " " + warnings[2].group(), "unknown web");
}

TEST(Codes, FollowTheProtectionOfADowngradedNode) {
  using namespace protection;
  for (const Protection& codes : std::vector<Protection>{{reservations},
                                                         {reservations, write_gate, watchdog},
                                                         {reservations, write_gate, watchdog_missing},
                                                         {reservations, watchdog, watchdog_stays_armed}}) {
    api::NodeStatus node;
    node.set_protection(released_protection_text(codes));
    EXPECT_EQ(protection_of(node), codes);
    node.add_protection_codes(module_outdated);
    EXPECT_EQ(protection_of(node), codes);
  }
}

}  // namespace holdfast::core
