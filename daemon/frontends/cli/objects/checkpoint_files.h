// Files that follow a resource, as they were or are in one moment: what `checkpoint show`, `checkpoint diff`
// and backups read.
#pragma once

#include <string>
#include <vector>

#include "base/error.h"
#include "frontends/cli/common/cli.h"
#include "holdfast/client.h"
#include "model/database/tree.h"
#include "model/lun/store.h"
#include "ops/configuration/file_versions.h"
#include "storage/files/file_archive.h"

namespace holdfast::cli {

// One file that is not the same in both.
struct FileChange {
  enum class Kind : uint8_t { added, removed, changed };
  Kind kind = Kind::changed;
  std::string path;
  std::vector<std::string> what;  // "content", "mode 0644 -> 0600"
  std::string text;               // unified, when both are text and not too large
};
// Both in the order of their paths. When a file was written does not count.
std::vector<FileChange> changed_files(const std::vector<ArchivedFile>& before,
                                      const std::vector<ArchivedFile>& after);

}  // namespace holdfast::cli
