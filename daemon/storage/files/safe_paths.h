// Path lookup that another user cannot redirect. A user who can write to a directory could replace a
// subdirectory with a link, and root would then read or write the target of that link.
#pragma once

#include <algorithm>
#include <functional>
#include <string>

#include "base/error.h"
#include "base/io/local_socket.h"

namespace holdfast {

// A name in an open directory.
struct Location {
  Descriptor directory;
  std::string name;

  // Valid while this object exists. Pass it only to calls that do not follow a final link.
  std::string path() const { return directory.path() + "/" + name; }
};

// Creates the missing directory `at`, which the original path calls `path`.
using CreateParent = std::function<Status(const Location& at, const std::string& path)>;

// Opens the parent directory of an absolute path. Follows only links that no user except root can change.
// Errors: `permission` for any other link, and `not_found` if a directory is missing and `create` is empty.
Result<Location> locate(const std::string& path, const CreateParent& create = {});

// Whether `path` is `root` or below it. Compares only the text.
bool is_within(const std::string& path, const std::string& root);

template <typename Roots>
bool is_within_any(const std::string& path, const Roots& roots) {
  return std::any_of(roots.begin(), roots.end(), [&](const auto& root) { return is_within(path, root); });
}

}  // namespace holdfast
