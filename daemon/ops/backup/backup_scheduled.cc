// Writes the daily backup to BackupFolder, removes old backups, and records the result in the database.

#include <algorithm>
#include <filesystem>
#include <iostream>

#include "base/text/utf8.h"
#include "config/node_config.h"
#include "model/configuration/backup.h"
#include "model/properties/fields.h"
#include "ops/backup/backup.h"
#include "ops/session/files.h"
#include "ops/session/output.h"
#include "ops/session/read.h"
#include "ops/session/service.h"

namespace holdfast::ops {
namespace {

namespace files = std::filesystem;

// A node whose system disk is full cannot take a group.
constexpr uint64_t spare_bytes = 256 << 20;
constexpr uint64_t level_of_notes = 3;
constexpr std::string_view time_like = "20261224T180000Z";

bool is_complete_backup(const files::path& file) {
  const auto backup = read_backup(file);
  return backup && backup->missing_files().empty();
}

// Keeps the newest `keep` backups and the newest complete one. `newest` counts as the newest if it exists,
// whatever the clock says. The directory may be shared, so the files of other nodes and clusters stay.
Status drop_oldest(const files::path& newest, uint64_t keep) {
  const std::string ending = newest.filename().string().substr(time_like.size());
  std::vector<files::path> older;
  std::error_code error;
  for (files::directory_iterator it(newest.parent_path(), error), end; !error && it != end;
       it.increment(error)) {
    const std::string name = it->path().filename();
    if (it->path() != newest && name.size() == time_like.size() + ending.size() && name.ends_with(ending))
      older.push_back(it->path());
  }
  std::sort(older.rbegin(), older.rend());
  if (exists(newest.string())) older.insert(older.begin(), newest);
  if (older.size() > keep) {
    const auto complete = std::find_if(older.begin(), older.end(), is_complete_backup);
    for (auto it = older.begin() + static_cast<ptrdiff_t>(keep); !error && it != older.end(); ++it)
      if (it != complete) files::remove(*it, error);
  }
  if (error)
    return fail(ErrorCode::io, fmt::format("Cannot remove old backups in {}", newest.parent_path().string()),
                error.value());
  return {};
}

Result<std::string> back_up(Context& c, client::Client& client, const api::Status& status,
                            const files::path& folder, uint64_t keep) {
  if (!folder.is_absolute())
    return fail(ErrorCode::invalid_argument,
                fmt::format("Cannot write the daily backup: BackupFolder '{}' is not an absolute path",
                            folder.string()));
  Status complete;
  HOLDFAST_TRY(const auto backup, read_cluster(c, client, true, &complete));
  const std::string bytes = core::encode_backup(backup);
  if (!exists(folder)) RETURN_IF_ERROR(make_dir(folder, 0700));
  const files::path file = folder / (format_utc(c.environment.unix_time()) + "-" + status.cluster_id() + "-" +
                                     std::to_string(status.node_id()) + ".backup");
  RETURN_IF_ERROR(drop_oldest(file, keep));
  std::error_code unknown;  // After an error here, the write reports the cause.
  if (files::space(folder, unknown).available < bytes.size() + spare_bytes)
    return fail(
        ErrorCode::full,
        fmt::format("Cannot write the daily backup: less than 256 MiB would be left in {}", folder.string()),
        0, "Free some space, or run: holdfast cluster set BackupFolder=DIRECTORY");
  RETURN_IF_ERROR(write_config_file(bytes, file));
  RETURN_IF_ERROR(drop_oldest(file, keep));
  RETURN_IF_ERROR(complete);
  return file.string();
}

Status note(Context& c, client::Client& client, NodeId node, const Result<std::string>& outcome) {
  const std::string key = core::node_path(node);
  core::Edit edit;
  edit.require_key(key);
  if (outcome)
    edit.set(key, core::node::BackupTime, static_cast<uint64_t>(c.environment.unix_time()) * 1000)
        .unset(key, core::node::BackupProblem);
  else
    edit.set(key, core::node::BackupProblem, in_one_line(outcome.error().text(), 512));
  RETURN_IF_ERROR(client.transact(edit.done(), "the daily backup", service_timeout));
  return {};
}

}  // namespace

int scheduled_backup(Context& c) {
  auto client = connect(c, Whom::here);
  if (!client && client.error().code == ErrorCode::unreachable)
    return exit_ok;  // The other nodes still make backups.
  if (!client) return report_service(c, client.error());
  const auto status = client->overview(service_timeout);
  const auto settings = status ? read_database(*client, "cluster", 1) : fail(status.error());
  if (!settings) return report_service(c, settings.error());
  const uint64_t keep = settings->get("cluster", core::cluster::BackupKeep);
  if (keep == 0) return exit_ok;
  const auto file = back_up(c, *client, *status, settings->get("cluster", core::cluster::BackupFolder), keep);
  const Status noted = status->functional_level() >= level_of_notes
                           ? note(c, *client, NodeId{status->node_id()}, file)
                           : Status();
  if (!file) return report(c, file.error());
  c.out << "wrote " << in_one_line(*file) << "\n";
  return noted ? exit_ok : report_service(c, noted.error());
}

}  // namespace holdfast::ops
