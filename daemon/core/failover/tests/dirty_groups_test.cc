#include "core/failover/placement/dirty_groups.h"

#include <gtest/gtest.h>

namespace holdfast::core::failover {
namespace {

// Returns the dirty groups after a change. Group a has resource x, and group b has y.
GroupIndex due_after(const Edit& edit, Tree::NoticeDetail tell = Tree::NoticeDetail::everything) {
  Edit begin;
  begin.create("groups/a").create("groups/b").create("resources/x/Parameters").create("nodes/1");
  begin.set("resources/x", resource::Group, "a").set("resources/y", resource::Group, "b");
  Tree tree;
  tree.apply(begin.done(), Sequence{1});
  DirtyGroups dirty_groups;
  EXPECT_EQ(dirty_groups.take(tree).size(), 2u);
  dirty_groups.add_changed(tree, tree.apply(edit.done(), Sequence{2}, tell));
  GroupIndex due = dirty_groups.take(tree);
  EXPECT_EQ(dirty_groups.groups(), index_groups(tree));
  EXPECT_TRUE(dirty_groups.take(tree).empty());
  return due;
}

TEST(DirtyGroups, AChangeWithinAGroupConcernsItAlone) {
  const GroupIndex only{{"a", {"x"}}};
  EXPECT_EQ(due_after(Edit().set("groups/a", group::Reason, "why")), only);
  EXPECT_EQ(due_after(Edit().create("groups/a/History/1")), only);
  EXPECT_EQ(due_after(Edit().set("resources/x", resource::Message, "news")), only);
}

TEST(DirtyGroups, AnyOtherChangeConcernsAll) {
  for (const char* key : {"cluster", "nodes/1", "types/t", "groups", "resources/x/Parameters", "resources/z"})
    EXPECT_TRUE(due_after(Edit().set(key, "Any", "value")).contains("b")) << key;
  EXPECT_EQ(due_after(Edit().set("groups/a", group::Reason, "why"), Tree::NoticeDetail::nothing).size(), 2u);
}

TEST(DirtyGroups, FollowsWhatBelongsToWhom) {
  EXPECT_EQ(due_after(Edit().set("resources/x", resource::Group, "b")),
            (GroupIndex{{"a", {}}, {"b", {"x", "y"}}}));
  EXPECT_EQ(due_after(Edit().remove("resources/x")), (GroupIndex{{"a", {}}, {"b", {"y"}}}));
  EXPECT_TRUE(due_after(Edit().create("groups/c")).contains("c"));
}

}  // namespace
}  // namespace holdfast::core::failover
