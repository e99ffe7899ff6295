#include "check/cluster/fencing.h"

#include <algorithm>
#include <future>
#include <set>
#include <tuple>

#include "base/disk_identity.h"
#include "base/text/shell_word.h"
#include "iscsi/block/disk_name.h"
#include "model/database/tree.h"
#include "model/health/test_results.h"
#include "ops/nodes/preflight.h"
#include "ops/session/service.h"
#include "resources/physical-disk/exercise.h"

namespace holdfast::ops {
namespace {

constexpr char item[] = "reservations";
constexpr Duration part_timeout = Duration::seconds(120);

DiskPart ask(const Context& context, const std::string& node, const api::ExerciseRequest& wanted) {
  auto client = connect_to(context, node);
  if (!client) return {node, fail(client.error())};
  api::Request request;
  *request.mutable_exercise() = wanted;
  auto response = client->call(std::move(request), part_timeout);
  if (!response) return {node, fail(response.error())};
  if (!response->has_exercise())
    return {node, fail(ErrorCode::version, "the release of the node does not support the fencing test", 0,
                       "Upgrade the node first")};
  return {node, std::move(*response->mutable_exercise())};
}

std::future<DiskPart> begin(const Context& context, const CheckedNode& node, const std::string& disk,
                            api::ExerciseRequest::Part part, uint32_t other = 0) {
  api::ExerciseRequest wanted;
  wanted.set_disk(disk);
  wanted.set_part(part);
  wanted.set_other_node(other);
  return std::async(std::launch::async,
                    [&context, name = node.name, wanted] { return ask(context, name, wanted); });
}

const api::ExerciseStep* failed_step(const DiskPart& part) {
  if (!part.answer) return nullptr;
  const auto& steps = part.answer->steps();
  const auto found =
      std::find_if(steps.begin(), steps.end(), [](const auto& step) { return step.error() != 0; });
  return found == steps.end() ? nullptr : &*found;
}

std::string remark_of(const DiskPart& part) {
  for (const auto& step : part.answer->steps())
    if (!step.text().empty()) return step.text();
  return "some";
}

bool has_remark(const DiskPart& part, const char* remark) {
  return std::ranges::count(part.answer->steps(), remark, &api::ExerciseStep::text) != 0;
}

// Returns the code ok if the node completed its role.
Error trouble_of(const DiskPart& part) {
  if (!part.answer) return part.answer.error();
  if (!part.answer->in_use().empty()) return {ErrorCode::busy, 0, part.answer->in_use(), ""};
  if (!part.answer->disk().error().empty())
    return {ErrorCode::unreachable, 0, part.answer->disk().error(), ""};
  if (const auto* step = failed_step(part))
    return {error_code_from(step->error()), 0, step->name() + ": " + step->text(), step->hint()};
  return {ErrorCode::ok, 0, "", ""};
}

// Reports the test that a node has run alone, over each of its paths.
void validate_commands(const std::string& disk, const DiskPart& part, CheckReport* report) {
  const auto add = [&](const std::string& text, const std::string& remedy) {
    report->add(part.node, item, text, remedy);
  };
  if (const Error trouble = trouble_of(part); trouble.code != ErrorCode::ok)
    return add(fmt::format("The command test of {} failed: {}", disk, trouble.message),
               fmt::format("Run on that node: holdfast disk probe --exercise {}", shell_word(disk)));
  const api::DiskSight& seen = part.answer->disk();
  if (seen.working_paths() < seen.paths())
    add(fmt::format("Only {} of {} paths to {} work, and the others were not tested", seen.working_paths(),
                    seen.paths(), disk),
        "Check the cables, switches and array ports: multipath -ll; iscsiadm -m session -P 3");
  if (part.answer->steps().empty())
    report->remarks.push_back(fmt::format(
        "{} runs an earlier release, which does not test the LUN reset or the quorum's commands", part.node));
  for (const auto& step : part.answer->steps())
    if (!step.text().empty()) report->remarks.push_back(fmt::format("On {}, {}", part.node, step.text()));
}

Status record_fencing_test(const Context& context, const std::vector<CheckedNode>& members, bool has_passed) {
  namespace result = core::test_result;
  Context own = context;
  HOLDFAST_TRY(auto client, connect(own));
  std::string ids;
  for (const CheckedNode& node : members) append_item(ids, ",", std::to_string(node.status.node_id()));
  core::Edit edit;
  edit.set(result::fencing_key, result::nodes, ids);
  edit.set(result::fencing_key, result::name, has_passed ? result::passed : result::failed);
  return client.transact(edit.done(), "Tested fencing", service_timeout).transform([](auto&&) {});
}

}  // namespace

bool validate_spare_disk(const std::string& disk, const std::vector<DiskPart>& looks, CheckReport* report) {
  const size_t before = report->findings.size();
  std::set<std::string> told;  // A finding that all nodes share is reported once.
  for (const DiskPart& look : looks) {
    const Error trouble = trouble_of(look);
    if (trouble.code == ErrorCode::busy && told.insert(trouble.message).second)
      report->add(look.node, item,
                  fmt::format("{} was only read, and fencing was not tested: {}", disk, trouble.message),
                  "Specify an empty, unused disk, such as a spare LUN of the same array");
    else if (trouble.code != ErrorCode::ok && trouble.code != ErrorCode::busy)
      report->add(look.node, item, fmt::format("Cannot access {}: {}", disk, trouble.message),
                  trouble.hint.empty()
                      ? fmt::format("Run on that node: holdfast disk probe {}", shell_word(disk))
                      : trouble.hint);
  }
  if (report->findings.size() == before && looks.size() == 1)
    report->add(looks.front().node, item, "Cannot test fencing: the test needs two running nodes",
                "Start another node. Show their states with: holdfast node list");
  return report->findings.size() == before && looks.size() > 1;
}

void validate_exercise(const std::string& disk, const DiskPart& held, const DiskPart& taken,
                       CheckReport* report) {
  const Error first = trouble_of(held), second = trouble_of(taken);
  for (const auto& [part, own, other] :
       {std::tuple(&held, &first, &second), std::tuple(&taken, &second, &first)}) {
    report->looked(part->node, item);
    // A timeout that only follows the other node's failure is not reported.
    const bool only_waited =
        own->code == ErrorCode::timeout && other->code != ErrorCode::ok && other->code != ErrorCode::timeout;
    if (own->code == ErrorCode::ok || only_waited) continue;
    report->add(part->node, item,
                fmt::format("The fencing test of {} with {} failed: {}", disk,
                            (part == &held ? taken : held).node, own->message),
                own->hint.empty()
                    ? fmt::format("Run on that node: holdfast disk probe --exercise {}", shell_word(disk))
                    : own->hint);
  }
  if (first.code != ErrorCode::ok || second.code != ErrorCode::ok) return;
  report->remarks.push_back(
      fmt::format("{} wrote to {} ({}) until {} took it over in {}; then {} could not write any more",
                  held.node, disk, remark_of(held), taken.node, remark_of(taken), held.node));
  if (has_remark(held, disk::reset_seen_remark))
    report->remarks.push_back(fmt::format("The LUN reset of {} reached the target, which reported it to {}",
                                          taken.node, held.node));
  if (has_remark(held, disk::reset_unseen_remark))
    report->remarks.push_back(
        fmt::format("The target did not report the LUN reset of {} to {}, so the test does not prove that "
                    "the reset arrives",
                    taken.node, held.node));
}

Status exercise_disk(const Context& context, const std::vector<CheckedNode>& nodes, const std::string& disk,
                     CheckReport* report) {
  HOLDFAST_TRY(const std::string identity, disk::identify(disk));
  const std::string shown = shown_device(disk);
  report->items.emplace_back(item);
  std::vector<CheckedNode> members;
  std::copy_if(nodes.begin(), nodes.end(), std::back_inserter(members),
               [](const CheckedNode& node) { return node.takes_part(); });
  std::vector<std::future<DiskPart>> asked;
  for (const CheckedNode& node : members)
    asked.push_back(begin(context, node, identity, api::ExerciseRequest::LOOK));
  std::vector<DiskPart> looks;
  for (auto& answer : asked) looks.push_back(answer.get());
  if (!validate_spare_disk(shown, looks, report)) return {};
  // A LOOK that names the node itself as the partner runs the command test. Earlier releases only read.
  const size_t sound = report->findings.size();
  for (const CheckedNode& node : members)
    validate_commands(shown,
                      begin(context, node, identity, api::ExerciseRequest::LOOK, node.status.node_id()).get(),
                      report);
  // After a failure the disk may stay reserved on purpose, and another round would clear that.
  for (size_t i = 0; i < members.size() && report->findings.size() == sound; ++i) {
    const CheckedNode &holder = members[i], &taker = members[(i + 1) % members.size()];
    auto held = begin(context, holder, identity, api::ExerciseRequest::HOLD, taker.status.node_id());
    auto taken = begin(context, taker, identity, api::ExerciseRequest::TAKE, holder.status.node_id());
    const DiskPart lost = held.get(), won = taken.get();
    validate_exercise(shown, lost, won, report);
  }
  // An absent node may have failed the recorded test.
  const bool has_passed = report->findings.size() == sound;
  if (has_passed && members.size() < nodes.size())
    report->remarks.emplace_back(
        "The status keeps its earlier result, because not all nodes took part in the fencing test");
  else if (const Status stored = record_fencing_test(context, members, has_passed); !stored)
    report->remarks.push_back("Warning: Cannot record the result of the fencing test: " +
                              stored.error().text());
  return {};
}

}  // namespace holdfast::ops
