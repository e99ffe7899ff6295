#include "check/cluster/new_disks.h"

#include <future>
#include <map>
#include <optional>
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

// Only root can connect to a node other than the one that answers by default.
ErrorsByDisk ask_about_disks(Context context, const std::string& node, bool is_default,
                             const std::set<std::string>& identities) {
  ErrorsByDisk found;
  auto client = is_default ? connect(context) : connect_to(context, node);
  if (!client) return found;
  for (const auto& identity : identities) {
    api::Request request;
    request.mutable_exercise()->set_part(api::ExerciseRequest::LIST);
    request.mutable_exercise()->set_disk(identity);
    const auto response = client->call(std::move(request), new_disk_timeout);
    if (!response) break;
    for (const auto& step : response->exercise().steps())
      found[identity] = {
          error_code_from(step.error()), 0,
          fmt::format("disk {} cannot fail over safely to {}: {}", identity, node, step.text()), step.hint()};
  }
  return found;
}

std::vector<Error> find_unsafe_disks(const Context& context, const std::vector<api::Command>& commands) {
  std::set<std::string> identities;
  // Holdfast has its own session to a URL.
  for (const auto& name : disks_named_in(commands))
    if (const auto identity = disk::identify(name); identity && !is_lun_url(*identity))
      identities.insert(*identity);
  if (identities.empty()) return {};
  Context own = context;
  const auto status = connect(own).and_then([](auto client) { return client.overview(service_timeout); });
  if (!status) return {};  // The command itself reports this error.
  std::vector<std::future<ErrorsByDisk>> answers;
  for (const auto& node : status->nodes())
    if (node.state_text() != "Down")
      answers.push_back(std::async(std::launch::async, ask_about_disks, own, node.name(),
                                   node.name() == status->node_name(), std::cref(identities)));
  ErrorsByDisk first_errors;
  for (auto& answer : answers) first_errors.merge(answer.get());
  std::vector<Error> errors;
  for (auto& [identity, error] : first_errors) errors.push_back(std::move(error));
  return errors;
}

}  // namespace

Status refuse_unsafe_disks(const Context& context, const std::vector<api::Command>& commands) {
  const auto errors = find_unsafe_disks(context, commands);
  if (errors.empty()) return {};
  return fail(errors.front().code, "Cannot add the disk: " + errors.front().message, 0,
              errors.front().hint + ". To accept the risk, repeat the command with --force");
}

void warn_of_unsafe_disks(Context& context, const std::vector<api::Command>& commands) {
  for (const Error& error : find_unsafe_disks(context, commands))
    print_warning(context, "The " + error.text());
}

Status accept_new_disks(Context& context, const std::vector<api::Command>& commands, bool force) {
  if (!force) return refuse_unsafe_disks(context, commands);
  warn_of_unsafe_disks(context, commands);
  return {};
}

}  // namespace holdfast::ops
