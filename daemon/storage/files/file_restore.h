// Makes local files match an archive, without destroying the only copy of any file. Blocks.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "base/error.h"

namespace holdfast {

// The SHA-256 digest and the type of each regular file and link, by path.
using FileDigests = std::map<std::string, std::string>;
Result<FileDigests> digests_of(const std::string& archive);

// The files as a resource left them when it stopped.
struct StoppedFiles {
  std::vector<std::string> roots;
  std::map<std::string, std::string> stamps;  // FileStamp::text() by path
};

struct RestoreOptions {
  std::string state_dir, resource;  // for save_files()
  FileDigests stored;               // contents that need no copy
  StoppedFiles keep;  // a file that is still in this state stays, and a deleted file stays deleted
  std::function<void(const std::string& path)>
      on_kept_acl;  // called if a local ACL is more exact than the archive
};

// Restores the files at and below `paths`. Creates missing parent directories, and changes no existing
// parent. After an error or a crash, each file is whole but some files may be old, so the restore must be
// repeated. Returns a remark for the administrator, which may be empty.
Result<std::string> restore_files(const std::string& archive, const std::vector<std::string>& paths,
                                  const RestoreOptions& options);

}  // namespace holdfast
