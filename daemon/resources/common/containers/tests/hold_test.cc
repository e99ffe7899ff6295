#include "resources/common/containers/hold.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <memory>

#include "resources/common/containers/control_group.h"

namespace holdfast::units {
namespace {

class HoldTest : public ::testing::Test {
 protected:
  void SetUp() override {
    if (ControlGroup::root().empty() || !group_.make()) GTEST_SKIP() << "needs to make control groups";
  }
  void TearDown() override { (void)group_.remove(); }

  const ControlGroup group_ =
      ControlGroup::at(ControlGroup::root() + "/holdfast-hold-test-" + std::to_string(getpid()));
};

TEST_F(HoldTest, RunsAgainWhenTheLastOneLetsGo) {
  Hold one(group_.path()), other(group_.path());
  EXPECT_TRUE(group_.frozen());
  one.let_go();
  EXPECT_TRUE(group_.frozen());
  other.let_go();
  EXPECT_FALSE(group_.frozen());
}

TEST_F(HoldTest, StaysFrozenWithoutItsHolder) {
  auto gone = std::make_unique<Hold>(group_.path());
  gone.reset();
  EXPECT_TRUE(group_.frozen());
  Hold(group_.path()).let_go();
  EXPECT_FALSE(group_.frozen());
}

TEST_F(HoldTest, OfAGroupThatIsGone) {
  Hold gone(group_.path() + "/none");
  gone.let_go();
}

}  // namespace
}  // namespace holdfast::units
