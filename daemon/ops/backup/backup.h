// Code shared by `holdfast backup create` and the daily backup.
#pragma once

#include "holdfast/client.h"
#include "model/database/tree.h"
#include "ops/session/context.h"
#include "proto/disk.pb.h"

namespace holdfast::ops {

// Reads and validates a backup file. Errors include the path.
Result<disk::Backup> read_backup(const std::string& file);
core::Tree tree_of(const disk::Backup& backup);
// The database as of one update and, `with_files`, the newest files of each resource.
// Leaves out the files that cannot be read, and sets `complete` to an error that names them.
Result<disk::Backup> read_cluster(Context& c, client::Client& client, bool with_files, Status* complete);
// Prints the resources whose checkpointed files the backup lacks.
void warn_of_missing_files(Context& c, const disk::Backup& backup);

// Implements `holdfast backup create --scheduled`, which holdfast-backup.timer runs on every node.
int scheduled_backup(Context& c);

}  // namespace holdfast::ops
