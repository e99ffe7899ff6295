#include "model/database/tree.h"

#include <gtest/gtest.h>

#include <random>

#include "model/properties/fields.h"
#include "proto/disk.pb.h"

namespace holdfast::core {
namespace {

TEST(Tree, AppliesAndNotifies) {
  Tree tree;
  auto edit = Edit()
                  .create("groups/web")
                  .set("groups/web", "Owner", uint64_t{2})
                  .set("groups/web", "Preferred", std::vector<std::string>{"n1", "n2"});
  ASSERT_TRUE(tree.check(edit.done()));
  auto notices = tree.apply(edit.done(), Sequence{1});
  ASSERT_EQ(notices.size(), 4u);  // groups, groups/web, Owner, Preferred
  EXPECT_EQ(tree.number("groups/web", "Owner"), 2u);
  EXPECT_EQ(tree.list("groups/web", "Preferred").size(), 2u);
  EXPECT_TRUE(tree.apply(edit.done(), Sequence{2}).empty()) << "the same values again change nothing";
  EXPECT_EQ(tree.find("groups/web")->changed_at, 1u);
  tree.check_invariants();
}

TEST(Tree, SiblingsWithLongerNamesAreNotBelow) {
  Tree tree;
  tree.apply(Edit().create("a/b").create("a/b-c").create("a/b/d").done(), Sequence{1});
  EXPECT_EQ(tree.subtree("a/b"), (std::vector<std::string>{"a/b", "a/b/d"}));
  EXPECT_EQ(tree.children("a"), (std::vector<std::string>{"b", "b-c"}));
  tree.apply(Edit().remove("a/b").done(), Sequence{2});
  EXPECT_TRUE(tree.exists("a/b-c"));
  EXPECT_FALSE(tree.exists("a/b/d"));
}

TEST(Tree, PreconditionsJudge) {
  Tree tree;
  tree.apply(Edit().set("k", "v", "one").done(), Sequence{5});
  EXPECT_TRUE(tree.check(Edit().require_equal("k", "v", text_value("one")).done()));
  auto bad = tree.check(Edit().require_equal("k", "v", text_value("two")).done());
  ASSERT_FALSE(bad);
  EXPECT_EQ(bad.error().code, ErrorCode::conflict);
  EXPECT_TRUE(tree.check(Edit().require_unset("k", "w").done()));
  EXPECT_TRUE(tree.check(Edit().require_unchanged("k", Sequence{5}).done()));
  EXPECT_FALSE(tree.check(Edit().require_unchanged("k", Sequence{4}).done()));
  EXPECT_FALSE(tree.check(Edit().require_absent("k").done()));
}

TEST(Tree, AKeyIsUnchangedWhenNothingBelowItChanged) {
  Tree tree;
  tree.apply(Edit().set("a/b/c", "v", "1").create("a/b-c").create("d").done(), Sequence{5});
  tree.apply(Edit().set("a/b/c", "v", "2").done(), Sequence{6});
  tree.apply(Edit().set("a/b-c", "v", "2").done(), Sequence{7});
  const auto judge = [](const Tree& judged, const char* key, uint64_t since) {
    return judged.check(Edit().require_unchanged(key, Sequence{since}).done());
  };
  Tree loaded;
  ASSERT_TRUE(loaded.load(tree.to_proto()));
  for (const Tree* each : {&tree, &loaded}) {
    EXPECT_TRUE(judge(*each, "a/b", 6));
    EXPECT_EQ(judge(*each, "a/b", 5).error().message, "'a/b/c' was changed by update 6, after update 5");
    EXPECT_TRUE(judge(*each, "a", 7));
    EXPECT_FALSE(judge(*each, "a", 6));
    EXPECT_FALSE(judge(*each, "", 6));
    EXPECT_TRUE(judge(*each, "", 7));
    EXPECT_TRUE(judge(*each, "d", 5));
    EXPECT_TRUE(judge(*each, "none", 0));
  }
  tree.apply(Edit().remove("a/b/c").done(), Sequence{8});
  EXPECT_FALSE(judge(tree, "a/b", 7));
  EXPECT_FALSE(judge(tree, "a", 7));
}

// A tree that does not fit in a checkpoint prevents log truncation, which eventually blocks all updates.
TEST(Tree, TinyValuesCountAsTheyAreWritten) {
  Tree tree;
  Status room;
  for (uint64_t key = 1; room; ++key) {
    Edit edit;
    for (int i = 0; i < 20'000; ++i) edit.set("apps/" + std::to_string(key), std::to_string(i), uint64_t{1});
    room = tree.check(edit.done());
    if (room) tree.apply(edit.done(), Sequence{key});
  }
  EXPECT_EQ(room.error().code, ErrorCode::full);
  const size_t written = tree.to_proto().ByteSizeLong();
  EXPECT_LE(written, tree.bytes());
  EXPECT_LE(tree.bytes(), TreeLimits::application_bytes_max);
  EXPECT_GT(written, TreeLimits::application_bytes_max / 2);
  EXPECT_TRUE(tree.check(Edit().set("groups/web", "Owner", uint64_t{1}).done()));
}

TEST(Tree, OversizedByAnEarlierReleaseStillWorks) {
  tree::Tree stored;
  for (int key = 0; key < 12; ++key) {
    auto* k = stored.add_keys();
    k->set_path("apps/" + std::to_string(key));
    for (int i = 0; i < 16; ++i)
      (*k->mutable_values())[std::to_string(i)] = text_value(std::string(TreeLimits::value_bytes_max, 'x'));
  }
  Tree tree;
  ASSERT_TRUE(tree.load(stored));
  ASSERT_GT(tree.bytes(), TreeLimits::tree_bytes_max);
  EXPECT_TRUE(tree.check(Edit().set("groups/web", "Owner", uint64_t{1}).done()));
  EXPECT_TRUE(tree.check(Edit().set("apps/1", "1", "smaller").done()));
  EXPECT_TRUE(tree.check(Edit().remove("apps/1").done()));
  EXPECT_EQ(tree.check(Edit().set("apps/1", "new", "more").done()).error().code, ErrorCode::full);
}

TEST(Tree, RefusesMalformed) {
  Tree tree;
  for (const char* key : {"", "/a", "a/", "a//b", "..", "a/ b", "a\nb"})
    EXPECT_FALSE(tree.check(Edit().create(key).done())) << key;
  EXPECT_FALSE(tree.check(Edit().set("k", "v", Value()).done()));
  EXPECT_EQ(tree.check(Edit().set("k", "v", std::string(65537, 'x')).done()).error().code, ErrorCode::full);
}

TEST(Tree, SurvivesProtoRoundTrip) {
  Tree tree;
  tree.apply(Edit().set("a", "x", "1").done(), Sequence{1});
  tree.apply(Edit().set("a/b", "y", uint64_t{7}).set("a/b", "z", std::vector<std::string>{}).done(),
             Sequence{2});
  Tree copy;
  ASSERT_TRUE(copy.load(tree.to_proto()));
  EXPECT_EQ(copy.digest(), tree.digest());
  EXPECT_EQ(copy.bytes(), tree.bytes());
  copy.apply(Edit().set("a", "x", "2").done(), Sequence{3});
  EXPECT_NE(copy.digest(), tree.digest());
}

TEST(Tree, IsSerializedWithoutAMessage) {
  Tree tree, copy;
  tree.apply(Edit().set("a", "", "skipped").set("a", "x", std::string(300, 'x')).create("bare").done(),
             Sequence{1});
  tree.apply(Edit().set("a/b", "y", uint64_t{0}).set("a/b", "z", std::vector<std::string>{}).done(),
             Sequence{200});
  disk::Checkpoint checkpoint;
  ASSERT_TRUE(checkpoint.ParseFromString(tree.serialized_as_field(disk::Checkpoint::kTreeFieldNumber)));
  ASSERT_TRUE(copy.load(checkpoint.tree()));
  EXPECT_EQ(copy.digest(), tree.digest());
}

// These names sort before, between and after a key and its children.
TEST(Tree, DeletesNoKeyWithASimilarName) {
  Tree tree, others;
  Edit similar;
  for (const char* key : {"p/a-b/c", "p/a.b", "p/a0", "p/ab/c", "p/A"}) similar.set(key, "v", "1");
  others.apply(similar.done(), Sequence{1});
  tree.apply(similar.set("p/a/b/c", "v", "1").set("p/a/ü", "v", "1").remove("p/a").done(), Sequence{1});
  EXPECT_EQ(tree.subtree(""), others.subtree(""));
  EXPECT_EQ(tree.bytes(), others.bytes());
  tree.apply(Edit().set("p/a", "v", "1").remove("p").set("p/a", "w", "2").done(), Sequence{2});
  EXPECT_EQ(tree.subtree(""), (std::vector<std::string>{"p", "p/a"}));
  EXPECT_EQ(tree.key("p/a").values.size(), 1u);
}

// All members must compute the same size, or they would disagree about the limits.
TEST(Tree, AKeyThatIsThereTwiceCountsOnce) {
  Tree tree, once, twice;
  tree.apply(Edit().set("a", "x", "1").done(), Sequence{1});
  auto proto = tree.to_proto("a");
  ASSERT_TRUE(once.load(proto));
  *proto.add_keys() = proto.keys(0);
  ASSERT_TRUE(twice.load(proto));
  EXPECT_EQ(twice.digest(), once.digest());
  EXPECT_EQ(twice.bytes(), once.bytes());
}

TEST(Tree, KnowsTheResourcesOfAGroupAfterAnyChange) {
  const std::vector<std::string> keys = {"resources",     "resources/a",
                                         "resources/a-b", "resources/a/Parameters",
                                         "resources/c",   "other/a"},
                                 groups = {"g", "g2", "h"};
  std::mt19937 random(1);
  Tree tree;
  for (uint64_t step = 1; step < 3000; ++step) {
    const std::string &key = keys[random() % keys.size()], &group = groups[random() % groups.size()];
    const Edit edits[] = {
        Edit().set(key, resource::Group, group), Edit().remove(key).set(key, resource::Group, group),
        Edit().set(key, resource::Type, group),  Edit().set(key, "Group", step),
        Edit().unset(key, resource::Group),      Edit().remove(key)};
    tree.apply(edits[random() % std::size(edits)].done(), Sequence{step});
    if (step % 50 == 0) {
      ASSERT_TRUE(tree.load(tree.to_proto()));
    }
    tree.check_invariants();
    auto expected = tree.children("resources");
    std::erase_if(expected,
                  [&](const auto& name) { return tree.get(resource_path(name), resource::Group) != group; });
    ASSERT_EQ(tree.resources_of(group), expected) << "step " << step;
  }
}

}  // namespace
}  // namespace holdfast::core
