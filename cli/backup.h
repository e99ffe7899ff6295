// What `holdfast backup create` and the daily backup have in common.
#pragma once

#include "cli/context.h"
#include "holdfast/client.h"
#include "proto/disk.pb.h"

namespace holdfast::cli {

// The database as of one update and, `with_files`, the newest files of each resource.
Result<disk::Backup> read_cluster(Context& c, client::Client& client, bool with_files);

// `holdfast backup create --scheduled`, as holdfast-backup.timer runs it on every node.
int scheduled_backup(Context& c);

}  // namespace holdfast::cli
