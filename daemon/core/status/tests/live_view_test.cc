#include "core/status/live_view.h"

#include <gtest/gtest.h>

#include "core/status/status.h"
#include "model/schema/initial_database.h"
#include "model/state/group_state.h"

namespace holdfast::core {
namespace {

// Update 2 has the resource as online on node 1.
Tree running_group() {
  Tree tree;
  tree.apply(initial_database({"c0ffee", "demo", 2, "n1", {"lan=192.0.2.1"}, 0, std::string(64, 'a')}),
             Sequence{1});
  Edit edit;
  edit.set("groups/web", "Owner", uint64_t{1}).set("groups/web", "Generation", uint64_t{4});
  edit.set("resources/app", "Group", "web").set("resources/app", "Type", "generic-program");
  edit.set("resources/app", "State", uint64_t{2}).set("resources/app", "StateGeneration", uint64_t{4});
  tree.apply(edit.done(), Sequence{2});
  return tree;
}

LiveView reported_failure(NodeId node, uint64_t sequence, const char* resource = "app") {
  auto report = std::make_shared<wire::LiveReport>();
  report->set_sequence(sequence);
  auto* failed = report->add_resources();
  failed->set_name(resource);
  failed->set_state(static_cast<uint32_t>(ResourceState::failed));
  failed->set_message("exited with 1");
  return {{{node, report}}, {}};
}

TEST(LiveView, ShowsTheReportOfTheOwner) {
  const auto live = reported_failure(NodeId{1}, 2).overlay(running_group());
  ASSERT_NE(live, nullptr);
  EXPECT_EQ(derive_group_state(*live, "web"), GroupState::failed);
  EXPECT_EQ(live->text("resources/app", "Message"), "exited with 1");
}

TEST(LiveView, IgnoresOtherNodesOldReportsAndUnknownResources) {
  const Tree tree = running_group();
  EXPECT_EQ(reported_failure(NodeId{2}, 2).overlay(tree), nullptr);
  EXPECT_EQ(reported_failure(NodeId{1}, 1).overlay(tree), nullptr);
  EXPECT_EQ(reported_failure(NodeId{1}, 2, "deleted").overlay(tree), nullptr);
  EXPECT_EQ(reported_failure(NodeId{1}, 2, "app/Parameters").overlay(tree), nullptr);
}

TEST(LiveView, TheStatesOnASilentNodeAreUnknown) {
  const Tree tree = running_group();
  for (const uint64_t silent : {1, 2}) {
    const LiveView view{{}, NodeSet::of(NodeId{silent})};
    api::Status status;
    fill_status(tree, NodeSet(3), NodeId{2}, NodeId{2}, false, &status);
    const int warnings = status.warnings_size();
    view.mark_unknown(tree, &status);
    api::Explanation explanation;
    explanation.set_group("web");
    explanation.set_state("Online");
    view.mark_unknown(tree, &explanation);
    const char* expected = silent == 1 ? "Unknown" : "Online";
    EXPECT_EQ(status.groups(0).state_text(), expected);
    EXPECT_EQ(status.resources(0).state_text(), expected);
    EXPECT_EQ(explanation.state(), expected);
    EXPECT_EQ(status.warnings_size() - warnings, silent == 1 ? 1 : 0);
  }
}

}  // namespace
}  // namespace holdfast::core
