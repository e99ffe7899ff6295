#include "model/database/access.h"

#include <gtest/gtest.h>

#include <chrono>

namespace holdfast::core {
namespace {

const Asker root{true, "root", {}}, owner{false, "pg", {"pg", "dba"}}, other{false, "mallory", {"users"}};

Tree example() {
  Tree tree;
  tree.apply(Edit()
                 .set("cluster", "Name", "demo")
                 .set("apps/pg", "Access", std::vector<std::string>{"user:pg=rw", "group:users=r"})
                 .set("apps/pg/state", "Term", uint64_t{3})
                 .set("apps/pg/secret", "Access", std::vector<std::string>{"group:dba=r"})
                 .set("apps/pg/secret", "Key", "xyz")
                 .set("open", "Any", "thing")
                 .done(),
             Sequence{1});
  return tree;
}

ErrorCode judged(const Asker& who, const Edit& edit) {
  const Tree tree = example();
  Transaction transaction = edit.done();
  auto status = hold_to_access(tree, who, &transaction);
  return status ? ErrorCode::ok : status.error().code;
}

TEST(Access, HoldsDownToAKeyThatHasItsOwn) {
  const Tree tree = example();
  EXPECT_TRUE(may_read(tree, "apps/pg/state", other));
  EXPECT_FALSE(may_read(tree, "apps/pg/secret", other));
  EXPECT_TRUE(may_read(tree, "apps/pg/secret/deeper", owner));
  EXPECT_TRUE(may_read(tree, "cluster", other));
  EXPECT_FALSE(is_public(tree, "apps/pg/state"));
  EXPECT_TRUE(is_public(tree, "open"));
}

TEST(Access, OnlyWhomItNamesMayChange) {
  const Edit state = Edit().set("apps/pg/state", "Term", uint64_t{4});
  EXPECT_EQ(judged(owner, state), ErrorCode::ok);
  EXPECT_EQ(judged(root, state), ErrorCode::ok);
  EXPECT_EQ(judged(other, state), ErrorCode::permission);
  EXPECT_EQ(judged(owner, Edit().set("apps/pg/secret", "Key", "mine")), ErrorCode::permission);
  EXPECT_EQ(judged(owner, Edit().set("open", "Any", "more")), ErrorCode::permission);
  EXPECT_EQ(judged(owner, Edit().set("cluster", "Name", "mine")), ErrorCode::permission);
  EXPECT_EQ(judged(owner, Edit().set("apps/new", "Any", "more")), ErrorCode::permission);
}

TEST(Access, NoWayRound) {
  EXPECT_EQ(judged(owner, Edit().remove("apps/pg")), ErrorCode::permission) << "apps/pg/secret goes with it";
  EXPECT_EQ(judged(owner, Edit().remove("apps/pg/state")), ErrorCode::ok);
  EXPECT_EQ(judged(owner, Edit().unset("apps/pg", "Access")), ErrorCode::permission);
  EXPECT_EQ(judged(owner, Edit().set("apps/pg/x", "Access", std::vector<std::string>{"*=rw"})),
            ErrorCode::permission);
  // A precondition would reveal the value.
  EXPECT_EQ(judged(other, Edit().require_equal("apps/pg/secret", "Key", text_value("xyz"))),
            ErrorCode::permission);
  EXPECT_EQ(judged(other, Edit().require_unchanged("apps/pg", Sequence{1})), ErrorCode::permission);
}

// The error would reveal the password.
TEST(Access, UsersCannotGuessParameters) {
  const Edit guess = Edit().require_equal("resources/db/Parameters", "Password", text_value("xyz"));
  EXPECT_EQ(judged(owner, guess), ErrorCode::permission);
  EXPECT_EQ(judged(root, guess), ErrorCode::ok);
  EXPECT_EQ(judged(owner, Edit().require_equal("resources/db", "Type", text_value("script"))), ErrorCode::ok);
}

// The check runs on the core's thread, between two heartbeats.
TEST(Access, ManyExpectationsLookAtEachKeyOnce) {
  Edit keys;
  for (int i = 0; i < 60'000; ++i) keys.create("apps/key" + std::to_string(i));
  Tree tree = example();
  tree.apply(keys.done(), Sequence{2});
  Edit edit;
  for (int i = 0; i < expectations_max; ++i) edit.require_unchanged(i % 2 ? "open" : "", Sequence{2});
  Transaction most = edit.done();
  const Asker reader{false, "reader", {"users", "dba"}};
  const auto begun = std::chrono::steady_clock::now();
  ASSERT_TRUE(hold_to_access(tree, reader, &most));
  EXPECT_TRUE(tree.check(most));
  EXPECT_LT(std::chrono::steady_clock::now() - begun, std::chrono::seconds(2)) << "minutes, key by key";

  Transaction more = edit.require_key("open").done();
  const Status refused = hold_to_access(tree, reader, &more);
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().code, ErrorCode::full);
  EXPECT_TRUE(hold_to_access(tree, root, &more));
}

TEST(Access, MalformedIsRefused) {
  for (const char* entry : {"pg=rw", "user:=r", "user:pg", "user:pg=x", "*"})
    EXPECT_EQ(judged(root, Edit().set("a", "Access", std::vector<std::string>{entry})),
              ErrorCode::invalid_argument)
        << entry;
  EXPECT_EQ(judged(root, Edit().set("a", "Access", "user:pg=rw")), ErrorCode::invalid_argument);
}

TEST(Access, RightsThatAreBeingTakenAwayDoNotCount) {
  Tree tree = example();
  Transaction transaction = Edit().set("apps/pg/state", "Term", uint64_t{4}).done();
  ASSERT_TRUE(hold_to_access(tree, owner, &transaction));
  EXPECT_TRUE(tree.check(transaction));
  tree.apply(Edit().set("apps/pg", "Access", std::vector<std::string>{}).done(), Sequence{2});
  EXPECT_FALSE(tree.check(transaction));
}

}  // namespace
}  // namespace holdfast::core
