// Copies of the files that a restore replaced or removed. Only an administrator deletes them.
#pragma once

#include <string>
#include <vector>

#include "storage/files/file_scan.h"

namespace holdfast {

// Contains one directory for each copy, named TIME-RESOURCE, with the files below their original paths.
inline std::string saved_files_dir(const std::string& state_dir) {
  return state_dir + "/saved-files";
}

// Copies regular files and links into a new directory, and returns its path. The copy is durable on return,
// and appears whole or not at all. Only one thread may call this function.
Result<std::string> save_files(const std::string& state_dir, const std::string& resource,
                               const std::map<std::string, FileStamp>& files);

// Returns the names of the copies, oldest first.
Result<std::vector<std::string>> list_saved_files(const std::string& state_dir);

}  // namespace holdfast
