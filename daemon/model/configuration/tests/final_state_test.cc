// Tests that a change of the configuration depends only on its final state.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "core/commands/tests/random_configuration.h"
#include "core/commands/tests/test_cluster.h"
#include "model/configuration/backup.h"
#include "model/configuration/expected.h"
#include "model/configuration/past.h"
#include "model/lun/store.h"
#include "model/properties/fields.h"
#include "model/schema/schema.h"

namespace holdfast::core {
namespace {

using ::testing::HasSubstr;
using testing_cluster::Asked;

// Lists all settings, apart from the wanted states, which only creation applies.
std::string settings_text(const Configuration& configuration) {
  std::string text;
  const std::map<std::string, Settings> cluster{{"", configuration.cluster}};
  for (const auto* objects :
       {&cluster, &configuration.types, &configuration.groups, &configuration.resources})
    for (const auto& [object, settings] : *objects) {
      text += "[" + object + "]\n";
      for (const auto& [name, value] : settings)
        if (name != group::PersistentState) text += name + "=" + display(value) + "\n";
    }
  return text;
}

class FinalState : public ::testing::Test {
 protected:
  FinalState() { edit(Edit().set("cluster", cluster::FunctionalLevel, 4)); }

  void edit(const Edit& changes) { testing_cluster::apply(tree_, changes.done()); }
  void stop_web() {
    ASSERT_TRUE(run(tree_, Asked(api::Command::GROUP_OFFLINE, "web")));
    for (const auto& name : tree_.resources_of("web"))
      edit(Edit().unset(resource_path(name), resource::State));
  }
  Configuration present() const { return configuration_of(tree_); }

  // Returns the remark.
  Result<std::string> change_to(const Configuration& wanted, bool stored = false) {
    api::Apply changes = changes_between(present(), wanted);
    changes.set_stored(stored);
    if (changes.commands().empty()) return "";
    for (auto& command : *changes.mutable_commands()) expect_replaced_values(tree_, &command);
    HOLDFAST_TRY(const auto plan, plan_apply(tree_, changes, testing_cluster::context()));
    wire::Update update;
    update.set_sequence(testing_cluster::next_sequence(tree_));
    last_update_ = *past_of(update, tree_.apply(plan.transaction, Sequence{update.sequence()})).configuration;
    return plan.remark;
  }
  void reach(const Configuration& wanted, bool stored = false) {
    const auto changed = change_to(wanted, stored);
    ASSERT_TRUE(changed) << changed.error().text();
    ASSERT_EQ(settings_text(present()), settings_text(wanted));
    const Status valid = check_schema(tree_);
    ASSERT_TRUE(valid) << valid.error().text();
  }
  std::string refusal(const Configuration& wanted, bool stored = false) {
    const auto changed = change_to(wanted, stored);
    return changed ? "accepted" : changed.error().text();
  }
  uint64_t next_key(const std::string& disk) const {
    const Tree::Key& key = tree_.key(resource_path(disk));
    const Tree::Key& group = tree_.key(group_path(key.get(resource::Group)));
    return group.get(group::Generation) + (group.get(group::Owner) == 0 ? 1 : 0) +
           key.get(resource::KeyOffset);
  }
  static Settings disk_in(const std::string& group, const std::string& device) {
    return {
        {"Group", text_value(group)}, {"Type", text_value("physical-disk")}, {"Device", text_value(device)}};
  }

