// `holdfast checkpoint add` and `holdfast checkpoint remove`.
#include <algorithm>
#include <nlohmann/json.hpp>
#include <ostream>

#include "base/text/counted.h"
#include "base/time/clock.h"
#include "frontends/cli/common/actions.h"
#include "frontends/cli/objects/checkpoint_files.h"
#include "holdfast/named.h"
#include "model/codes/released_text.h"
#include "model/configuration/expected.h"
#include "model/lun/files.h"
#include "model/properties/fields.h"
#include "ops/configuration/modify.h"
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

// `fresh` receives the paths that the resource does not checkpoint yet.
Result<api::Command> add_paths(const core::Tree& tree, const std::string& resource, const PathList& added,
                               PathList* fresh) {
  PathList paths = core::paths_of(tree, resource);
  fresh->clear();
  for (const auto& path : added) {
    if (std::erase(paths, path) == 0) fresh->push_back(path);
    paths.push_back(path);
  }
  api::Command command = set_paths(resource, paths);
  // A restore for one resource would replace the live files of the other resource.
  for (const auto& other : tree.children("resources")) {
    if (other == resource) continue;
    core::expect_value(tree, core::resource_path(other), core::resource::CheckpointFiles, &command);
    for (const auto& theirs : core::paths_of(tree, other))
      for (const auto& path : added)
        if (is_within(path, theirs) || is_within(theirs, path))
          return fail(ErrorCode::already_exists, fmt::format("{}resource '{}' already checkpoints {}",
                                                             core::unusable_path(path), other, theirs));
  }
  return command;
}

api::Command remove_paths(const core::Tree& tree, const std::string& resource, const PathList& removed) {
  PathList paths = core::paths_of(tree, resource);
  std::erase_if(paths, [&](const std::string& path) { return is_in(path, removed); });
  return set_paths(resource, paths);
}

struct CaptureOutcome {
  std::string problem;  // as the owner reports it
  std::vector<std::string> lines;
  bool rejects_added_path = false;
};

bool rejects_any(const core::Tree::Key& resource, const PathList& paths) {
  return std::ranges::any_of(paths, [&](const std::string& path) {
    return resource.find(core::resource::CaptureProblemPath) != nullptr
               ? is_in(path, split(resource.get(core::resource::CaptureProblemPath), '\n'))
               : core::released_capture_rejects(resource.get(core::resource::CaptureProblem), path);
  });
}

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
            : fmt::format("Captured {} on {}: {}, {}", path, owner, counted(count, "file"),
                          counted(bytes, "byte")));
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
      return CaptureOutcome{*problem,
                            {"Warning: " + core::unsaved_warning(tree, name, group->generation())},
                            rejects_any(tree.key(core::resource_path(name)), added)};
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
  if (!client) return report_service(c, client.error());
  const auto added = absolute_paths(o.paths);
  if (!added) return report(c, added.error(), exit_usage);
  PathList fresh;
  const auto response = modify(*client, "resources", [&](const core::Tree& tree) {
    return add_paths(tree, o.resource, *added, &fresh);
  });
  if (!response) return report_service(c, response.error());
  auto outcome = await_capture(*client, o.resource, *added,
                               std::min(capture_timeout, Duration::seconds(c.wait_seconds)));
  if (!outcome) outcome = CaptureOutcome{"", {"Cannot check the capture: " + outcome.error().text()}};
  if (outcome->rejects_added_path) {
    const auto undone = modify(*client, "resources",
                               [&](const core::Tree& tree) { return remove_paths(tree, o.resource, fresh); });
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
  if (!client) return report_service(c, client.error());
  const auto removed = absolute_paths(o.paths);
  if (!removed) return report(c, removed.error(), exit_usage);
  const auto response = modify(*client, "resources", [&](const core::Tree& tree) -> Result<api::Command> {
    for (const auto& path : *removed)
      if (!is_in(path, core::paths_of(tree, o.resource)))
        return fail(ErrorCode::not_found,
                    fmt::format("Cannot remove {}: resource '{}' does not checkpoint it", path, o.resource),
                    0, "List the paths: holdfast checkpoint list");
    return remove_paths(tree, o.resource, *removed);
  });
  if (!response) return report_service(c, response.error());
  if (c.json)
    print_json(c.out, command_json(o.resource, *response));
  else
    c.out << "Removed from the checkpointed paths of resource '" << in_one_line(o.resource) << "'.\n";
  return exit_ok;
}

}  // namespace holdfast::cli
