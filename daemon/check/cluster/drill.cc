#include "check/cluster/drill.h"

#include <future>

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

Verdict judge(const Context& c, const std::string& group, const std::vector<std::string>& with_files,
              const std::vector<std::string>& rechecked, const Recheck& recheck, const std::string& owner,
              const api::NodeReason& reason) {
  Verdict out{reason.node(), reason.node() == owner, false, false, {}};
  if (out.owner) {
    out.ready = true;
    return out;
  }
  out.barred = !reason.can();
  if (out.barred) out.why.push_back(reason.why());
  auto client = connect_to(c, reason.node());
  for (const auto& name : rechecked)
    if (const auto read = client ? recheck.await(*client, name) : core::Tree(); !read)
      out.notes.push_back(read.error().text());
  const auto found = client ? run_node_preflight(*client, reason.node(), group) : fail(client.error());
  // One that is down says so already.
  if (!found && out.why.empty()) out.why.push_back(found.error().text());
  if (!found) return out;
  for (const auto& readiness_problem : found->readiness_problems())
    out.why.push_back(text_of(readiness_problem));
  for (const auto& readiness_problem : try_files(*client, with_files))
    out.why.push_back(text_of(readiness_problem));
  for (const auto& note : found->notes()) out.notes.push_back(text_of(note));
  out.ready = out.why.empty();
  return out;
}

}  // namespace

Result<std::vector<Verdict>> drill(const Context& c, client::Client& client, const api::GroupStatus& group) {
  api::WhyRequest about;
  about.set_group(group.name());
  HOLDFAST_TRY(const auto explanation, client.why(about, service_timeout));
  std::vector<std::string> resources, common;  // `common`: problems that concern every node
  std::vector<std::string> rechecked, owner_notes;
  const Recheck recheck(c, group);
  if (!recheck.problem().empty()) owner_notes.push_back(recheck.problem());

  for (const auto& name : group.resources()) {
    HOLDFAST_TRY(const auto tree, recheck.await(client, name));
    const auto published = tree.get(core::resource_path(name), core::resource::Published);
    if (!recheck.is_answered(tree, name))
      owner_notes.push_back(
          fmt::format("'{}': the new checks have not finished, using the last results", name));
    if (!published_value(published, published_name::checked).empty()) rechecked.push_back(name);
    for (const auto& note : notes_in(published)) owner_notes.push_back(fmt::format("'{}': {}", name, note));
    if (const auto problem = published_value(published, published_name::start_problem);
        !problem.empty() && group.state_text() != "Offline")
      common.push_back(fmt::format("'{}', checked on {}: {}", name, group.owner(), problem));
    if (core::paths_of(tree, name).empty()) continue;
    if (core::version_of(tree, name, 0)) resources.push_back(name);
    if (auto warning = core::unsaved_warning(tree, name, group.generation()); !warning.empty())
      common.push_back(std::move(warning));
  }
  std::vector<std::future<Verdict>> answers;
  for (const auto& node : explanation.nodes())
    answers.push_back(std::async(std::launch::async, [&, &node = node] {
      return judge(c, group.name(), resources, rechecked, recheck, explanation.owner(), node);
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
