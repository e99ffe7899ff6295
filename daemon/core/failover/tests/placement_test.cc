// Tests placement with recorded cases and general rules.
//
// placement_cases.txt has questions in the format of placement_text.h. Each is followed by a line "> " for
// every node, or "=> " for the chosen node. After a rule change, HOLDFAST_REWRITE_CASES=1 rewrites the
// answers for review.
#include "core/failover/placement/placement.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <fstream>
#include <set>
#include <sstream>

#include "base/tests/random.h"
#include "core/failover/placement/placement_snapshot.h"
#include "core/failover/placement/placement_text.h"
#include "model/state/facts.h"
#include "model/state/group_state.h"

namespace holdfast::core {
namespace {

const char* const cases_path = HOLDFAST_PLACEMENT_CASES;

std::string answer_to(const PlacementQuestion& question) {
  std::string out;
  const Placement placement = place(question);
  for (const auto& v : placement.verdicts)
    out += (v.node == placement.chosen ? "=> " : "> ") + v.name + ": " + v.why + "\n";
  return out;
}

struct PlacementCase {
  std::string comments, question, answer;
  int line = 0;
};

std::vector<PlacementCase> read_cases() {
  std::ifstream file(cases_path);
  std::vector<PlacementCase> cases;
  bool open = false;
  int number = 0;
  for (std::string line; std::getline(file, line);) {
    ++number;
    if (line.empty()) {
      open = false;
      continue;
    }
    if (!open) cases.push_back({"", "", "", number});
    open = true;
    const bool answer = line.rfind("> ", 0) == 0 || line.rfind("=> ", 0) == 0;
    std::string& part = line[0] == '#' ? cases.back().comments
                        : answer       ? cases.back().answer
                                       : cases.back().question;
    part += line + "\n";
  }
  return cases;
}

TEST(Placement, EveryCaseHasTheRecordedAnswer) {
  std::string rewritten;
  std::set<std::string> questions;
  size_t count = 0;
  for (const PlacementCase& c : read_cases()) {
    rewritten += (rewritten.empty() ? "" : "\n") + c.comments;
    if (c.question.empty()) continue;  // a heading
    ++count;
    auto question = parse_question(c.question);
    ASSERT_TRUE(question) << cases_path << ":" << c.line << ": " << question.error().text();
    const std::string answer = answer_to(*question);
    rewritten += c.question + answer;
    if (getenv("HOLDFAST_REWRITE_CASES") != nullptr) continue;
    EXPECT_EQ(answer, c.answer) << cases_path << ":" << c.line << "\n" << c.comments << c.question;
    EXPECT_EQ(static_cast<size_t>(std::count(answer.begin(), answer.end(), '\n')), question->nodes.size());
    EXPECT_EQ(to_text(*question), c.question) << cases_path << ":" << c.line << ": not in its plain form";
    EXPECT_TRUE(questions.insert(c.question).second) << cases_path << ":" << c.line << ": is there twice";
  }
  if (getenv("HOLDFAST_REWRITE_CASES") != nullptr) std::ofstream(cases_path) << rewritten;
  EXPECT_GE(count, 200u);
}

TEST(Placement, BadQuestionsAreRefusedWithTheWord) {
  for (const auto& [text, part] : std::initializer_list<std::pair<const char*, const char*>>{
           {"", "empty"},
           {"because owner=n1\nn1\n", "because"},
           {"created owner=n9\nn1\n", "n9"},
           {"created size=3\nn1\n", "size"},
           {"created\nn1 groups=many\n", "many"},
           {"created\nn1 groups\n", "groups"},
           {"created\nn1 colour=4\n", "colour"},
           {"created\nn1 vetoed=\"never ends\n", "quotation"}}) {
    auto question = parse_question(text);
    ASSERT_FALSE(question) << text;
    EXPECT_NE(question.error().text().find(part), std::string::npos) << question.error().text();
  }
}

PlacementQuestion any_question(Random& random) {
  PlacementQuestion q;
  const auto some = [&](unsigned percent) { return random.chance(percent); };
  const auto up_to = [&](uint64_t n) { return static_cast<uint32_t>(random.below(n + 1)); };
  const uint64_t nodes = 1 + random.below(8);
  const auto node = [&] { return NodeId{1 + random.below(nodes)}; };
  q.cause = static_cast<PlacementCause>(random.below(5));
  if (some(80)) q.owner = node();
  if (some(30)) q.home = node();
  q.enforced = some(20);
  for (uint64_t id = 1; id <= nodes; ++id)
    if (some(40)) q.preferred.insert(q.preferred.begin() + up_to(q.preferred.size()), NodeId{id});
  for (uint64_t id = 1; id <= nodes; ++id) {
    CandidateNode n;
    n.id = NodeId{id};
    n.name = some(5) ? "node \"" + std::to_string(id) + "\\" : "n" + std::to_string(id);
    if (some(40)) n.fitness = {static_cast<Unfit>(1 + random.below(8)), some(50) ? "r 1" : ""};
    n.groups = random.below(5);
    n.load = {up_to(100), up_to(100), up_to(100)};
    if (some(20)) n.out_of_reach = "disk";
    n.quarantined = some(20);
    n.neighbour = some(30);
    if (some(20)) n.score = up_to(99), n.score_text = "resource 'a'";
    q.nodes.push_back(n);
  }
  return q;
}

// For any question, the best fit node is chosen, every node has a reason, and the text form round-trips.
TEST(Placement, HoldsItsRulesForAnyQuestion) {
  Random random(7);
  for (int i = 0; i < 20'000; ++i) {
    const PlacementQuestion q = any_question(random);
    const Placement placement = place(q);
    int least = INT32_MAX;
    for (const auto& n : q.nodes)
      if (n.fitness.ok() && !(n.neighbour && q.enforced)) least = std::min(least, n.penalties());
    EXPECT_EQ(placement.chosen.is_none(), least == INT32_MAX) << to_text(q);
    ASSERT_EQ(placement.verdicts.size(), q.nodes.size());
    for (const auto& v : placement.verdicts) {
      EXPECT_FALSE(v.why.empty()) << to_text(q);
      const auto& n = q.nodes[v.node.value - 1];
      if (v.node != placement.chosen) continue;
      EXPECT_TRUE(v.candidate && n.fitness.ok() && n.penalties() == least) << to_text(q);
    }
    auto again = parse_question(to_text(q));
    ASSERT_TRUE(again) << to_text(q) << again.error().text();
    EXPECT_EQ(to_text(*again), to_text(q));
    EXPECT_EQ(answer_to(*again), answer_to(q)) << to_text(q);
    // Adding or removing an unfit node changes nothing.
    PlacementQuestion fewer = q;
    for (auto& n : fewer.nodes)
      if (!n.fitness.ok()) n.groups = n.load.cpu_percent = n.score = 0;
    EXPECT_EQ(place(fewer).chosen, placement.chosen) << to_text(q);
  }
}

TEST(Placement, TextStaysShortWithManyNodes) {
  PlacementQuestion q;
  for (uint64_t id = 1; id <= 64; ++id) {
    CandidateNode n;
    n.id = NodeId{id}, n.name = "a-rather-long-name-of-node-" + std::to_string(id), n.groups = id;
    q.nodes.push_back(n);
  }
  const std::string text = place(q).text();
  EXPECT_EQ(text.rfind("a-rather-long-name-of-node-1: least loaded (1 group, cpu 0 %); ", 0), 0u) << text;
  EXPECT_LT(text.size(), 700u);
  EXPECT_NE(text.find("and others"), std::string::npos);
}

std::vector<std::string> words(const std::string& text, char separator = ' ') {
  std::vector<std::string> out;
  std::stringstream stream(text);
  for (std::string word; std::getline(stream, word, separator);)
    if (!word.empty()) out.push_back(word);
  return out;
}

// Three nodes n1..n3 that are up, the group "g" with the resource "r", wanted online. `setup` is a list of
// KEY:NAME=VALUE; the value is a number, a list when it has a comma at its end, else text.
struct Reading {
  const char* setup;
  const char* question;
};

TEST(PlacementSnapshot, ReadsTheDatabase) {
  const Reading rows[] = {
      {"groups/g:Owner=2 groups/g:PreferredOwners=n3,n1,", "created owner=n2 prefer=n3,n1\nn1\nn2\nn3\n"},
      {"groups/g:DefaultOwner=3 cluster:ClusterEnforcedAntiAffinity=1",
       "created home=n3 enforced\nn1\nn2\nn3\n"},
      {"nodes/1:Paused=1 nodes/2:Draining=1 nodes/3:Stopping=1",
       "created\nn1 paused\nn2 draining\nn3 leaving\n"},
      {"resources/r:PossibleOwners=n2,", "created\nn1 not-possible=r\nn2\nn3 not-possible=r\n"},
      {"resources/s:Group=g resources/s:PossibleOwners=n1, resources/r:PossibleOwners=n2,",
       "created\nn1 not-possible=r\nn2 not-possible=s\nn3 not-possible=r\n"},
      {"nodes/2:Unreachable=r, nodes/3:Unreachable=other,", "created\nn1\nn2 out-of-reach=r\nn3\n"},
      {"nodes/2:QuarantinedUntil=1001 nodes/3:QuarantinedUntil=1000", "created\nn1\nn2 quarantined\nn3\n"},
      // Other online groups count on their current or future node. The group itself does not count.
      {"groups/g:Owner=1 groups/a:Owner=1 groups/a:PersistentState=1 groups/b:Owner=1 groups/b:MoveTo=3 "
       "groups/b:PersistentState=1 groups/c:Owner=2",
       "created owner=n1\nn1 groups=1\nn2\nn3 groups=1\n"},
      {"groups/a:Owner=1 groups/a:PersistentState=1 groups/a:Failed=1", "created\nn1\nn2\nn3\n"},
      {"groups/g:AntiAffinityClassNames=x,y, groups/g:Owner=1 groups/a:Owner=2 "
       "groups/a:AntiAffinityClassNames=y, resources/a:Group=a resources/a:PersistentState=1 "
       "groups/b:Owner=3 groups/b:AntiAffinityClassNames=z, resources/b:Group=b "
       "resources/b:PersistentState=1",
       "created owner=n1\nn1\nn2 neighbour\nn3\n"},
      // An offline group takes no room.
      {"groups/g:AntiAffinityClassNames=y, groups/a:Owner=2 groups/a:AntiAffinityClassNames=y, "
       "resources/a:Group=a",
       "created\nn1\nn2\nn3\n"},
      // The worst unexpired feedback counts.
      {"resources/r/Feedback/1:Score=20 resources/r/Feedback/1:Text=lags resources/r/Feedback/2:Veto=1 "
       "resources/r/Feedback/3:Score=10 resources/r/Feedback/3:Until=1000",
       "created\nn1 score=20=\"resource 'r': lags\"\nn2 vetoed=\"resource 'r'\"\nn3\n"},
      {"resources/s:Group=g resources/s/Feedback/1:Score=5 resources/r/Feedback/1:Score=20",
       "created\nn1 score=5=\"resource 's'\"\nn2\nn3\n"},
  };
  for (const Reading& row : rows) {
    Edit edit;
    for (uint64_t id = 1; id <= 3; ++id) edit.set(node_path(NodeId{id}), "Name", "n" + std::to_string(id));
    edit.set("groups/g", "PersistentState", uint64_t{1}).set("resources/r", "Group", "g");
    for (const auto& word : words(row.setup)) {
      const size_t colon = word.find(':'), equal = word.find('=');
      const std::string key = word.substr(0, colon), name = word.substr(colon + 1, equal - colon - 1),
                        value = word.substr(equal + 1);
      if (value.back() == ',')
        edit.set(key, name, words(value, ','));
      else if (value.find_first_not_of("0123456789") == std::string::npos)
        edit.set(key, name, uint64_t{std::stoull(value)});
      else
        edit.set(key, name, value);
    }
    Tree tree;
    tree.apply(edit.done(), Sequence{1});
    const PlacementSnapshot placement_snapshot(tree, NodeSet(0b111), 1000, {});
    const auto resources = failover::resources_in(failover::index_groups(tree), "g");
    const auto question = placement_snapshot.question("g", resources, PlacementCause::created, {}, {});
    EXPECT_EQ(to_text(question), row.question) << row.setup;
    for (const auto& node : question.nodes)
      EXPECT_EQ(placement_snapshot
                    .question("g", resources, PlacementCause::created, {}, {.only = node.id, .follower = {}})
                    .nodes.at(0)
                    .fitness.text(),
                node.fitness.text())
          << row.setup;
  }
}

TEST(PlacementSnapshot, CountsWhatIsDecided) {
  Edit edit;
  for (uint64_t id = 1; id <= 2; ++id) edit.set(node_path(NodeId{id}), "Name", "n" + std::to_string(id));
  for (const char* group : {"groups/a", "groups/b", "groups/c"})
    edit.set(group, "PersistentState", uint64_t{1});
  Tree tree;
  tree.apply(edit.done(), Sequence{1});
  PlacementSnapshot placement_snapshot(tree, NodeSet(0b11), 0, [](NodeId id) {
    return Load{static_cast<uint32_t>(id.value), 0, 0};
  });
  std::string spread;
  for (const char* group : {"a", "b", "c"}) {
    const auto placement = place(placement_snapshot.question(group, {}, PlacementCause::created, {}, {}));
    placement_snapshot.decided(group, placement.chosen);
    spread += std::to_string(placement.chosen.value);
  }
  EXPECT_EQ(spread, "121");
  EXPECT_EQ(to_text(placement_snapshot.question("c", {}, PlacementCause::manual, NodeSet::of(NodeId{1}), {})),
            "manual\nn1 has-it=\"was tried before\" groups=1 cpu=1\nn2 groups=1 cpu=2\n");
}

TEST(Facts, NoNumberIsMoreThanNever) {
  Tree tree;
  Edit edit;
  for (const char* name : {"RestartDelay", "RestartPeriod", "PendingTimeout", "LooksAlivePollInterval",
                           "IsAlivePollInterval", "RetryPeriodOnFailure"})
    edit.set("resources/r", name, UINT64_MAX);
  tree.apply(edit.done(), Sequence{1});
  const auto facts = failover::read_resource(tree, "r");
  const auto never = Duration::milliseconds(static_cast<int64_t>(infinite));
  EXPECT_EQ(facts.restart_delay, never);
  EXPECT_EQ(facts.restart_period, never);
  EXPECT_EQ(facts.pending_timeout, never);
  EXPECT_EQ(facts.looks_alive_ms, infinite);
  EXPECT_EQ(facts.is_alive_ms, infinite);
  EXPECT_EQ(facts.retry_period_ms, infinite);
}

// Plug-ins get their parameters as text, and so they are stored.
TEST(Facts, ADiskIsCheckedAsOftenAsItSays) {
  Tree tree;
  tree.apply(Edit()
                 .set("resources/r", "Type", "physical-disk")
                 .set("resources/r/Parameters", "DiskArbInterval", "7")
                 .done(),
             Sequence{1});
  EXPECT_EQ(failover::read_resource(tree, "r").is_alive_ms, 7000u);
}

TEST(GroupState, Table) {
  struct {
    std::vector<uint64_t> states;
    GroupState expected;
  } const rows[] = {
      {{}, GroupState::offline},       {{2}, GroupState::online},
      {{2, 2}, GroupState::online},    {{2, 3}, GroupState::partial_online},
      {{3, 3}, GroupState::offline},   {{2, 129}, GroupState::pending},
      {{3, 130}, GroupState::pending}, {{4, 129, 2}, GroupState::failed},
      {{4, 3}, GroupState::failed},    {{77}, GroupState::offline},
  };
  for (const auto& row : rows) {
    Tree tree;
    Edit edit;
    edit.set("groups/g", "Owner", uint64_t{1}).set("groups/g", "Generation", uint64_t{5});
    for (size_t i = 0; i < row.states.size(); ++i) {
      const std::string path = "resources/r" + std::to_string(i);
      edit.set(path, "Group", "g")
          .set(path, "State", row.states[i])
          .set(path, "StateGeneration", uint64_t{5});
    }
    tree.apply(edit.done(), Sequence{1});
    EXPECT_EQ(derive_group_state(tree, "g"), row.expected);
    EXPECT_EQ(derive_group_state(tree, "g", NodeSet::of(NodeId{2})), GroupState::offline)
        << "its owner is down";
    tree.apply(Edit().set("groups/g", "Generation", uint64_t{6}).done(), Sequence{2});
    EXPECT_EQ(derive_group_state(tree, "g"), GroupState::offline) << "reports of an earlier ownership";
    tree.apply(Edit().set("groups/g", "Failed", uint64_t{1}).done(), Sequence{3});
    EXPECT_EQ(derive_group_state(tree, "g"), GroupState::failed);
  }
}

}  // namespace
}  // namespace holdfast::core
