#include "ops/history/plain_events.h"

#include <gtest/gtest.h>

namespace holdfast::ops {
namespace {

TEST(PlainEvents, ACauseHasNamesAndMilliseconds) {
  const auto names = [](uint32_t id) { return "n" + std::to_string(id); };
  EXPECT_EQ(plain_cause("node 2 owns the quorum (epoch 7)", names), "node n2 owns the quorum");
  EXPECT_EQ(plain_cause("arbitration took 1500 us; retried"), "arbitration took 2 ms; retried");
  EXPECT_EQ(plain_cause(""), "");
}

TEST(PlainEvents, OnlyARepetitionIsHidden) {
  PlainEvents plain({});
  const auto is_shown = [&](const char* node, const char* state, uint64_t time_ms) {
    api::Event event;
    event.set_kind("RESOURCE_STATE");
    event.set_object("app");
    event.set_node(node);
    event.set_new_value(state);
    event.set_wall_time_ms(time_ms);
    return plain.rewrite(event).has_value();
  };
  EXPECT_TRUE(is_shown("n1", "Failed", 1));
  EXPECT_FALSE(is_shown("n1", "Failed", 2));
  EXPECT_TRUE(is_shown("n1", "Online", 3));
  EXPECT_TRUE(is_shown("n1", "Failed", 4));
  EXPECT_TRUE(is_shown("n2", "Failed", 5));
  EXPECT_TRUE(is_shown("n2", "Failed", 60'000));
}

}  // namespace
}  // namespace holdfast::ops
