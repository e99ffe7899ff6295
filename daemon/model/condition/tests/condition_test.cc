// Tables of the facts about a resource and a group. "app" requires "db", which requires "base".
#include <gtest/gtest.h>

#include <tuple>

#include "model/condition/evidence.h"
#include "model/condition/group_condition.h"
#include "model/state/retries.h"

namespace holdfast::core::failover {
namespace {

using Setting = std::tuple<const char*, const char*, uint64_t>;  // key, name, value
using Kind = Hindrance::Kind;
constexpr const char *server = "resources/db", *db = "groups/db";
constexpr uint64_t offline = 3, failed = 4, starting = 129, stopping = 130;
const NodeSet both(3);

// All groups are online on node 1, unless the settings say otherwise.
Tree tree_with(const std::vector<Setting>& settings) {
  Edit edit;
  edit.set("cluster", "FunctionalLevel", uint64_t{6});
  for (const char* node : {"nodes/1", "nodes/2"}) edit.set(node, "Joins", uint64_t{1});
  for (const std::string name : {"app", "db", "base"}) {
    for (const char* value : {"Owner", "Generation", "PersistentState"})
      edit.set("groups/" + name, value, uint64_t{1});
    const std::string path = "resources/" + name;
    edit.set(path, "Group", name).set(path, "Type", std::string("generic-program"));
    edit.set(path, "State", uint64_t{2}).set(path, "StateGeneration", uint64_t{1});
  }
  edit.set("groups/app", group::Requires, std::vector<std::string>{"db"})
      .set(db, group::Requires, std::vector<std::string>{"base"});
  for (const auto& [key, name, value] : settings) edit.set(key, name, value);
  Tree tree;
  tree.apply(edit.done(), Sequence{1});
  return tree;
}

TEST(ResourceCondition, FollowsTheTable) {
  struct Row {
    const char* name;
    std::vector<Setting> settings;
    failover::Run run;
    bool fails_group, is_interrupted;
  };
  const Setting fails{server, "State", failed};
  for (const Row& row : std::vector<Row>{
           {"online", {}, failover::Run::online, false, false},
           {"offline", {{server, "State", offline}}, failover::Run::offline, false, false},
           {"first start", {{server, "State", starting}}, failover::Run::starting, false, false},
           {"restart",
            {{server, "State", starting}, {server, "Restarts", 1}},
            failover::Run::starting,
            false,
            true},
           {"stop", {{server, "State", stopping}}, failover::Run::stopping, false, true},
           {"earlier owner", {{db, "Generation", 2}}, failover::Run::offline, false, false},
           {"lost owner", {{db, "Owner", 3}}, failover::Run::offline, false, false},
           {"failure", {fails}, failover::Run::failed_with_group, true, true},
           {"RestartAction 0",
            {fails, {server, "RestartAction", 0}},
            failover::Run::failed_in_place,
            false,
            true},
           {"RestartAction 1",
            {fails, {server, "RestartAction", 1}},
            failover::Run::failed_in_place,
            false,
            true},
           {"RestartAction 1 after a move",
            {fails, {server, "RestartAction", 1}, {db, "ReturnTo", 2}, {db, "ReturnGeneration", 1}},
            failover::Run::failed_with_group,
            false,
            true},
           {"restart command",
            {fails, {server, "RestartRequest", 7}, {server, "RestartGeneration", 1}},
            failover::Run::failed_in_place,
            true,
            true},
           {"new resource", {fails, {server, "Unproven", 1}}, failover::Run::failed_in_place, false, false},
           {"maintenance",
            {fails, {server, "Maintenance", 1}},
            failover::Run::failed_with_group,
            true,
            false}}) {
    const Tree tree = tree_with(row.settings);
    const ResourceCondition found = condition_of(tree, read_group(tree, "db"), "db", both);
    EXPECT_EQ(std::tuple(found.run, found.fails_group(), found.is_interrupted()),
              std::tuple(row.run, row.fails_group, row.is_interrupted))
        << row.name;
  }
}

TEST(ResourceCondition, StorageAndAddressesServeNothing) {
  for (const auto& [type, serves] : std::map<std::string, bool>{{"systemd-unit", true},
                                                                {"a-custom-type", true},
                                                                {"filesystem", false},
                                                                {"luks", false},
                                                                {"ip-address", false},
                                                                {"network-name", false}}) {
    Tree tree = tree_with({});
    tree.apply(Edit().set(server, "Type", type).done(), Sequence{2});
    EXPECT_EQ(condition_of(tree, read_group(tree, "db"), "db", both).serves(), serves) << type;
  }
}

TEST(GroupCondition, FollowsTheTable) {
  struct Row {
    const char* name;
    std::vector<Setting> settings;
    bool should_run, runs, serves, takes_room, leaves;
    std::optional<Kind> down = {};
  };
  const Setting fails{server, "State", failed}, is_off{server, "State", offline};
  for (const Row& row : std::vector<Row>{
           {"online", {}, true, true, true, true, false},
           {"about to start", {is_off}, true, false, false, true, false},
           {"moving", {{db, "MoveTo", 2}}, true, true, true, true, true},
           {"move in maintenance",
            {{db, "MoveTo", 2}, {db, "Maintenance", 1}},
            true,
            true,
            true,
            true,
            false},
           {"stopping node", {{"nodes/1", "Stopping", 1}}, true, true, true, true, true},
           {"failover", {fails, {db, "FailoverRequested", 1}}, true, false, false, true, true},
           {"stopped in maintenance", {is_off, {db, "Maintenance", 1}}, true, false, true, false, false},
           {"offline",
            {is_off, {db, "PersistentState", 0}},
            false,
            false,
            false,
            false,
            false,
            Kind::not_wanted},
           {"Failed", {fails, {db, "Failed", 1}}, false, false, false, false, false, Kind::failed},
           {"lost owner", {{db, "Owner", 3}}, true, false, false, true, false, Kind::no_owner},
           {"RestartAction 1",
            {fails, {server, "RestartAction", 1}},
            true,
            false,
            false,
            true,
            false,
            Kind::failed_in_place},
           {"restart command",
            {fails, {server, "RestartRequest", 7}, {server, "RestartGeneration", 1}},
            true,
            false,
            false,
            true,
            false,
            Kind::failed_in_place},
           {"new resource", {fails, {server, "Unproven", 1}}, true, false, false, true, false}}) {
    const Tree tree = tree_with(row.settings);
    const Conditions conditions(tree, both);
    const GroupCondition& found = conditions.of("db");
    EXPECT_EQ(std::tuple(found.should_run(), found.runs, found.serves, conditions.takes_room("db"),
                         leaves_owner(tree, read_group(tree, "db"), both)),
              std::tuple(row.should_run, row.runs, row.serves, row.takes_room, row.leaves))
        << row.name;
    EXPECT_EQ(found.down ? std::optional(found.down->kind) : std::nullopt, row.down) << row.name;
    EXPECT_EQ(conditions.required_down("app").has_value(), row.down.has_value()) << row.name;
    EXPECT_EQ(should_run(tree, "db"), row.should_run) << row.name;
  }
}

TEST(GroupCondition, AStoppedGroupTakesNoRoomWhileAnIndirectlyRequiredGroupIsDown) {
  const Tree tree = tree_with({{"groups/base", "Failed", 1}, {"resources/app", "State", offline}});
  const Conditions conditions(tree, both);
  EXPECT_EQ(conditions.required_down("app").value_or(Hindrance()).text(), "group 'base' has failed");
  EXPECT_FALSE(conditions.takes_room("app"));
  EXPECT_TRUE(conditions.takes_room("db"));
  EXPECT_FALSE(conditions.required_down("base"));
  EXPECT_TRUE(conditions.is_required_interrupted(read_group(tree, "db")));
  EXPECT_FALSE(conditions.is_required_interrupted(read_group(tree, "app")));
}

TEST(Outage, NotesEachRetryUntilItEnds) {
  Tree tree = tree_with({});
  const auto change = [&](const std::function<void(const Outage&, Edit*)>& make) {
    Edit edit;
    make(Outage(tree, "db"), &edit);
    tree.apply(edit.done(), Sequence{2});
    const Outage now(tree, "db");
    return std::vector{now.tried().bits(), now.retried().bits(), now.awaited().bits(), now.timed_retries()};
  };
  using Values = std::vector<uint64_t>;
  EXPECT_EQ(change([](auto& outage, auto* edit) { outage.set_tried(NodeSet(1), edit); }),
            (Values{1, 0, 0, 0}));
  EXPECT_EQ(change([](auto& outage, auto* edit) { outage.add_retry_on(NodeId{2}, edit); }),
            (Values{3, 2, 0, 0}));
  EXPECT_EQ(change([](auto& outage, auto* edit) { outage.add_timed_retry(both, edit); }),
            (Values{3, 0, 3, 1}));
  EXPECT_EQ(change([](auto& outage, auto* edit) { outage.end(edit); }), (Values{0, 0, 0, 0}));
}

TEST(Evidence, EndsWithAChangeThatTheChecksDependOn) {
  for (const auto& [setting, is_lacking] :
       std::vector<std::pair<Setting, bool>>{{{server, "Restarts", 1}, false},
                                             {{"groups/app", "HealthProgram", 1}, false},
                                             {{"nodes/1", "Joins", 2}, false},
                                             {{"nodes/2", "Joins", 2}, true},
                                             {{db, "HealthProgram", 1}, true},
                                             {{server, "PossibleOwners", 1}, true},
                                             {{"resources/db/Parameters", "User", 1}, true}}) {
    Tree tree = tree_with({});
    EXPECT_EQ(unchecked_nodes(tree, group_versions(tree)), NodeSet(2));
    Edit edit;
    write_evidence(tree, NodeId{2}, group_versions(tree), &edit);
    const auto& [key, name, value] = setting;
    tree.apply(edit.set(key, name, value).done(), Sequence{2});
    EXPECT_EQ(Evidence(tree, NodeId{2}).lacks(version_of_group(tree, "db")), is_lacking)
        << key << " " << name;
  }
}

TEST(Evidence, IsNotNeededBeforeTheUpgradeOrDuringAStart) {
  for (const Setting& setting : std::vector<Setting>{
           {"cluster", "FunctionalLevel", 5}, {server, "State", starting}, {db, "MoveTo", 2}}) {
    const Tree tree = tree_with({setting});
    EXPECT_FALSE(Evidence(tree, NodeId{2}).lacks(version_of_group(tree, "db"))) << std::get<1>(setting);
  }
}

}  // namespace
}  // namespace holdfast::core::failover