  Tree tree_ = testing_cluster::small_cluster();
  tree::PastUpdate last_update_;
};

TEST_F(FinalState, AnyConfigurationLeadsToAnyOtherAndBack) {
  stop_web();
  const Tree start = tree_;
  for (uint64_t seed = 1; seed <= 1000 && !HasFailure(); ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    tree_ = start;
    testing_cluster::RandomConfiguration random(seed);
    const Configuration first = random.next();
    const Configuration second = random.next();
    reach(first);
    disk::Backup backup;
    *backup.mutable_state()->mutable_tree() = tree_.to_proto();

    reach(second);
    Tree earlier = tree_;
    take_back(last_update_, &earlier);
    reach(configuration_of(earlier), true);
    ASSERT_EQ(settings_text(present()), settings_text(first)) << "rollback";

    reach(second);
    const auto decoded = decode_backup(encode_backup(backup));
    ASSERT_TRUE(decoded && earlier.load(decoded->state().tree()));
    reach(configuration_of(earlier), true);
    ASSERT_EQ(settings_text(present()), settings_text(first)) << "restore";

    reach(second);
    reach(with_commands(present(), changes_between(second, first).commands()), true);
    ASSERT_EQ(settings_text(present()), settings_text(first)) << "undo";
  }
}

TEST_F(FinalState, SwappedDisksGetKeysAboveBothOldKeys) {
  stop_web();
  Configuration wanted = present();
  wanted.resources["zdisk"] = disk_in("db", "naa.6000");
  reach(wanted);
  edit(Edit().set("groups/db", group::Owner, 2).set("groups/db", group::Generation, 50));
  std::swap(wanted.resources["disk"]["Device"], wanted.resources["zdisk"]["Device"]);
  reach(wanted);
  EXPECT_GT(next_key("disk"), 50U);
  EXPECT_GT(next_key("zdisk"), 4U);
}

TEST_F(FinalState, NamesTheResourceThatMustStop) {
  edit(Edit().set("resources/disk", resource::Published, std::vector<std::string>{"Identity=naa.5000"}));
  Configuration wanted = present();
  wanted.resources["disk"]["Device"] = text_value("naa.6000");
  wanted.resources["other"] = disk_in("db", "naa.5000");
  EXPECT_THAT(refusal(wanted), HasSubstr("holdfast resource offline disk"));
  wanted = present();
  wanted.resources["ip"]["Group"] = text_value("db");
  wanted.resources["ip"].erase("Dependencies");
  EXPECT_THAT(refusal(wanted), HasSubstr("holdfast resource offline ip"));
}

TEST_F(FinalState, RefusesAnInvalidConfigurationWithoutChangingOtherObjects) {
  stop_web();
  const auto refusal_of = [&](const std::function<void(Configuration&)>& change) {
    Configuration wanted = present();
    change(wanted);
    return refusal(wanted);
  };
  EXPECT_THAT(refusal_of([](auto& c) { c.resources["ip"]["Group"] = text_value("db"); }),
              HasSubstr("of group 'web'"));
  EXPECT_THAT(refusal_of([](auto& c) { c.resources.erase("disk"); }),
              HasSubstr("'disk', which does not exist"));
  EXPECT_THAT(refusal_of([](auto& c) { c.groups.erase("db"); }), HasSubstr("'dbd' still belong"));
  EXPECT_THAT(refusal_of([](auto& c) { c.groups["DB"]; }), HasSubstr("same name"));
  EXPECT_THAT(refusal_of([](auto& c) { c.resources["ip2"] = c.resources["ip"]; }), HasSubstr("same address"));
  EXPECT_THAT(refusal_of([](auto& c) { c.resources["ip"]["Address"] = text_value("192.0.2.2"); }),
              HasSubstr("node 'n2'"));
  EXPECT_THAT(refusal_of([](auto& c) { c.resources["ip"]["PossibleOwners"] = list_value({"n9"}); }),
              HasSubstr("unknown node"));
  EXPECT_THAT(refusal_of([](auto& c) {
                c.resources["crypt"] = {{"Group", text_value("web")},
                                        {"Type", text_value("luks")},
                                        {"VolumeName", text_value("v")},
                                        {"KeyFile", text_value("/etc/db/key")}};
                c.resources["dbd"]["CheckpointFiles"] = list_value({"/etc/db/"});
              }),
              HasSubstr("LUKS key"));
}

TEST_F(FinalState, AFlawIsOnlyAWarningIfItExistsOrWasStored) {
  Configuration wanted = present();
  wanted.resources["ip"]["PossibleOwners"] = list_value({"n2"});
  EXPECT_THAT(refusal(wanted), HasSubstr("no node could own group 'web'"));
  EXPECT_THAT(change_to(wanted, true).value_or(""), HasSubstr("Warning: no node could own"));
  wanted.groups["db"]["Description"] = text_value("unrelated");
  EXPECT_THAT(change_to(wanted).value_or(""), HasSubstr("Warning: no node could own"));
}

TEST_F(FinalState, TheWantedStateAppliesOnlyAtCreation) {
  Configuration wanted = present();
  wanted.resources["ip"]["PersistentState"] = number_value(0);
  wanted.groups["db"]["PersistentState"] = number_value(1);
  EXPECT_TRUE(difference(present(), wanted).empty());
  wanted.resources["spare"] = wanted.resources["ip"];
  wanted.resources["spare"]["Address"] = text_value("192.0.2.10");
  reach(wanted);
  EXPECT_EQ(without_implied_states(present()).resources["spare"]["PersistentState"].kind_case(),
            Value::kNumber);
  EXPECT_EQ(tree_.number("resources/spare", "PersistentState", 1), 0U);
  EXPECT_EQ(tree_.find_value("resources/ip", "PersistentState"), nullptr);
}

TEST_F(FinalState, AChangedValueIsAConflictThatShowsNoValue) {
  for (const std::string name : {"Description", "CommandLine"}) {
    api::Apply changes;
    api::Command& command = *changes.add_commands() =
        Asked(api::Command::RESOURCE_SET, "dbd").with(name, "/mine").command;
    expect_replaced_values(tree_, &command);
    const auto early_batch = plan_apply(tree_, changes, testing_cluster::context());
    const auto early = plan_expected_command(tree_, command, testing_cluster::context());
    ASSERT_TRUE(early && early_batch);
    ASSERT_TRUE(run(tree_, Asked(api::Command::RESOURCE_SET, "dbd").with(name, "/theirs")));
    EXPECT_FALSE(tree_.check(early->transaction));
    EXPECT_FALSE(tree_.check(early_batch->transaction));
    const auto late = plan_apply(tree_, changes, testing_cluster::context());
    ASSERT_FALSE(late);
    EXPECT_EQ(late.error().code, ErrorCode::conflict);
    EXPECT_THAT(late.error().text(), ::testing::Not(HasSubstr("theirs")));
  }
}

TEST_F(FinalState, ExpectedValuesDoNotCountTowardsTheSizeLimit) {
  Configuration wanted = present();
  for (const char letter : {'a', 'b'}) {
    for (int i = 0; i < 40; ++i)
      wanted.groups["g" + std::to_string(i)]["Description"] = text_value(std::string(60'000, letter));
    reach(wanted);
  }
}

TEST_F(FinalState, NoVersionDescribesARemovedPath) {
  const auto set_paths = [&](const std::string& paths) {
    ASSERT_TRUE(run(tree_, Asked(api::Command::RESOURCE_SET, "dbd").with("CheckpointFiles", paths)));
  };
  set_paths("/a,/b");
  Edit stored;
  add_version(tree_, "dbd", {.token = 77, .paths = {"/a", "/b"}}, 5, &stored);
  edit(stored);
  set_paths("/b,/a,/c");
  EXPECT_EQ(version_of(tree_, "dbd", 0)->lineage, 77U);
  set_paths("/b");
  set_paths("/a,/b");
  EXPECT_EQ(version_of(tree_, "dbd", 0)->paths, std::vector<std::string>{"/b"});
  EXPECT_NE(version_of(tree_, "dbd", 0)->lineage, 77U);
  Transaction raw = Edit().unset("resources/dbd", resource::CheckpointFiles).done();
  forget_removed_paths(tree_, &raw);
  testing_cluster::apply(tree_, raw);
  EXPECT_FALSE(version_of(tree_, "dbd", 0));
}

TEST_F(FinalState, ANewGroupDoesNotInheritThePlacesOfAnEvictedNode) {
  using Command = api::Command;
  const NodeSet members(3);
  ASSERT_TRUE(run(tree_, Asked(Command::GROUP_CREATE, "shop").with("PreferredOwners", "n3,n1")));
  ASSERT_TRUE(run(tree_, Asked(Command::NODE_EVICT, "n3").force(), members));
  ASSERT_TRUE(run(tree_, Asked(Command::GROUP_DELETE, "shop"), members));
  ASSERT_TRUE(run(tree_, Asked(Command::GROUP_CREATE, "shop").with("PreferredOwners", "n2"), members));
  ASSERT_TRUE(run(tree_,
                  Asked(Command::NODE_ADD, "n3")
                      .with("Addresses", "lan=192.0.2.3")
                      .with("Fingerprint", std::string(64, 'd')),
                  members));
  EXPECT_THAT(tree_.get("groups/shop", group::PreferredOwners), ::testing::ElementsAre("n2"));
  EXPECT_THAT(tree_.get("groups/web", group::PreferredOwners), ::testing::ElementsAre("n1", "n3"));
}

TEST(HistoryGap, IsReadFromTheEntriesOfAllReleases) {
  tree::PastUpdate entry;
  entry.set_sequence(20);
  EXPECT_FALSE(gap_of(entry));
  entry.set_several(true);
  for (const std::string& cause :
       {gap_cause(12, 20), std::string("while this node was away: updates 12 to 20")}) {
    entry.set_cause(cause);
    EXPECT_EQ(gap_of(entry).value_or(api::HistoryGap()).first(), 12U);
  }
  entry.set_first(14);
  EXPECT_EQ(gap_of(entry).value_or(api::HistoryGap()).first(), 14U);
}

}  // namespace
}  // namespace holdfast::core
