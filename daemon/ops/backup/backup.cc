#include "ops/backup/backup.h"
#include "base/io/user_file.h"
#include "base/version.h"
#include "model/configuration/backup.h"
#include "ops/configuration/file_versions.h"
#include "ops/session/output.h"
#include "ops/session/progress.h"
#include "ops/session/service.h"

namespace holdfast::ops {
namespace {

constexpr uint64_t files_bytes_max = 1 << 30;            // a backup is one message
constexpr size_t backup_bytes_max = size_t{1100} << 20;  // the files and the database
constexpr int attempts_max = 3;

Result<disk::Backup> read_state(Context& c, client::Client& client) {
  api::Request request;
  request.mutable_read_tree();
  HOLDFAST_TRY(auto answer, client.call(std::move(request), service_timeout));
  HOLDFAST_TRY(const auto status, client.brief_status(service_timeout));
  if (answer.tree().keys().empty())
    return fail(ErrorCode::not_member,
                fmt::format("Cannot create a backup: this node is {} and has not loaded the database",
                            status.phase()),
                0, "Run the command on a member of the cluster");
  disk::Backup backup;
  backup.set_wall_time_ms(static_cast<uint64_t>(c.environment.unix_time()) * 1000);
  backup.set_node(status.node_name());
  backup.set_software(version_text());
  backup.mutable_state()->set_sequence(answer.sequence());
  backup.mutable_state()->set_last_epoch(status.epoch());
  *backup.mutable_state()->mutable_tree() = std::move(*answer.mutable_tree());
  return backup;
}

// Adds the newest files of each resource. They are stored unencrypted, so that another cluster can restore
// them, and the backup's database describes them in that form.
Status add_files(client::Client& client, Progress& progress, disk::Backup* backup) {
  core::Tree tree = tree_of(*backup);
  uint64_t total = 0;
  Status complete;
  for (const auto& resource : tree.children("resources")) {
    const auto version = core::version_of(tree, resource, 0);
    if (!version) continue;
    progress.next(fmt::format("Reading the files of resource '{}'", resource));
    auto read = total + version->place.size_bytes > files_bytes_max
                    ? fail(ErrorCode::full, "a backup holds at most 1 GiB of files", 0,
                           "List fewer files in CheckpointFiles")
                    : read_version(client, resource, version->number);
    if (!read) {
      backup->add_missing_files(resource);
      if (complete) complete = fail(read.error().code, "The backup is incomplete", 0, read.error().hint);
      complete.error().message +=
          fmt::format(". Cannot read the files of resource '{}': {}", resource, read.error().message);
      continue;
    }
    std::string data = std::move(*read);
    total += version->place.size_bytes;
    core::name_content(resource, *version, data, Sequence{backup->state().sequence()}, &tree);
    auto* files = backup->add_files();
    files->set_resource(resource);
    files->set_version(version->number);
    files->set_data(std::move(data));
  }
  *backup->mutable_state()->mutable_tree() = tree.to_proto();
  return complete;
}

}  // namespace

Result<disk::Backup> read_backup(const std::string& file) {
  const auto with_path = [&](Error error) { return fail(file, std::move(error)).error(); };
  HOLDFAST_TRY(const auto bytes, read_bytes(file, backup_bytes_max, [&](std::string_view head) {
                 return core::check_backup_header(head).transform_error(with_path);
               }));
  return core::decode_backup(bytes).transform_error(with_path);
}

core::Tree tree_of(const disk::Backup& backup) {
  core::Tree tree;
  (void)tree.load(backup.state().tree());  // decode_backup() has already validated the tree.
  return tree;
}

Result<disk::Backup> read_cluster(Context& c, client::Client& client, bool with_files, Status* complete) {
  for (int attempt = 1;; ++attempt) {
    Progress progress(c, client, "Reading the database");
    HOLDFAST_TRY(auto backup, read_state(c, client));
    *complete = with_files ? add_files(client, progress, &backup) : Status();
    // A running resource may have replaced a version during the read.
    if (*complete || attempt == attempts_max || client.descriptor() < 0) return backup;
  }
}

void warn_of_missing_files(Context& c, const disk::Backup& backup) {
  const core::Tree tree = backup.missing_files().empty() ? core::Tree() : tree_of(backup);
  for (const auto& resource : backup.missing_files())
    c.err << fmt::format("holdfast: The backup is incomplete: it lacks the files of resource '{}' ({})\n",
                         in_one_line(resource), in_one_line(join(core::paths_of(tree, resource), ", ")));
}

}  // namespace holdfast::ops
