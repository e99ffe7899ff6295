// `holdfast checkpoint add` and `holdfast checkpoint remove`.
#include <algorithm>
#include <nlohmann/json.hpp>
#include <ostream>

#include "base/time/clock.h"
#include "frontends/cli/common/actions.h"
#include "frontends/cli/objects/checkpoint_files.h"
#include "holdfast/named.h"
#include "model/lun/files.h"
#include "ops/session/output.h"
#include "ops/session/read.h"
#include "ops/session/service.h"
#include "storage/files/safe_paths.h"

namespace holdfast::cli {
namespace {

using PathList = std::vector<std::string>;

// An owner reports within about 10 s, even if the capture cannot be stored.
constexpr Duration capture_timeout = Duration::seconds(20);

Result<PathList> absolute_paths(const PathList& given) {
  PathList paths;
  for (const auto& path : given) {
    if (!path.starts_with('/'))
      return fail(ErrorCode::invalid_argument, "Cannot use '" + path + "': the path is not absolute");
    paths.push_back(core::plain_path(path));
  }
  return paths;
}

api::Command set_paths(const std::string& resource, const PathList& paths) {
  api::Command command;
  command.set_verb(api::Command::RESOURCE_SET);
  command.set_object(resource);
  auto* property = command.add_properties();
  property->set_name("CheckpointFiles");
  property->set_is_list(true);
  *property->mutable_list() = {paths.begin(), paths.end()};
  return command;
}

// A restore for one resource would replace the live files of the other resource.
Status check_not_shared(const core::Tree& tree, const std::string& resource, const PathList& added) {
  for (const auto& other : tree.children("resources"))
    for (const auto& theirs : other == resource ? PathList{} : core::paths_of(tree, other))
      for (const auto& path : added)
        if (is_within(path, theirs) || is_within(theirs, path))
          return fail(ErrorCode::already_exists, fmt::format("{}resource '{}' already checkpoints {}",
                                                             core::unusable_path(path), other, theirs));
  return {};
}

struct CaptureOutcome {
  std::string problem;  // as the owner reports it
  std::vector<std::string> lines;
};

Result<std::vector<std::string>> describe_captured(client::Client& client, const core::Tree& tree,
                                                   const std::string& resource, const PathList& added,
                                                   const std::string& owner) {
  std::vector<ArchivedFile> files;
  if (core::version_of(tree, resource, 0)) {
    HOLDFAST_TRY(files, read_version(client, resource, 0).and_then(read_archive));
  }
  std::vector<std::string> lines;
  for (const auto& path : added) {
    uint64_t entries = 0, count = 0, bytes = 0;
    for (const auto& file : files) {
      if (!is_within(file.path, path)) continue;
      ++entries;
      count += file.kind != ArchivedFile::Kind::folder;
      bytes += file.size_bytes;
    }
    lines.push_back(
        entries == 0
            ? fmt::format("{} does not exist on {}. It will be captured when it appears there.", path, owner)
            : fmt::format("Captured {} on {}: {}{}{} bytes", path, owner, count,
                          count == 1 ? " file, " : " files, ", bytes));
  }
  return lines;
}

Result<CaptureOutcome> await_capture(client::Client& client, const std::string& name, const PathList& added,
                                     Duration timeout) {
  HOLDFAST_TRY(const auto status, client.overview(service_timeout));
  const auto* resource = client::find_named(status.resources(), name);
  const auto* group = resource ? client::find_named(status.groups(), resource->group()) : nullptr;
  if (!group || resource->state_text() == "Offline" || resource->state_text() == "Failed")
    return CaptureOutcome{"", {"The resource is offline. The paths will be captured when it starts."}};
  for (const Instant until = uptime_now() + timeout; uptime_now() < until;
       sleep_for(Duration::milliseconds(100))) {
    HOLDFAST_TRY(const auto tree, read_database(client, core::resource_path(name)));
    const auto problem = core::capture_report(tree, name, group->generation());
    if (!problem) continue;
    if (!problem->empty())
      return CaptureOutcome{*problem, {"Warning: " + core::unsaved_warning(tree, name, group->generation())}};
    HOLDFAST_TRY(auto lines, describe_captured(client, tree, name, added, group->owner()));
    return CaptureOutcome{"", std::move(lines)};
  }
  return CaptureOutcome{"",
                        {"Node " + group->owner() +
                         " has not reported a capture yet. Check it with: holdfast checkpoint list"}};
}

}  // namespace

int checkpoint_add(Context& c, const CheckpointOptions& o) {
  auto client = connect(c);
  const auto tree = client ? read_database(*client, "resources") : fail(client.error());
  if (!tree) return report_service(c, tree.error());
  const auto added = absolute_paths(o.paths);
  if (!added) return report(c, added.error(), exit_usage);
  if (const Status unshared = check_not_shared(*tree, o.resource, *added); !unshared)
    return report(c, unshared.error());
  const PathList before = core::paths_of(*tree, o.resource);
  PathList paths = before;
  for (const auto& path : *added) {
    std::erase(paths, path);
    paths.push_back(path);
  }
  const auto response = client->command(set_paths(o.resource, paths), service_timeout);
  if (!response) return report_service(c, response.error());
  auto outcome = await_capture(*client, o.resource, *added,
                               std::min(capture_timeout, Duration::seconds(c.wait_seconds)));
  if (!outcome) outcome = CaptureOutcome{"", {"Cannot check the capture: " + outcome.error().text()}};
  for (const auto& path : *added) {
    if (outcome->problem.find(core::unusable_path(path)) == std::string::npos) continue;
    const auto undone = client->command(set_paths(o.resource, before), service_timeout);
    return report(
        c, {ErrorCode::invalid_argument, 0,
            outcome->problem +
                (undone ? ". No path was added" : ". Cannot remove the path again: " + undone.error().text()),
            ""});
  }
  if (c.json) {
    Json done = command_json(o.resource, *response);
    done["captured"] = outcome->lines;
    print_json(c.out, done);
    return exit_ok;
  }
  c.out << "Added to the checkpointed paths of resource '" << in_one_line(o.resource) << "'.\n";
  for (const auto& line : outcome->lines) c.out << in_one_line(line) << "\n";
  return exit_ok;
}

int checkpoint_remove(Context& c, const CheckpointOptions& o) {
  auto client = connect(c);
  const auto tree = client ? read_database(*client, "resources") : fail(client.error());
  if (!tree) return report_service(c, tree.error());
  const auto removed = absolute_paths(o.paths);
  if (!removed) return report(c, removed.error(), exit_usage);
  PathList paths = core::paths_of(*tree, o.resource);
  for (const auto& path : *removed)
    if (std::erase(paths, path) == 0)
      return report(c,
                    {ErrorCode::not_found, 0,
                     fmt::format("Cannot remove {}: resource '{}' does not checkpoint it", path, o.resource),
                     "List the paths: holdfast checkpoint list"});
  return run_command(c, set_paths(o.resource, paths), false,
                     "Removed from the checkpointed paths of resource '" + o.resource + "'.");
}

}  // namespace holdfast::cli
