// Durable writes and recursive deletion of local files. All functions block.
#pragma once

#include <sys/types.h>

#include <string>
#include <string_view>
#include <vector>

#include "base/error.h"

namespace holdfast {

// Returns "Cannot VERB PATH" with errno, and the error code that matches errno.
std::unexpected<Error> file_error(const char* verb, const std::string& path);

// Writes all of `data`, also after a short write. `path` is for the error message.
Status write_all(int fd, std::string_view data, const std::string& path);
// Makes the creation, renaming or removal of `path` durable.
Status sync_parent(const std::string& path);

// Creates a durable file with exactly this mode. After a crash the file is whole or absent. Never overwrites.
Status write_new_file(const std::string& path, std::string_view content, mode_t mode);
// Creates or replaces a durable file. After a crash the file has its old or its new content.
Status replace_file(const std::string& path, std::string_view content, mode_t mode);
// Removes a file. A missing file is not an error.
Status remove_file(const std::string& path);

// Returns the sorted names in a directory.
Result<std::vector<std::string>> list_directory(const std::string& path);
// Removes `path` and everything below it. A missing path is not an error. Never follows a link at or below
// `path`, and fails with `busy` instead of entering a mount point. This is the only recursive deletion.
Status remove_tree(const std::string& path);

}  // namespace holdfast
