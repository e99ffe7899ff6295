// Gives the checkpointed files of a backup back to the cluster.
//
// A resource that the restore creates must not start before its files are stored. It is therefore created
// with a hold, or below their level offline and marked AwaitsFiles. A repeated restore finishes an interrupted one.
#pragma once

#include <set>
#include <string>

#include "holdfast/client.h"
#include "model/configuration/configuration.h"
#include "model/lun/store.h"
#include "ops/configuration/changes.h"
#include "ops/session/context.h"
#include "ops/session/output.h"
#include "proto/disk.pb.h"

namespace holdfast::ops {

struct RestoreOptions {
  ApplyOptions apply;
  std::string group;               // only this one
  std::vector<std::string> nodes;  // "OLD=NEW"
  bool files = true;
};

class FileRestore {
 public:
  // All arguments must outlive this object.
  FileRestore(Context& context, client::Client& client, const disk::Backup& backup,
              const RestoreOptions& options);

  // Makes each resource wait that `changes` creates, if the backup has or lacks its files.
  void hold_back(const core::Tree& present, api::Apply* changes);
  // With --confirm, fails if files of an existing resource would be replaced, because the undo leaves files
  // alone. Call after hold_back().
  Status check_undo(const core::Tree& present);
  // Stores the files, and gives each waiting resource the wanted state that it has in the backup. `results`
  // gets one entry for each resource with files. Returns the exit code. A dry run only reports.
  int run(Json* results);

 private:
  core::FileVersion version_in_backup(const disk::BackupFiles& files) const;
  bool is_selected(const std::string& resource) const;
  bool is_waiting(const core::Tree& present, const std::string& resource) const;
  bool matches(const core::Tree& present, const disk::BackupFiles& files) const;
  std::string reason_to_skip(const core::Tree& present, const api::Status& status,
                             const disk::BackupFiles& files) const;
  Status give(const disk::BackupFiles& files);
  Status release(const std::set<std::string>& without_files);

  Context& c_;
  client::Client& client_;
  const disk::Backup& backup_;
  const RestoreOptions& options_;
  core::Tree then_;
  std::set<std::string> missing_;    // the resources whose files the backup lacks
  std::set<std::string> held_back_;  // by this run
};

}  // namespace holdfast::ops
