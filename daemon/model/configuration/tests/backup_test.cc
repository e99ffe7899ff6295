#include "model/configuration/backup.h"

#include <gtest/gtest.h>

#include "base/crc32c.h"
#include "core/commands/tests/test_cluster.h"
#include "model/configuration/machines.h"
#include "model/configuration/rebuild.h"
#include "model/fencing/resets.h"
#include "model/lun/lineage.h"
#include "model/lun/store.h"
#include "model/properties/fields.h"

namespace holdfast::core {
namespace {

using testing_cluster::small_cluster;

disk::Backup sample() {
  disk::Backup backup;
  backup.mutable_state()->set_sequence(7);
  *backup.mutable_state()->mutable_tree() = small_cluster().to_proto();
  return backup;
}

TEST(Backup, DamageIsFound) {
  const std::string good = encode_backup(sample());
  ASSERT_TRUE(decode_backup(good)) << decode_backup(good).error().text();
  for (size_t i = 0; i < good.size(); i += 1 + i / 50) {
    std::string bad = good;
    bad[i] = static_cast<char>(bad[i] ^ 4);
    if (i == 10 || i == 11) continue;  // reserved bytes
    EXPECT_FALSE(decode_backup(bad)) << i;
    EXPECT_FALSE(decode_backup(good.substr(0, i))) << i;
  }
}

TEST(Backup, FilesAreThoseThatItsDatabaseNames) {
  auto backup = sample();
  EXPECT_EQ(encode_backup(backup)[8], 1) << "an older release reads it";
  const std::string content = "an archive";
  Tree tree = small_cluster();
  FileVersion version;
  version.place = {0, content.size()};
  version.crc = crc32c(content.data(), content.size());
  Edit edit;
  add_version(tree, "fs", version, 5, &edit);
  tree.apply(edit.done(), Sequence{99});
  *backup.mutable_state()->mutable_tree() = tree.to_proto();
  auto* files = backup.add_files();
  files->set_resource("fs");
  files->set_version(1);
  files->set_data(content);
  std::string bytes = encode_backup(backup);
  EXPECT_EQ(bytes[8], 2) << "an older release would lose them, so it must refuse";
  const auto read = decode_backup(bytes);
  ASSERT_TRUE(read) << read.error().text();
  EXPECT_EQ(read->files(0).data(), content);
  bytes[8] = 3;
  EXPECT_EQ(decode_backup(bytes).error().code, ErrorCode::version);
  files->set_data("another");
  EXPECT_EQ(decode_backup(encode_backup(backup)).error().code, ErrorCode::corrupt);
  files->set_data(content);
  files->set_version(2);
  EXPECT_EQ(decode_backup(encode_backup(backup)).error().code, ErrorCode::corrupt);
}

TEST(Backup, UnsoundDatabaseIsRefused) {
  auto backup = sample();
  Tree tree = small_cluster();
  tree.apply(Edit().set("resources/fs", "Group", "nowhere").done(), Sequence{99});
  *backup.mutable_state()->mutable_tree() = tree.to_proto();
  EXPECT_FALSE(decode_backup(encode_backup(backup)));
}

TEST(Backup, NodesGetOtherNames) {
  auto then = configuration_of(small_cluster());
  then.cluster["FenceOptions"] = list_value({"ip=::1", "n1:plug=1", "n3:plug=3"});
  const auto warnings = fit_to_machines(&then, small_cluster(), {}, {{"n1", "db1"}, {"n3", ""}});
  ASSERT_EQ(warnings.size(), 1U);
  EXPECT_TRUE(warnings.front().starts_with("The fence settings come from another cluster"));
  EXPECT_EQ(display(then.cluster["FenceOptions"]), display(list_value({"ip=::1", "db1:plug=1"})));
  EXPECT_EQ(display(then.groups["web"]["PreferredOwners"]), "db1");
  EXPECT_EQ(display(then.resources["disk"]["PossibleOwners"]), "db1");
}

TEST(Backup, ARebuildKeepsTheLevelAndTheResetPromisesOfTheReplica) {
  Tree tree = small_cluster();
  tree.apply(Edit()
                 .set("cluster", cluster::FunctionalLevel, 5)
                 .set("groups/web", group::Owner, 3)
                 .set("groups/web", group::Generation, 9)
                 .set("groups/web", group::ResetGeneration, 9)
                 .set("groups/web", group::ResetTimeout, 60)
                 .done(),
             Sequence{99});
  disk::Checkpoint replica;
  replica.set_sequence(99);
  *replica.mutable_tree() = tree.to_proto();
  std::vector<std::string> notes;
  ASSERT_TRUE(
      tree.load(with_current_members(sample().state(), &replica, NodeId{1}, false, &notes).value().tree()));
  prepare_rebuilt_database({}, 1000, Sequence{7}, &tree);
  EXPECT_EQ(tree.get("cluster", cluster::FunctionalLevel), 5U);
  EXPECT_EQ(groups_promised_by(tree, NodeId{3}), std::vector<std::string>{"web"});
}

TEST(Backup, ARebuildKeepsTheEvictionsOfBothHistories) {
  const auto history = [](uint64_t start, uint64_t evicted, uint64_t sequence) {
    Tree tree = small_cluster();
    for (const NodeId node : node_ids(tree))
      tree.apply(Edit().set(node_path(node), node::Fingerprint, std::to_string(node.value)).done(),
                 Sequence{1});
    tree.apply(add_start_marker(tree, start, {}), Sequence{10});
    tree.apply(Edit().remove(node_path(NodeId{evicted})).create("revoked/" + std::to_string(evicted)).done(),
               Sequence{11});
    disk::Checkpoint state;
    state.set_sequence(sequence);
    *state.mutable_tree() = tree.to_proto();
    return state;
  };
  for (const uint64_t sequence : {15U, 25U}) {
    const disk::Checkpoint replica = history(200, 2, sequence);
    std::vector<std::string> notes;
    Tree tree;
    ASSERT_TRUE(tree.load(
        with_current_members(history(100, 3, 20), &replica, NodeId{1}, false, &notes).value().tree()));
    EXPECT_EQ(node_ids(tree), NodeSet::of(NodeId{1}));
    EXPECT_EQ(tree.children("revoked"), (std::vector<std::string>{"2", "3"}));
  }
}

TEST(Backup, OneGroupComesBackAlone) {
  const auto then = configuration_of(small_cluster());
  auto present = then;
  present.groups.erase("web");
  for (const char* name : {"disk", "fs", "ip"}) present.resources.erase(name);
  present.groups["db"]["FailoverThreshold"] = number_value(77);
  auto wanted = with_group_of(then, "web", present);
  ASSERT_TRUE(wanted);
  EXPECT_EQ(wanted->resources.count("fs"), 1u);
  EXPECT_EQ(wanted->groups["db"]["FailoverThreshold"].number(), 77u);
  EXPECT_EQ(with_group_of(then, "nowhere", present).error().code, ErrorCode::not_found);
  present.resources["fs"] = then.resources.at("dbd");
  EXPECT_EQ(with_group_of(then, "web", present).error().code, ErrorCode::already_exists);
}

}  // namespace
}  // namespace holdfast::core
