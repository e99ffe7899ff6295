// Reads the JSON that `holdfast db export` writes.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <string_view>

#include "base/error.h"
#include "model/database/tree.h"

namespace holdfast::cli {

struct DatabaseExport {
  core::Tree tree;
  // The keys that the file lists. `tree` also has their parents, about which the file says nothing.
  std::set<std::string, std::less<>> listed;

  // True if `path` is at or below a listed key.
  bool covers(std::string_view path) const;
  // Returns the lowest key that all listed keys are at or below, or "" for the root.
  std::string common_root() const;
};

// Checks the limits of the database, and names the line of each error.
Result<DatabaseExport> parse_export(std::string_view text, const std::string& file);

}  // namespace holdfast::cli
