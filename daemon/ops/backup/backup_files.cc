#include "ops/backup/backup_files.h"

#include <algorithm>
#include <iostream>
#include <nlohmann/json.hpp>

#include "base/text/shell_word.h"
#include "holdfast/named.h"
#include "model/condition/holds.h"
#include "model/properties/fields.h"
#include "ops/backup/backup.h"
#include "ops/configuration/file_versions.h"
#include "ops/configuration/modify.h"
#include "ops/session/progress.h"
#include "ops/session/read.h"
#include "ops/session/service.h"

namespace holdfast::ops {
namespace {

using core::resource::AwaitsFiles;
using core::resource::PersistentState;

constexpr Duration store_timeout = Duration::seconds(30);  // the cluster gives up after 20 s

// The only reason to skip files that is a failure.
constexpr const char* still_runs = "the resource is running. Take it offline, and restore again";

std::vector<std::string> sorted(std::vector<std::string> paths) {
  std::ranges::sort(paths);
  return paths;
}

}  // namespace

FileRestore::FileRestore(Context& context, client::Client& client, const disk::Backup& backup,
                         const RestoreOptions& options)
    : c_(context), client_(client), backup_(backup), options_(options), then_(tree_of(backup)) {
  // A saved replica and a backup with --no-files name their versions, but lack the content.
  for (const auto& name : then_.children("resources"))
    if (const auto version = core::version_of(then_, name, 0);
        options.files && is_selected(name) && version &&
        !core::paths_covered(*version, core::paths_of(then_, name)).empty())
      missing_.insert(name);
  for (const auto& files : backup.files()) missing_.erase(files.resource());
}

// A backup of an earlier release can contain paths that were no longer checkpointed.
core::FileVersion FileRestore::version_in_backup(const disk::BackupFiles& files) const {
  auto version = core::version_of(then_, files.resource(), files.version()).value_or(core::FileVersion{});
  version.paths = sorted(core::paths_covered(version, core::paths_of(then_, files.resource())));
  return version;
}

bool FileRestore::is_selected(const std::string& resource) const {
  return options_.group.empty() ||
         then_.get(core::resource_path(resource), core::resource::Group) == options_.group;
}

// A holdfastd of an earlier release does not store the mark.
bool FileRestore::is_waiting(const core::Tree& present, const std::string& resource) const {
  return held_back_.contains(resource) || present.get(core::resource_path(resource), AwaitsFiles) ||
         core::has_hold(present, resource, core::hold::files);
}

void FileRestore::hold_back(const core::Tree& present, api::Apply* changes) {
  held_back_.clear();
  std::set<std::string> with_files;
  for (const auto& files : backup_.files())
    if (!version_in_backup(files).paths.empty()) with_files.insert(files.resource());
  const bool holds = core::supports_holds(present);
  if (holds) with_files.insert(missing_.begin(), missing_.end());
  for (auto& command : *changes->mutable_commands()) {
    if (command.verb() != api::Command::RESOURCE_CREATE || !with_files.contains(command.object())) continue;
    auto& properties = *command.mutable_properties();
    const std::string name(holds ? core::resource::StartHolds.name : PersistentState.name);
    const auto given = std::ranges::find(properties, name, &api::Property::name);
    api::Property* property = given == properties.end() ? properties.Add() : &*given;
    property->set_name(name);
    property->set_is_list(holds);
    if (holds) {
      property->add_list(core::hold::files);
    } else {
      property->set_value("0");
      changes->add_awaiting_files(command.object());
    }
    held_back_.insert(command.object());
  }
}

// Files that cannot be read do not match.
bool FileRestore::matches(const core::Tree& present, const disk::BackupFiles& files) const {
  const auto newest = core::version_of(present, files.resource(), 0);
  const auto paths = version_in_backup(files).paths;
  return newest && sorted(core::paths_covered(*newest, paths)) == paths &&
         read_version(client_, files.resource(), newest->number).value_or("") == files.data();
}

std::string FileRestore::reason_to_skip(const core::Tree& present, const api::Status& status,
                                        const disk::BackupFiles& files) const {
  const std::string& name = files.resource();
  if (version_in_backup(files).paths.empty())
    return "their paths were no longer checkpointed when the backup was made";
  if (options_.apply.dry_run && held_back_.contains(name)) return "";
  const auto* resource = client::find_named(status.resources(), name);
  const bool runs =
      resource != nullptr && resource->state_text() != "Offline" && resource->state_text() != "Failed";
  // A node may have unsaved changes on top of a matching version. Only a new version replaces them.
  if ((runs || options_.group.empty()) && matches(present, files)) return "they match the backup";
  if (options_.group.empty() && core::version_of(present, name, 0) && !is_waiting(present, name))
    return fmt::format("the cluster has newer files. Add --group {} to restore the files of the backup",
                       present.get(core::resource_path(name), core::resource::Group));
  return runs ? still_runs : "";
}

Status FileRestore::check_undo(const core::Tree& present) {
  if (options_.apply.confirm_s == 0) return {};
  HOLDFAST_TRY(const auto status, client_.overview(service_timeout));
  std::set<std::string> replaced;
  for (const auto& files : backup_.files())
    if (!is_waiting(present, files.resource()) && reason_to_skip(present, status, files).empty() &&
        !matches(present, files))
      replaced.insert(files.resource());
  for (const auto& name : present.children("resources")) {
    if (!then_.exists(core::resource_path(name)) || !is_selected(name)) continue;
    const auto newest = core::version_of(present, name, 0);
    const bool loses_paths =
        newest && sorted(core::paths_covered(*newest, core::paths_of(then_, name))) !=
                      sorted(core::paths_covered(*newest, core::paths_of(present, name)));
    if (!loses_paths && !replaced.contains(name)) continue;
    const std::string cause =
        fmt::format("the undo would not bring back the present files of resource '{}'", name);
    if (!options_.apply.force)
      return fail(ErrorCode::busy, "Cannot restore with --confirm: " + cause, 0,
                  "Omit --confirm, or add --force to change the stored files permanently");
    print_warning(c_, "--confirm covers only the configuration: " + cause);
  }
  return {};
}

Status FileRestore::give(const disk::BackupFiles& files) {
  const core::FileVersion version = version_in_backup(files);
  api::Request request;
  auto* gift = request.mutable_give_files();
  gift->set_resource(files.resource());
  gift->set_files(files.data());
  gift->set_count(version.files);
  for (const auto& path : version.paths) gift->add_paths(path);
  RETURN_IF_ERROR(client_.call(std::move(request), store_timeout));
  return {};
}

// `resource online` would also start providers that were offline, or that still wait for their files.
Status FileRestore::release(const std::set<std::string>& without_files) {
  RETURN_IF_ERROR(read_then_write(client_, "", [&](const core::Tree& present) -> Result<api::Response> {
    core::Edit edit;
    for (const auto& name : present.children("resources")) {
      const std::string key = core::resource_path(name);
      if (!then_.exists(key) || !is_selected(name) || !is_waiting(present, name) ||
          without_files.contains(name))
        continue;
      if (core::version_of(present, name, 0)) core::set_hold(present, name, core::hold::files, false, &edit);
      if (core::supports_holds(present) && !present.get(key, AwaitsFiles)) continue;
      if (present.number(key, PersistentState, 1) != 0) continue;  // An administrator has started it.
      edit.require_equal(key, PersistentState, false).unset(key, AwaitsFiles);
      if (present.get(key, AwaitsFiles)) edit.require_equal(key, AwaitsFiles, true);
      const std::string group = core::group_path(then_.get(key, core::resource::Group));
      if (const core::Value* wanted = then_.find_value(key, PersistentState))
        edit.set(key, PersistentState, *wanted);
      else if (then_.number(group, PersistentState) != 0)
        edit.unset(key, PersistentState);
    }
    if (edit.empty()) return api::Response();
    return client_.transact(edit.done(), "the files of the backup are restored", service_timeout);
  }));
  return {};
}

int FileRestore::run(Json* results) {
  *results = Json::array();
  const auto present = read_database(client_);
  if (!present) return report_service(c_, present.error());
  const auto status = client_.overview(service_timeout);
  if (!status) return report_service(c_, status.error());
  int exit_code = exit_ok;
  std::set<std::string> without_files;
  for (const auto& name : missing_) {
    if (options_.group.empty() && core::version_of(*present, name, 0)) continue;  // Its files stay anyway.
    results->push_back({{"resource", name}, {"done", false}, {"remark", "the backup lacks them"}});
    exit_code =
        report(c_, {ErrorCode::not_found, 0,
                    fmt::format("Cannot restore the files of resource '{}': the backup lacks them", name),
                    core::version_of(*present, name, 0)
                        ? "Use another backup, or add --no-files"
                        : "Use another backup, or start without the files: holdfast resource online " +
                              shell_word(name)});
  }
  Progress progress(c_, client_, "");
  for (const auto& files : backup_.files()) {
    const std::string& name = files.resource();
    if (!is_selected(name) || (!present->exists(core::resource_path(name)) && !held_back_.contains(name)))
      continue;
    progress.next(fmt::format("Restoring the files of resource '{}'", name));
    const std::string skipped = reason_to_skip(*present, *status, files);
    const bool gives = skipped.empty() && !options_.apply.dry_run;
    Status given = gives ? give(files) : Status();
    if (skipped == still_runs)
      exit_code = report(
          c_, {ErrorCode::busy, 0,
               fmt::format("Cannot restore the files of resource '{}': the resource is running", name),
               fmt::format("Run 'holdfast resource offline {}', and repeat the restore", shell_word(name))});
    results->push_back(
        {{"resource", name}, {"done", gives && given}, {"remark", given ? skipped : given.error().message}});
    if (given) {
      if (!c_.json)
        c_.out << fmt::format("  files of resource '{}': {}\n", in_one_line(name),
                              skipped.empty() ? "restored for the next start" : "not restored: " + skipped);
      continue;
    }
    without_files.insert(name);
    if (is_waiting(*present, name))
      given.error().hint = fmt::format(
          "The resource stays offline. Repeat the restore, or start without the files: holdfast resource "
          "online {}",
          shell_word(name));
    exit_code = report(c_, given.error());
  }
  if (options_.apply.dry_run) return exit_code;
  if (Status released = release(without_files); !released) {
    released.error().hint = "The restored resources stay offline. Repeat the restore";
    return report_service(c_, released.error());
  }
  return exit_code;
}

}  // namespace holdfast::ops
