#include "ops/backup/backup_files.h"

#include <iostream>
#include <nlohmann/json.hpp>

#include "base/text/shell_word.h"
#include "model/lun/store.h"
#include "ops/configuration/file_versions.h"
#include "ops/session/progress.h"
#include "ops/session/read.h"
#include "ops/session/service.h"

namespace holdfast::ops {
namespace {

constexpr Duration store_timeout = Duration::seconds(30);  // the cluster gives up after 20 s

}  // namespace

FileRestore::FileRestore(Context& context, client::Client& client, const disk::Backup& backup,
                         const RestoreOptions& options)
    : c_(context), client_(client), backup_(backup), options_(options) {
  (void)then_.load(backup.state().tree());  // decode_backup() has loaded it too
}

void FileRestore::hold_back(const core::Tree& present, core::Configuration* wanted) {
  for (const auto& files : backup_.files()) {
    auto found = wanted->resources.find(files.resource());
    if (found == wanted->resources.end() || present.exists("resources/" + files.resource())) continue;
    found->second["PersistentState"] = core::number_value(0);
    held_back_.insert(files.resource());
  }
}

std::string FileRestore::why_they_stay(const core::Tree& present, const api::Status& status,
                                       const disk::BackupFiles& files) const {
  const auto now = core::version_of(present, files.resource(), 0);
  // The database knows them only as they lie on the quorum LUN. Some that cannot be read are not the same.
  const auto data = now ? read_version(client_, files.resource(), now->number) : std::string();
  if (data && *data == files.data()) return "they match the backup";
  if (now && options_.group.empty())
    return fmt::format("the cluster has newer files. Add --group {} to restore the files of the backup",
                       present.text("resources/" + files.resource(), "Group"));
  for (const auto& resource : status.resources())
    if (resource.name() == files.resource() && resource.state_text() != "Offline" &&
        resource.state_text() != "Failed")
      return "the resource is running. Take it offline, and restore again";
  return "";
}

Status FileRestore::give(const disk::BackupFiles& files) {
  const auto version = core::version_of(then_, files.resource(), files.version());
  api::Request request;
  auto* gift = request.mutable_give_files();
  gift->set_resource(files.resource());
  gift->set_files(files.data());
  gift->set_count(version->files);
  for (const auto& path : version->paths) gift->add_paths(path);
  RETURN_IF_ERROR(client_.call(std::move(request), store_timeout));
  return {};
}

Status FileRestore::start(const core::Tree& present, const std::string& resource) {
  // One whose group is offline comes online with it.
  const std::string group = present.text("resources/" + resource, "Group");
  if (present.number("groups/" + group, "PersistentState") == 0) return {};
  api::Command command;
  command.set_verb(api::Command::RESOURCE_ONLINE);
  command.set_object(resource);
  RETURN_IF_ERROR(client_.command(command, service_timeout));
  return {};
}

int FileRestore::run(Json* told) {
  *told = Json::array();
  if (backup_.files().empty()) return exit_ok;
  const auto present = read_database(client_);
  if (!present) return report_service(c_, present.error());
  const auto status = client_.status(service_timeout);
  if (!status) return report_service(c_, status.error());
  int exit_code = exit_ok;
  Progress progress(c_, client_, "");
  for (const auto& files : backup_.files()) {
    const std::string& name = files.resource();
    const bool there = present->exists("resources/" + name), fresh = held_back_.count(name) != 0;
    if (!options_.group.empty() && then_.text("resources/" + name, "Group") != options_.group) continue;
    if (!there && !fresh) continue;
    progress.next(fmt::format("Restoring the files of resource '{}'", name));
    const std::string stays = why_they_stay(*present, *status, files);
    const bool back = stays.empty() && !options_.apply.dry_run;
    told->push_back({{"resource", name}, {"done", back}, {"remark", stays}});
    if (!c_.json)
      c_.out << fmt::format(
          "  files of resource '{}': {}\n", name,
          (stays.empty() ? "restored for the next start" : fmt::format("not restored: {}", stays)));
    if (!back) continue;
    Status done = give(files);
    if (done && fresh) done = start(*present, name);
    if (done) continue;
    told->back()["done"] = false;
    told->back()["remark"] = done.error().message;
    Error error = done.error();
    if (fresh)
      error.hint = fmt::format(
          "The resource stays offline. Repeat the restore, or start without the files: holdfast resource "
          "online {}",
          shell_word(name));
    exit_code = report(c_, error);
  }
  return exit_code;
}

}  // namespace holdfast::ops
