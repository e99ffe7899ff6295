#include "check/cluster/drill.h"

#include <future>
#include <map>
#include <nlohmann/json.hpp>

#include "base/io/fingerprint.h"
#include "base/time/clock.h"
#include "model/database/paths.h"
#include "model/health/problem_list.h"
#include "model/lun/store.h"
#include "model/properties/fields.h"
#include "ops/nodes/preflight.h"
#include "ops/nodes/recheck.h"
#include "ops/session/read.h"
#include "ops/session/service.h"
#include "proto/published.h"

namespace holdfast::ops {
namespace {

constexpr Duration results_timeout = Duration::seconds(20);

// The resources of the group that need a further check on each standby.
struct Subjects {
  std::vector<std::string> with_files;
  std::vector<std::string> rechecked;
  std::map<std::string, std::string> config_checksums;  // the owner's, for each stopped unit
};

// A stopped unit publishes no checksums, so the drill asks the node that owns its group.
Status add_owner_checksums(const Context& c, const api::GroupStatus& group,
                           const std::vector<std::string>& stopped, Subjects* subjects) {
  if (stopped.empty() || group.owner().empty()) return {};
  HOLDFAST_TRY(auto client, connect_to(c, group.owner()));
  HOLDFAST_TRY(const auto found, run_node_preflight(client, group.owner(), group.name()));
  for (const auto& entry : found.config_checksums())
    if (is_in(entry.name(), stopped)) subjects->config_checksums[entry.name()] = entry.value();
  return {};
}

Verdict judge(const Context& c, const std::string& group, const Subjects& subjects, const Recheck& recheck,
              const std::string& owner, const api::NodeReason& reason) {
  Verdict out{reason.node(), reason.node() == owner, false, false, {}};
  if (out.owner) {
    out.ready = true;
    return out;
  }
  out.barred = !reason.can();
  if (out.barred) out.why.push_back(reason.why());
  auto client = connect_to(c, reason.node());
  for (const auto& name : subjects.rechecked)
    if (const auto read = client ? recheck.await(*client, name) : core::Tree(); !read)
      out.notes.push_back(read.error().text());
  const auto found = client ? run_node_preflight(*client, reason.node(), group) : fail(client.error());
  // One that is down says so already.
  if (!found && out.why.empty()) out.why.push_back(found.error().text());
  if (!found) return out;
  for (const auto& readiness_problem : found->readiness_problems())
    out.why.push_back(text_of(readiness_problem));
  // The node itself reports only a missing key, and releases before 0.5.0 not even that.
  for (const auto& readiness_problem : try_files(*client, subjects.with_files))
    if (std::string text = text_of(readiness_problem); !is_in(text, out.why))
      out.why.push_back(std::move(text));
  for (const auto& note : found->notes()) out.notes.push_back(text_of(note));
  for (const auto& entry : found->config_checksums())
    if (const auto owners = subjects.config_checksums.find(entry.name());
        owners != subjects.config_checksums.end())
      if (const auto problem = config_files_problem(owners->second, entry.value(), group); !problem.empty())
        out.why.push_back(fmt::format("'{}': {}", entry.name(), problem));
  out.ready = out.why.empty();
  return out;
}

// True if the database still has a readiness problem that the node has just failed to find again.
Result<bool> has_outdated_problem(client::Client& client, const api::GroupStatus& group,
                                  const std::vector<Verdict>& fresh) {
  HOLDFAST_TRY(const auto status, client.overview(service_timeout));
  for (const auto& node : status.nodes())
    if (const auto verdict = std::ranges::find(fresh, node.name(), &Verdict::node);
        verdict != fresh.end() && verdict->ready && !verdict->owner)
      for (const auto& problem : node.readiness_problems())
        if (is_in(core::resource_of(problem), group.resources())) return true;
  return false;
}

// The nodes store the results of their checks a moment after they have answered the drill.
Result<api::Explanation> current_explanation(client::Client& client, const api::GroupStatus& group,
                                             const std::vector<Verdict>& fresh) {
  api::WhyRequest about;
  about.set_group(group.name());
  for (const Instant end = uptime_now() + results_timeout;; sleep_for(Duration::milliseconds(200))) {
    HOLDFAST_TRY(auto explanation, client.why(about, service_timeout));
    const auto has_problem = [](const api::NodeReason& node) {
      return node.can() && !node.problem().empty();
    };
    if (uptime_now() >= end || std::ranges::none_of(explanation.nodes(), has_problem)) return explanation;
    if (std::ranges::any_of(explanation.nodes(), &api::NodeReason::is_being_checked)) continue;
    HOLDFAST_TRY(const bool is_outdated, has_outdated_problem(client, group, fresh));
    if (!is_outdated) return client.why(about, service_timeout);
  }
}

}  // namespace

bool DrillResult::has_passed() const {
  const auto is_standby = [](const Verdict& verdict) { return verdict.ready && !verdict.owner; };
  return protection.problem().empty() && (nodes.size() < 2 || std::ranges::any_of(nodes, is_standby)) &&
         std::ranges::all_of(nodes, [](const Verdict& verdict) { return verdict.ready || !verdict.may_own; });
}

client::Json to_json(const DrillResult& result) {
  client::Json nodes = client::Json::array();
  for (const auto& verdict : result.nodes)
    nodes.push_back({{"node", verdict.node},
                     {"owner", verdict.owner},
                     {"ready", verdict.ready},
                     {"may_own", verdict.may_own},
                     {"why", verdict.why},
                     {"notes", verdict.notes}});
  return {{"ready", result.has_passed()}, {"problem", result.protection.problem()}, {"nodes", nodes}};
}

Result<DrillResult> drill(const Context& c, client::Client& client, const api::GroupStatus& group) {
  api::WhyRequest about;
  about.set_group(group.name());
  HOLDFAST_TRY(const auto explanation, client.why(about, service_timeout));
  std::vector<std::string> common;  // problems that concern every node
  std::vector<std::string> stopped, owner_notes;
  Subjects subjects;
  const Recheck recheck(c, group);
  if (!recheck.problem().empty()) owner_notes.push_back(recheck.problem());

  for (const auto& name : group.resources()) {
    HOLDFAST_TRY(const auto tree, recheck.await(client, name));
    const auto published = tree.get(core::resource_path(name), core::resource::Published);
    if (!recheck.is_answered(tree, name))
      owner_notes.push_back(
          fmt::format("'{}': the new checks have not finished, using the last results", name));
    if (!published_value(published, published_name::checked).empty()) subjects.rechecked.push_back(name);
    if (!tree.get(core::parameters_path(name), core::systemd_unit::ConfigFiles).empty() &&
        published_value(published, published_name::config_files).empty())
      stopped.push_back(name);
    for (const auto& note : notes_in(published)) owner_notes.push_back(fmt::format("'{}': {}", name, note));
    if (const auto problem = published_value(published, published_name::start_problem);
        !problem.empty() && group.state_text() != "Offline")
      common.push_back(fmt::format("'{}', checked on {}: {}", name, group.owner(), problem));
    if (core::paths_of(tree, name).empty()) continue;
    if (core::version_of(tree, name, 0)) subjects.with_files.push_back(name);
    if (auto warning = core::unsaved_warning(tree, name, group.generation()); !warning.empty())
      common.push_back(std::move(warning));
  }
  if (const auto asked = add_owner_checksums(c, group, stopped, &subjects); !asked)
    owner_notes.push_back("Cannot compare ConfigFiles: " + asked.error().text());
  std::vector<std::future<Verdict>> answers;
  for (const auto& node : explanation.nodes())
    answers.push_back(std::async(std::launch::async, [&, &node = node] {
      return judge(c, group.name(), subjects, recheck, explanation.owner(), node);
    }));
  std::vector<Verdict> out;
  out.reserve(answers.size());
  for (auto& answer : answers) out.push_back(answer.get());
  const auto agrees = [&](const api::NodeReason& node) {
    return node.problem().empty() || !std::ranges::find(out, node.node(), &Verdict::node)->ready;
  };
  // Asking again is expensive, and can only remove an outdated problem from the answer for an offline group.
  const bool is_final = group.state_text() == "Offline" && std::ranges::all_of(explanation.nodes(), agrees);
  HOLDFAST_TRY(const auto current, is_final ? explanation : current_explanation(client, group, out));
  for (auto& verdict : out) {
    if (verdict.owner) {
      verdict.notes = owner_notes;
      continue;
    }
    verdict.why.insert(verdict.why.end(), common.begin(), common.end());
    if (const auto node = std::ranges::find(current.nodes(), verdict.node, &api::NodeReason::node);
        node != current.nodes().end()) {
      verdict.may_own = !node->may_not_own();
      if (verdict.why.empty() && !node->problem().empty()) verdict.why.push_back(node->problem());
    }
    verdict.ready = verdict.why.empty();
  }
  return DrillResult{std::move(out), current.protection()};
}

std::vector<std::string> drill_targets(const Context& c, const api::Status& status,
                                       const std::string& group) {
  std::vector<std::future<Result<api::NodePreflight>>> answers;
  for (const auto& node : status.nodes())
    if (node.state_text() != "Down")
      answers.push_back(std::async(std::launch::async, [&c, &group, &node]() -> Result<api::NodePreflight> {
        HOLDFAST_TRY(auto client, connect_to(c, node.name()));
        return run_node_preflight(client, node.name(), group, {.target_pings = true});
      }));
  std::vector<std::string> out;
  for (auto& answer : answers)
    if (const auto found = answer.get())  // drill() reports a node that does not answer.
      for (const auto& warning : found->target_warnings())
        out.push_back(fmt::format("node {}: {}", found->node(), warning));
  return out;
}

}  // namespace holdfast::ops
