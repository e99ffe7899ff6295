#include "model/configuration/configuration.h"

#include <gtest/gtest.h>

#include "core/commands/tests/test_cluster.h"
#include "model/configuration/backup.h"
#include "model/configuration/past.h"
#include "model/properties/secrets.h"
#include "model/schema/schema.h"

namespace holdfast::core {
namespace {

using namespace testing_cluster;

// Does the work of `holdfast apply` on a cluster whose resources are all offline.
void lead(Tree& tree, const Configuration& to) {
  api::Apply apply;
  for (auto& command : difference(configuration_of(tree), to)) *apply.add_commands() = std::move(command);
  if (apply.commands().empty()) return;
  auto plan = plan_apply(tree, apply, context());
  ASSERT_TRUE(plan) << plan.error().text();
  ASSERT_TRUE(tree.check(plan->transaction));
  testing_cluster::apply(tree, plan->transaction);
}

Tree offline_cluster() {
  Tree tree = small_cluster();
  using C = api::Command;
  EXPECT_TRUE(run(tree, Asked(C::GROUP_OFFLINE, "web")));
  for (const char* name : {"resources/disk", "resources/fs", "resources/ip"})
    testing_cluster::apply(tree, Edit().set(name, "State", uint64_t{3}).done());
  return tree;
}

TEST(Configuration, WhatWasWithheldStaysAsItIs) {
  const std::string hidden(secret_shown);
  const auto with = [](std::vector<std::string> environment, const std::string& password) {
    Configuration out;
    out.groups["web"];
    out.resources["app"] = {{"Group", text_value("web")},
                            {"Type", text_value("generic-program")},
                            {"Environment", list_value(std::move(environment))},
                            {"Password", text_value(password)}};
    return out;
  };
  const auto now = with({"A=1", "DB_PASSWORD=x"}, "y");
  EXPECT_TRUE(difference(now, with({"A=1", "DB_PASSWORD=" + hidden}, hidden)).empty());
  const auto changes = difference(now, with({"A=2", "DB_PASSWORD=" + hidden}, hidden));
  ASSERT_EQ(changes.size(), 1u);
  ASSERT_EQ(changes[0].properties_size(), 1);
  EXPECT_EQ(changes[0].properties(0).list(0), "A=2");
  EXPECT_EQ(changes[0].properties(0).list(1), "DB_PASSWORD=x");
}

// Has secrets in whole values, in list items and in the URL of a LUN.
Tree cluster_with_secrets() {
  Tree tree = offline_cluster();
  using C = api::Command;
  auto app = Asked(C::RESOURCE_CREATE, "app")
                 .with("Group", "web")
                 .with("Type", "generic-program")
                 .with("CommandLine", "/bin/app")
                 .with("Environment", "A=1,B=2");
  EXPECT_TRUE(run(tree, app));
  auto own = Asked(C::RESOURCE_CREATE, "own")
                 .with("Group", "web")
                 .with("Type", "plugin")
                 .with("Password", "s3cret")
                 .with("Options", "");
  const auto options = own.command.mutable_properties()->rbegin();
  options->set_is_list(true);
  for (const char* item : {"x_key=1", "x_key=2", "y=3"}) options->add_list(item);
  EXPECT_TRUE(run(tree, own.force()));
  EXPECT_TRUE(
      run(tree, Asked(C::RESOURCE_SET, "disk").with("Device", "iscsi://me:pw@192.0.2.5/iqn.x/1").force()));
  return tree;
}

// Returns the tree as a non-administrator sees it.
Tree as_everybody_sees(const Tree& tree) {
  Tree out = tree;
  Edit hide;
  tree.visit("resources", [&](const std::string& path, const Tree::Key& key) {
    for (const auto& [name, value] : key.values) hide.set(path, name, for_everybody(tree, path, name, value));
    return true;
  });
  testing_cluster::apply(out, hide.done());
  return out;
}

TEST(Configuration, AnExportOfAnybodyTakesNothingAway) {
  const Tree tree = cluster_with_secrets(), seen = as_everybody_sees(tree);
  EXPECT_EQ(withheld_in(seen), (std::vector<std::string>{"Environment of app", "Device of disk",
                                                         "Options of own", "Password of own"}));
  EXPECT_TRUE(withheld_in(tree).empty());
  disk::Backup backup;
  *backup.mutable_state()->mutable_tree() = seen.to_proto();
  const auto read = decode_backup(encode_backup(backup));
  EXPECT_TRUE(read) << read.error().text();
  for (const char* secret : {"A=1", "s3cret", "x_key=1", "pw"})
    EXPECT_EQ(seen.to_proto().SerializeAsString().find(secret), std::string::npos) << secret;
  auto wanted = configuration_of(seen);
  EXPECT_TRUE(difference(configuration_of(tree), wanted).empty());
  // Earlier releases exported a hidden list as text. The user may also add an item.
  wanted.resources["app"]["Environment"] = text_value(std::string(secret_shown));
  EXPECT_TRUE(difference(configuration_of(tree), wanted).empty());
  wanted.resources["app"]["Environment"] = list_value({std::string(secret_shown), "C=3"});
  const auto more = difference(configuration_of(tree), wanted);
  ASSERT_EQ(more.size(), 1u);
  EXPECT_EQ(describe(more[0]), "set resource 'app': Environment=A=1,B=2,C=3");
}

TEST(Configuration, WhatWasWithheldIsNoValueOfANewResource) {
  const Tree tree = cluster_with_secrets();
  const auto wanted = configuration_of(as_everybody_sees(tree));
  for (const char* name : {"app", "own", "disk"}) {
    Tree without = tree;
    for (const char* gone : {"fs", "ip"})
      testing_cluster::apply(without, Edit().remove(resource_path(gone)).done());
    testing_cluster::apply(without, Edit().remove(resource_path(name)).done());
    api::Apply apply;
    for (auto& command : difference(configuration_of(without), wanted))
      if (command.object() == name) *apply.add_commands() = std::move(command);
    const auto plan = plan_apply(without, apply, context());
    ASSERT_FALSE(plan) << name;
    EXPECT_NE(plan.error().message.find("export"), std::string::npos) << plan.error().text();
  }
}

TEST(Configuration, HoldsWhatPeopleDecide) {
  const auto read = configuration_of(small_cluster());
  EXPECT_EQ(read.groups.at("web").count("Owner"), 0u);
  EXPECT_EQ(display(read.groups.at("web").at("PreferredOwners")), "n1,n3");
  EXPECT_EQ(display(read.resources.at("fs").at("MountPoint")), "/srv");
  EXPECT_EQ(display(read.resources.at("fs").at("Type")), "filesystem");
  EXPECT_EQ(read.resources.at("disk").count("State"), 0u);
}

TEST(Configuration, TheSameNeedsNothing) {
  const auto read = configuration_of(small_cluster());
  EXPECT_TRUE(difference(read, read).empty());
}

TEST(Configuration, OfNothingBuildsAllOfItInALegalOrder) {
  Tree tree = offline_cluster();
  const auto wanted = configuration_of(tree);
  lead(tree, {});
  EXPECT_TRUE(tree.children("resources").empty());
  EXPECT_TRUE(tree.children("groups").empty());
  lead(tree, wanted);
  EXPECT_TRUE(difference(configuration_of(tree), wanted).empty());
  EXPECT_TRUE(difference(wanted, configuration_of(tree)).empty());
  EXPECT_TRUE(check_schema(tree));
}

TEST(Configuration, WhatIsNeededIsExchanged) {
  Tree tree = offline_cluster();
  auto wanted = configuration_of(tree);
  // "fs" gets a new disk, and the old disk is deleted.
  wanted.resources["disk2"] = wanted.resources["disk"];
  wanted.resources.erase("disk");
  wanted.resources["disk2"]["Device"] = text_value("naa.6000");
  wanted.resources["fs"]["Dependencies"] = list_value({"disk2"});
  wanted.groups["db"]["Dependencies"] = list_value({"web"});
  lead(tree, wanted);
  EXPECT_EQ(tree.list("resources/fs", "Dependencies"), std::vector<std::string>{"disk2"});
  EXPECT_TRUE(difference(configuration_of(tree), wanted).empty());
}

TEST(Configuration, HistoryLeadsBack) {
  Tree tree = offline_cluster();
  const auto at_first = configuration_of(tree);
  std::vector<tree::PastUpdate> history;
  const auto apply_and_note = [&](const Asked& asked) {
    auto plan = plan_command(tree, asked.command, context());
    ASSERT_TRUE(plan) << plan.error().text();
    wire::Update update;
    update.set_sequence(next_sequence(tree));
    auto past = past_of(update, tree.apply(plan->transaction, Sequence{update.sequence()}));
    ASSERT_TRUE(past.configuration);
    EXPECT_FALSE(past.applications);
    history.push_back(*past.configuration);
  };
  using C = api::Command;
  apply_and_note(Asked(C::RESOURCE_SET, "fs").with("MountPoint", "/data"));
  apply_and_note(Asked(C::RESOURCE_DELETE, "ip"));
  apply_and_note(Asked(C::GROUP_CREATE, "new"));
  apply_and_note(Asked(C::GROUP_SET, "db").with("FailoverThreshold", "7"));
  Tree back = tree;
  for (auto update = history.rbegin(); update != history.rend(); ++update) take_back(*update, &back);
  EXPECT_TRUE(difference(configuration_of(back), at_first).empty());
  EXPECT_TRUE(difference(at_first, configuration_of(back)).empty());
  lead(tree, at_first);
  EXPECT_EQ(tree.text("resources/fs/Parameters", "MountPoint"), "/srv");
  EXPECT_FALSE(tree.exists("groups/new"));
  EXPECT_TRUE(tree.exists("resources/ip"));
}

// An apply or a rollback is a single update, so it must fit the limits of a transaction.
TEST(Configuration, AThousandGroupsFitIntoOneUpdate) {
  Configuration wanted = configuration_of(offline_cluster());
  for (int group = 0; group < 1000; ++group) {
    const std::string name = "g" + std::to_string(group);
    wanted.groups[name]["PreferredOwners"] = list_value({"n1"});
    for (int i = 0; i < 4; ++i)
      wanted.resources[name + "-" + std::to_string(i)] = {{"Group", text_value(name)},
                                                          {"Type", text_value("generic-program")},
                                                          {"CommandLine", text_value("/bin/app")}};
  }
  const Tree tree = offline_cluster();
  api::Apply apply;
  for (auto& command : difference(configuration_of(tree), wanted)) *apply.add_commands() = std::move(command);
  ASSERT_EQ(apply.commands_size(), 5000);
  const auto plan = plan_apply(tree, apply, context());
  ASSERT_TRUE(plan) << plan.error().text();
  EXPECT_LT(static_cast<size_t>(plan->transaction.preconditions_size()), TreeLimits::preconditions_max / 4);
}

TEST(Past, ChangesBetweenTwoTreesLeadFromOneToTheOther) {
  const Tree before = small_cluster();
  Tree after = offline_cluster();
  ASSERT_TRUE(run(after, Asked(api::Command::RESOURCE_DELETE, "ip")));
  wire::Update update;
  auto past = past_of(update, changes_between(before, after));
  ASSERT_TRUE(past.configuration);
  take_back(*past.configuration, &after);
  EXPECT_TRUE(difference(configuration_of(after), configuration_of(before)).empty());
  EXPECT_TRUE(changes_between(before, before).empty());
}

// A file must select the same disk on whichever node it is applied.
TEST(Configuration, AFileMeansTheDiskThatItMeantAtFirst) {
  Tree tree = small_cluster();
  auto file = configuration_of(tree);
  file.resources.at("disk")["Device"] = text_value("/dev/sdb");
  const auto apply_here = [&] {
    Configuration wanted = file;
    keep_given_disks(tree, &wanted);
    return difference(configuration_of(tree), wanted);
  };
  EXPECT_EQ(apply_here().size(), 1u) << "the name is not resolved yet";
  ASSERT_TRUE(
      run(tree, Asked(api::Command::RESOURCE_SET, "disk").with("Device", "/dev/sdb").found("naa.6000")));
  EXPECT_TRUE(apply_here().empty());
  ASSERT_TRUE(run(tree, Asked(api::Command::RESOURCE_SET, "disk").with("Device", "naa.7000")));
  const auto back = apply_here();
  ASSERT_EQ(back.size(), 1u);
  EXPECT_EQ(describe(back[0]), "set resource 'disk': Device=naa.6000");
}

TEST(Configuration, ADatabaseKnowsWhichDiskRan) {
  Tree tree = small_cluster();
  testing_cluster::apply(
      tree, Edit()
                .set("resources/disk/Parameters", "Device", "/dev/sdb")
                .set("resources/disk", "Published", std::vector<std::string>{"Identity=naa.5000"})
                .done());
  auto then = configuration_of(tree);
  keep_given_disks(tree, &then);
  EXPECT_EQ(display(then.resources.at("disk").at("Device")), "naa.5000");
}

}  // namespace
}  // namespace holdfast::core
