#include "check/cluster/new_disks.h"

#include <future>
#include <map>
#include <set>

#include "base/disk_identity.h"
#include "check/cluster/disk_argument.h"
#include "iscsi/block/disk_name.h"
#include "ops/nodes/preflight.h"
#include "ops/session/service.h"

namespace holdfast::ops {
namespace {

constexpr Duration new_disk_timeout = Duration::seconds(20);

using ErrorsByDisk = std::map<std::string, Error>;

struct DiskFindings {
  ErrorsByDisk unsafe;
  std::vector<std::string> warnings;  // one for each node that could not be asked
};

// Only root can connect to a node other than the one that answers by default.
Result<ErrorsByDisk> ask_about_disks(Context context, const std::string& node, bool is_default,
                                     const std::set<std::string>& identities) {
  ErrorsByDisk found;
  HOLDFAST_TRY(auto client, is_default ? connect(context) : connect_to(context, node));
  for (const auto& identity : identities) {
    api::Request request;
    request.mutable_exercise()->set_part(api::ExerciseRequest::LIST);
    request.mutable_exercise()->set_disk(identity);
    HOLDFAST_TRY(const auto response, client.call(std::move(request), new_disk_timeout));
    for (const auto& step : response.exercise().steps())
      found[identity] = {
          error_code_from(step.error()), 0,
          fmt::format("disk {} cannot fail over safely to {}: {}", identity, node, step.text()), step.hint()};
  }
  return found;
}

// holdfastd compares only the names, and the quorum often has a path below /dev/disk/by-id.
ErrorsByDisk find_quorum_disks(const api::QuorumStatus& quorum, const std::set<std::string>& identities) {
  std::vector<std::string> devices = {quorum.device()};
  for (const auto& witness : quorum.witnesses()) devices.push_back(witness.device());
  ErrorsByDisk found;
  for (const auto& device : devices)
    if (const auto identity = disk::identify(device); identity && identities.contains(*identity))
      found[*identity] = {ErrorCode::busy, 0, fmt::format("disk {} holds the quorum", *identity),
                          "Choose an unused disk from 'holdfast disk list'"};
  return found;
}

DiskFindings find_unsafe_disks(const Context& context, const std::vector<api::Command>& commands) {
  std::set<std::string> identities, data_disks;
  for (const auto& [name, role] : disks_named_in(commands)) {
    const auto identity = disk::identify(name);
    if (!identity || is_lun_url(*identity)) continue;  // Holdfast has its own session to a URL.
    identities.insert(*identity);
    if (role == DiskRole::data) data_disks.insert(*identity);
  }
  if (identities.empty()) return {};
  Context own = context;
  const auto status = connect(own).and_then([](auto client) { return client.overview(service_timeout); });
  if (!status) return {};  // The command itself reports this error.
  std::map<std::string, std::future<Result<ErrorsByDisk>>> answers;
  for (const auto& node : status->nodes())
    if (node.state_text() != "Down")
      answers[node.name()] = std::async(std::launch::async, ask_about_disks, own, node.name(),
                                        node.name() == status->node_name(), std::cref(identities));
  DiskFindings findings;
  findings.unsafe = find_quorum_disks(status->quorum(), data_disks);
  for (auto& [node, answer] : answers) {
    if (auto found = answer.get())
      findings.unsafe.merge(*found);
    else
      findings.warnings.push_back(
          fmt::format("Cannot check that the disks can fail over safely to {}: {}. Before you store "
                      "data, run as root: holdfast cluster check",
                      node, found.error().message));
  }
  return findings;
}

}  // namespace

Result<std::vector<std::string>> refuse_unsafe_disks(const Context& context,
                                                     const std::vector<api::Command>& commands) {
  const DiskFindings findings = find_unsafe_disks(context, commands);
  if (findings.unsafe.empty()) return findings.warnings;
  // The hint suggests --force, which would also skip the cluster's own refusals. Return those first.
  api::WhatIf trial;
  trial.mutable_commands()->Assign(commands.begin(), commands.end());
  Context own = context;
  HOLDFAST_TRY(auto client, connect(own));
  RETURN_IF_ERROR(client.what_if(trial, service_timeout));
  const Error& first = findings.unsafe.begin()->second;
  return fail(first.code, "Cannot add the disk: " + first.message, 0,
              first.hint + ". To accept the risk, repeat the command with --force");
}

void warn_of_unsafe_disks(Context& context, const std::vector<api::Command>& commands) {
  const DiskFindings findings = find_unsafe_disks(context, commands);
  for (const auto& [identity, error] : findings.unsafe) print_warning(context, "The " + error.text());
  for (const auto& warning : findings.warnings) print_warning(context, warning);
}

Status accept_new_disks(Context& context, const std::vector<api::Command>& commands, bool force) {
  if (force) {
    warn_of_unsafe_disks(context, commands);
    return {};
  }
  HOLDFAST_TRY(const auto warnings, refuse_unsafe_disks(context, commands));
  for (const auto& warning : warnings) print_warning(context, warning);
  return {};
}

}  // namespace holdfast::ops
