// A backup of the cluster database as a file: one header, then a disk::Backup.
// docs/internals/formats/backup.md.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/error.h"
#include "model/configuration/configuration.h"
#include "proto/disk.pb.h"

namespace holdfast::core {

std::string encode_backup(const disk::Backup& backup);
// Checks the first bytes of a file, before the rest is read. The errors are those of decode_backup().
Status check_backup_header(std::string_view head);
// Errors: corrupt if the file is not a complete, valid backup; version if a newer release wrote it.
Result<disk::Backup> decode_backup(const std::string& bytes);

// Maps old node names to new names. An empty new name removes the node.
using NodeNames = std::map<std::string, std::string>;
// Renames nodes in the owner lists and the fence settings. A resource that loses all its possible owners keeps those
// of `present`, or is created offline. Returns a warning for each such resource.
std::vector<std::string> rename_nodes(const NodeNames& names, const Tree& present,
                                      Configuration* configuration);
void copy_fence_settings(const Tree& present, Settings* cluster);
// Fence settings describe machines. If a node of `then` has been replaced, this puts the fence settings of `present`
// into `cluster`. Returns a warning, or an empty string.
std::string keep_fence_settings(const Tree& then, const NodeNames& names, const Tree& present,
                                Settings* cluster);
// Returns `present` with this group and its resources taken from `then`. Fails with `not_found` if `then` has
// no such group.
Result<Configuration> with_group_of(const Configuration& then, const std::string& group,
                                    Configuration present);

}  // namespace holdfast::core
