#include "check/cluster/drill.h"

#include <future>
#include <map>

#include "base/io/fingerprint.h"
#include "model/database/paths.h"
#include "model/lun/store.h"
#include "model/properties/fields.h"
#include "ops/nodes/preflight.h"
#include "ops/nodes/recheck.h"
#include "ops/session/read.h"
#include "ops/session/service.h"
#include "proto/published.h"

namespace holdfast::ops {
namespace {

// The resources of the group that need a further check on each standby.
struct Subjects {
  std::vector<std::string> with_files;
  std::vector<std::string> rechecked;
  std::map<std::string, std::string> config_checksums;  // the owner's, for each stopped unit
};

// Returns the checksums of the ConfigFiles, if this note of a preflight carries them.
std::optional<std::string> checksums_in(const api::ReadinessProblem& note) {
  const std::string prefix = fmt::format("{}=", published_name::config_files);
  return note.why().starts_with(prefix) ? std::optional(note.why().substr(prefix.size())) : std::nullopt;
}

// A stopped unit publishes no checksums, so the drill asks the node that owns its group.
Status add_owner_checksums(const Context& c, const api::GroupStatus& group,
                           const std::vector<std::string>& stopped, Subjects* subjects) {
  if (stopped.empty() || group.owner().empty()) return {};
  HOLDFAST_TRY(auto client, connect_to(c, group.owner()));
  HOLDFAST_TRY(const auto found, run_node_preflight(client, group.owner(), group.name()));
  for (const auto& note : found.notes())
    if (const auto checksums = checksums_in(note); checksums && is_in(note.resource(), stopped))
      subjects->config_checksums[note.resource()] = *checksums;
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
  for (const auto& readiness_problem : try_files(*client, subjects.with_files))
    out.why.push_back(text_of(readiness_problem));
  for (const auto& note : found->notes()) {
    const auto checksums = checksums_in(note);
    const auto owners = subjects.config_checksums.find(note.resource());
    if (!checksums)
      out.notes.push_back(text_of(note));
    else if (owners != subjects.config_checksums.end())
      if (const auto problem = config_files_problem(owners->second, *checksums, group); !problem.empty())
        out.why.push_back(fmt::format("'{}': {}", note.resource(), problem));
  }
  out.ready = out.why.empty();
  return out;
}

}  // namespace

Result<std::vector<Verdict>> drill(const Context& c, client::Client& client, const api::GroupStatus& group) {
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
  for (auto& verdict : out) {
    if (verdict.owner) verdict.notes = owner_notes;
    if (verdict.owner || common.empty()) continue;
    verdict.ready = false;
    verdict.why.insert(verdict.why.end(), common.begin(), common.end());
  }
  return out;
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
