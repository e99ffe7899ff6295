#include "core/failover/placement/agenda.h"

#include <gtest/gtest.h>

namespace holdfast::core::failover {
namespace {

// Returns the dirty groups after a change. Group a has resource x, and group b has y.
GroupIndex due_after(const Edit& edit, Tree::Tell tell = Tree::Tell::everything) {
  Edit begin;
  begin.create("groups/a").create("groups/b").create("resources/x/Parameters").create("nodes/1");
  begin.set("resources/x", resource::Group, "a").set("resources/y", resource::Group, "b");
  Tree tree;
  tree.apply(begin.done(), Sequence{1});
  Agenda agenda;
  EXPECT_EQ(agenda.take(tree).size(), 2u);
  agenda.add_changed(tree, tree.apply(edit.done(), Sequence{2}, tell));
  GroupIndex due = agenda.take(tree);
  EXPECT_EQ(agenda.groups(), index_groups(tree));
  EXPECT_TRUE(agenda.take(tree).empty());
  return due;
}

TEST(Agenda, AChangeWithinAGroupConcernsItAlone) {
  const GroupIndex only{{"a", {"x"}}};
  EXPECT_EQ(due_after(Edit().set("groups/a", group::Reason, "why")), only);
  EXPECT_EQ(due_after(Edit().create("groups/a/History/1")), only);
  EXPECT_EQ(due_after(Edit().set("resources/x", resource::Message, "news")), only);
}

TEST(Agenda, AnyOtherChangeConcernsAll) {
  for (const char* key : {"cluster", "nodes/1", "types/t", "groups", "resources/x/Parameters", "resources/z"})
    EXPECT_TRUE(due_after(Edit().set(key, "Any", "value")).contains("b")) << key;
  EXPECT_EQ(due_after(Edit().set("groups/a", group::Reason, "why"), Tree::Tell::nothing).size(), 2u);
}

TEST(Agenda, FollowsWhatBelongsToWhom) {
  EXPECT_EQ(due_after(Edit().set("resources/x", resource::Group, "b")),
            (GroupIndex{{"a", {}}, {"b", {"x", "y"}}}));
  EXPECT_EQ(due_after(Edit().remove("resources/x")), (GroupIndex{{"a", {}}, {"b", {"y"}}}));
  EXPECT_TRUE(due_after(Edit().create("groups/c")).contains("c"));
}

}  // namespace
}  // namespace holdfast::core::failover
