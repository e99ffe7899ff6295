// Reads and replaces the ConfigFiles of this machine for `holdfast group copy-config`. Blocks.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/error.h"

namespace holdfast::cli::config_files {

struct Snapshot {
  std::vector<std::string> roots;  // The archive has the files at and below these paths.
  std::string archive;             // from pack_files()
  std::map<std::string, int64_t> modified_ns;
  std::set<std::string> public_files;  // Every user can read these files.
  std::vector<std::string> addresses;  // The IP addresses of the machine.
};

struct Replacement {
  std::string group;
  std::vector<std::string> roots;
  std::string old_archive, new_archive;  // Both have the files of `roots`.
  std::vector<std::string> paths;        // Only the files at and below these paths change.
};

// Returns the paths and the targets of their symbolic links, because the drill compares the files through
// these links. Like the drill, it leaves out mounted file systems.
Result<std::vector<std::string>> with_link_targets(const std::vector<std::string>& paths);

// Follows no link at or below `roots`. A missing root is not an error.
Result<Snapshot> take_snapshot(const std::vector<std::string>& roots);

// Fails without a change unless the files still match `old_archive`. After any other error or a crash, each
// file is either old or new. Returns a sentence that names the copies of the old files, or an empty string.
Result<std::string> replace_files(const Replacement& replacement);

}  // namespace holdfast::cli::config_files
