#include "check/node/preflight.h"

#include <algorithm>
#include <future>
#include <optional>
#include <ranges>
#include <tuple>
#include <utility>

#include "base/io/fingerprint.h"
#include "base/time/clock.h"
#include "base/version.h"
#include "check/node/fence_agent.h"
#include "check/node/inspection.h"
#include "check/node/platform.h"
#include "check/node/reachability.h"
#include "check/node/run_probe.h"
#include "journal/journal.h"
#include "model/database/paths.h"
#include "model/properties/fields.h"
#include "model/relations/parallel.h"
#include "model/state/nodes.h"

namespace holdfast {
namespace {

// Whoever mends something wants to see it soon; what is well is looked at less often.
constexpr Duration every = Duration::seconds(300), every_with_obstacles = Duration::seconds(20);
constexpr Duration preflight_pause_min = Duration::seconds(5);
constexpr Duration drill_pause = Duration::seconds(1);
constexpr Duration preflight_timeout = Duration::seconds(60);
// A client waits for 70 s. With a plug-in that hangs nothing else is looked at.
constexpr Duration both_limit = Duration::seconds(65), close_limit = Duration::seconds(30),
                   close_limit_min = Duration::seconds(5);

Result<NodePreflight::ReadinessProblems> ask(const std::string& program, const monitor::Preflight& question) {
  const auto answer = ask_monitor(program, "--preflight", question, preflight_timeout);
  RETURN_IF_ERROR(answer.ended);
  std::vector<std::string> reasons;
  for (auto& line : split(answer.text, '\n')) reasons.push_back(line);
  return core::parse_readiness_problems(reasons);
}

// Removes the notes from the answer of ask(), and returns them.
NodePreflight::ReadinessProblems take_notes(NodePreflight::ReadinessProblems* found) {
  const auto is_note = [](const auto& item) { return item.resource.starts_with(core::note_line_mark); };
  NodePreflight::ReadinessProblems notes;
  for (const auto& item : *found)
    if (is_note(item)) notes.push_back({item.resource.substr(1), item.why});
  std::erase_if(*found, is_note);
  return notes;
}

// For a drill: a stopped unit publishes no checksums, so the drill compares these.
void add_config_checksums(const core::Tree& tree, const std::string& group, api::NodePreflight* seen) {
  for (const auto& name : tree.resources_of(group)) {
    const auto files = tree.get(core::parameters_path(name), core::systemd_unit::ConfigFiles);
    if (files.empty() ||
        tree.get(core::resource_path(name), core::resource::Type) != core::systemd_unit::type_name)
      continue;
    // The plug-in reports invalid ConfigFiles.
    if (const auto checksums = fingerprint_of_files(files)) {
      auto* entry = seen->add_config_checksums();
      entry->set_name(name);
      entry->set_value(*checksums);
    }
  }
}

// For a drill: this node may have to fence the owner of a group with AwaitReset.
void test_owner_fence_device(const core::Tree& tree, const std::string& group, NodeId self, Duration limit,
                             NodePreflight::ReadinessProblems* problems, api::NodePreflight* seen) {
  const core::Tree::Key& key = tree.key(core::group_path(group));
  const NodeId owner{key.get(core::group::Owner)};
  if (!key.get(core::group::AwaitReset) || owner.is_none() || owner == self) return;
  const auto tests = test_fence_devices(tree, NodeSet::of(owner), limit);
  if (tests.empty() && core::needs_fence_trust(tree) && key.get(core::group::CausesFence) &&
      !tree.get("cluster", core::cluster::FenceAgents).empty())
    problems->push_back({"", fmt::format("Cannot fence the owner {}: FenceAgents has no agent for it",
                                         core::node_name(tree, owner))});
  for (const auto& test : tests)
    if (!test.error().empty() || test.is_off())
      problems->push_back(
          {"", fmt::format(
                   "Cannot use the fence device of {}: {}", test.node(),
                   test.is_off() ? "the device reports that the power of the owner is off" : test.error())});
  for (const auto& test : tests) *seen->add_fence_devices() = test;
}

}  // namespace

NodePreflight::NodePreflight(asio::io_context& io, const NodeConfig& config, monitor::Hello hello)
    : results_(io), config_(config), hello_(std::move(hello)) {
  hello_.set_state_dir(config_.state_dir);
}

void NodePreflight::notice(const std::string& topic, const std::string& why) {
  if (why.empty())
    noticed_.erase(topic);
  else
    noticed_[topic] = why;
}

void NodePreflight::ask_plugins(std::shared_ptr<const core::Tree> tree, const std::string& group,
                                const Look& beside,
                                const std::function<void(Result<ReadinessProblems>)>& done) {
  lane_.post([program = config_.monitor_program, hello = hello_, results = results_, tree = std::move(tree),
              group, beside, done, &key_check = key_check_]() mutable {
    monitor::Preflight question;
    *question.mutable_hello() = hello;
    question.set_wants_notes(true);
    for (auto& order : core::preflight_orders(*tree, NodeId{hello.node_id()}, group))
      *question.add_orders() = std::move(order);
    const auto versions = CheckpointKeyCheck::versions_for(*tree, question);
    if (!beside) tree.reset();  // An update copies the whole database while a snapshot exists.
    auto found = ask(program, question);
    if (found) key_check.add_problems(versions, &*found);
    if (found && beside) beside(*tree, &*found);
    results.post([done, found = std::move(found)] { done(found); });
  });
}

bool NodePreflight::has_recorded(GroupResult result) const {
  const auto of_group = std::views::filter([&](const core::ReadinessProblem& problem) {
    return problem.resource.empty() || result.resources.contains(problem.resource);
  });
  const auto notes = take_notes(&result.found);
  return trouble_.empty() && std::ranges::equal(found_ | of_group, result.found) &&
         std::ranges::equal(notes_ | of_group, notes);
}

void NodePreflight::look(std::shared_ptr<const core::Tree> tree, const api::ForesightRequest& wanted,
                         const Done& done) {
  auto seen = std::make_shared<api::NodePreflight>();
  auto of_plugins = std::make_shared<std::optional<GroupResult>>();
  const auto beside = [config = config_, group = wanted.group(), closely = wanted.closely(),
                       measures = wanted.measure_targets(), seen, of_plugins,
                       until = uptime_now() + both_limit](const core::Tree& all, ReadinessProblems* out) {
    // The periodic check records the instances of a parallel group, which have other names.
    if (!group.empty() && !core::failover::is_parallel(all, group)) {
      const auto resources = all.resources_of(group);
      *of_plugins = GroupResult{{resources.begin(), resources.end()}, *out};
    }
    for (auto& missing : out_of_reach(all, group)) out->push_back(std::move(missing));
    for (auto& used : addresses_in_use(all, group)) out->push_back(std::move(used));
    if (!group.empty()) add_config_checksums(all, group, seen.get());
    const Duration left = std::min(until - uptime_now(), close_limit);
    if (left < close_limit_min) return;
    if (!group.empty()) test_owner_fence_device(all, group, config.node, left, out, seen.get());
    auto warnings = std::async(measures ? std::launch::async : std::launch::deferred, [&] {
      return target_warnings(all, config, group,
                             std::clamp(until - uptime_now(), Duration::seconds(1), close_limit));
    });
    if (closely) {
      for (auto& problem : platform_problems(all, config.node)) out->push_back(std::move(problem));
      *seen = look_closely(all, config, left);
      const NodeSet others = core::node_ids(all) - NodeSet::of(config.node);
      for (auto& test : test_fence_devices(
               all, others, std::clamp(until - uptime_now(), Duration::seconds(1), close_limit)))
        *seen->add_fence_devices() = std::move(test);
    }
    if (measures)
      for (auto& warning : warnings.get()) seen->add_target_warnings(std::move(warning));
  };
  ask_plugins(
      std::move(tree), wanted.group(), beside,
      [this, done, seen, of_plugins, whole = wanted.group().empty()](Result<ReadinessProblems> found) {
        // The status must show the same. A drill asks for one group after another, so a full check for
        // each would make its cost quadratic.
        if (!*of_plugins || !has_recorded(**of_plugins))
          next_ = whole ? Instant{} : std::min(next_, uptime_now() + drill_pause);
        if (!found) return done(fail(found.error()));
        if (whole) std::erase_if(found_, [&](const auto& problem) { return !is_in(problem, *found); });
        for (const auto& test : seen->fence_devices())
          if (test.contradicts_record() && !is_in(test.node(), devices_to_test_))
            devices_to_test_.push_back(test.node());
        for (const auto& [resource, why] : take_notes(&*found)) {
          auto* note = seen->add_notes();
          note->set_resource(resource);
          note->set_why(why);
        }
        for (const auto& [topic, why] : noticed_) found->push_back({"", why});
        seen->set_node(config_.node_name);
        seen->set_wall_time_ms(wall_clock_ms());
        seen->set_clock_unsynchronized(!wall_clock_is_synchronized());
        for (const auto& [resource, why] : *found) {
          auto* readiness_problem = seen->add_readiness_problems();
          readiness_problem->set_resource(resource);
          readiness_problem->set_why(why);
        }
        done(std::move(*seen));
      });
}

std::vector<core::GroupVersion> NodePreflight::checked_among(std::vector<core::GroupVersion> versions) {
  const auto is_unchecked = [&](const auto& version) { return !checked_.contains(version.fingerprint); };
  if (std::ranges::any_of(versions, [&](const auto& version) {
        return version.needs_evidence && version.owner != config_.node && is_unchecked(version);
      }))
    for (const auto& version : versions) wanted_.insert(version.fingerprint);
  std::erase_if(versions, is_unchecked);
  return versions;
}

NodePreflight::ReadinessProblems NodePreflight::with(ReadinessProblems known,
                                                     const std::shared_ptr<const core::Tree>& tree,
                                                     uint64_t fingerprint, Instant now) {
  const bool other = fingerprint != fingerprint_ && now >= looked_at_ + preflight_pause_min;
  const auto wanted = std::exchange(wanted_, {});
  if (!looking_ && (now >= next_ || other || (!wanted.empty() && now >= evidence_pause_until_))) {
    looking_ = true;
    looked_at_ = now;
    fingerprint_ = fingerprint;
    ask_plugins(tree, "", {}, [this, wanted](Result<ReadinessProblems> found) {
      looking_ = false;
      // A stream of changes must not keep the checks running all the time.
      evidence_pause_until_ =
          uptime_now() +
          (found ? std::min((uptime_now() - looked_at_) * 2, preflight_pause_min) : preflight_pause_min);
      if (found) {
        if (!wanted.empty()) checked_ = wanted;
        notes_ = take_notes(&*found);
        if (std::exchange(found_, *found) != *found) unsettled_samples_ = 2;
      }
      const std::string trouble = found ? "" : found.error().text();
      if (trouble != std::exchange(trouble_, trouble) && !trouble.empty())
        log(Priority::warning,
            fmt::format(
                "Cannot run the readiness checks, ignoring: {}. If this repeats, run: holdfast cluster check",
                trouble));
      next_ = uptime_now() + (found_.empty() ? every : every_with_obstacles);
    });
  }
  unsettled_samples_ = std::max(0, unsettled_samples_ - 1);
  known.insert(known.end(), found_.begin(), found_.end());
  if (!trouble_.empty())
    known.push_back({"", "Cannot check whether the node could start resources: " + trouble_});
  for (const auto& [topic, why] : noticed_) known.push_back({"", why});
  std::sort(known.begin(), known.end(), [](const auto& a, const auto& b) {
    return std::tie(a.resource, a.why) < std::tie(b.resource, b.why);
  });
  return known;
}

}  // namespace holdfast
