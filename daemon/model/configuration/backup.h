// A backup of the cluster database as a file: one header, then a disk::Backup.
// docs/internals/formats/backup.md.
#pragma once

#include <string>

#include "base/error.h"
#include "model/configuration/configuration.h"
#include "proto/disk.pb.h"

namespace holdfast::core {

std::string encode_backup(const disk::Backup& backup);
// Checks the first bytes of a file, before the rest is read. The errors are those of decode_backup().
Status check_backup_header(std::string_view head);
// Errors: corrupt if the file is not a complete, valid backup; version if a newer release wrote it.
Result<disk::Backup> decode_backup(const std::string& bytes);

// Returns `present` with this group and its resources taken from `then`. Fails with `not_found` if `then` has
// no such group.
Result<Configuration> with_group_of(const Configuration& then, const std::string& group,
                                    Configuration present);

}  // namespace holdfast::core
