// Captures and restores the checkpointed files of one resource, and keeps this node's record of them.
// All methods block. See docs/internals/protocols/checkpoints.md.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "proto/disk.pb.h"
#include "storage/files/file_archive.h"
#include "storage/files/file_restore.h"

namespace holdfast {

inline std::string file_records_dir(const std::string& state_dir) {
  return state_dir + "/checkpoint-records";
}

struct Capture {
  std::string archive;
  uint32_t files = 0;
  std::vector<std::string>
      covered;          // the paths that the archive describes; if empty, there is nothing to store
  std::string problem;  // why some files of the resource are not in the archive
};

class ResourceFiles {
 public:
  using Paths = std::vector<std::string>;

  ResourceFiles(std::string state_dir, std::string tls_dir, std::string resource)
      : state_dir_(std::move(state_dir)), tls_dir_(std::move(tls_dir)), resource_(std::move(resource)) {}

  // Restores `archive`, which `version` identifies. Returns a remark, which may be empty.
  Result<std::string> restore(const std::string& archive, const std::string& version, uint64_t lineage,
                              const Paths& paths);
  // After restore(): the archive that a capture returns if it has nothing new to store.
  const std::string& baseline() const { return previous_; }
  // The resource has started, or its paths have changed. The newest version describes the `covered` paths.
  Status started(const Paths& covered);
  Result<Capture> capture(const Paths& paths);
  // The paths that the last capture could not use, even if it has failed.
  const Paths& unusable() const { return unusable_; }
  // The resource has stopped. Call it after the last capture.
  Status stopped(const Paths& paths);

  // `archive` is on the quorum LUN, so its files need no copy before a later restore of the same lineage.
  Status stored(const std::string& archive, uint64_t lineage);
  // The last changes before stopped() were not stored. A restore of `version` will keep them.
  Status not_stored(const std::string& version);

  // Returns the paths that do not overlap Holdfast's own files.
  Paths allowed(Paths paths) const;

 private:
  Status load_record();
  Status save_record();
  std::string record_path() const;
  Status note_mounts(const Paths& roots, const FileScan& scan);
  Paths unmounted(const Paths& roots) const;

  const std::string state_dir_, tls_dir_, resource_;
  std::optional<disk::FileRecord> record_;  // stays valid if it cannot be written
  StoppedFiles stopped_;
  // While the resource runs:
  std::set<std::string> covered_;  // paths whose absence means a deletion
  std::map<std::string, std::set<std::string>>
      mounts_;            // for each path, the mount points that its files need
  std::string previous_;  // the last archive, for paths that become unmounted
  Paths unusable_;
};

}  // namespace holdfast
