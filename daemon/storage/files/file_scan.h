// Lists and reads the files below checkpointed paths. Blocks.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/error.h"
#include "base/io/local_socket.h"

namespace holdfast {

// A restore writes each file under a name with this prefix first.
inline constexpr char staged_prefix[] = ".holdfast-new-";

// The metadata that shows whether a file has changed.
struct FileStamp {
  mode_t type = 0;  // S_IFREG, S_IFDIR or S_IFLNK
  uint64_t inode = 0, size = 0;
  int64_t modified_ns = 0, changed_ns = 0;

  bool operator==(const FileStamp&) const = default;
  // For comparisons after a restart. All directories have the same text.
  std::string text() const;
};

struct FileScan {
  std::map<std::string, FileStamp> files;  // by path, so a directory comes before its contents
  std::set<std::string> mount_points;
  // These are not in `files`:
  std::set<std::string> special;     // sockets, pipes and devices
  std::set<std::string> staged;      // left by an interrupted restore
  std::set<std::string> old_copies;  // NAME.before-restore, left by releases before 0.3.0
};

// Lists everything at and below `roots`, without following links. Skips missing roots.
Result<FileScan> scan_files(const std::vector<std::string>& roots);

// Whether a scan leaves a file with this name out of FileScan::files.
bool is_left_behind(const std::string& name);

// Opens files for reading, with the rules of locate(). It keeps the last directory open, so that the files of
// a directory share one lookup. Use an object for only one pass over the files.
class FileOpener {
 public:
  Result<Descriptor> open(const std::string& path);

 private:
  Descriptor directory_;
  std::string directory_path_;  // ends with a slash
};

using ConsumePiece = std::function<Status(std::string_view)>;
// Passes the whole content of a regular file to `consume`, piece by piece.
Status read_pieces(const std::string& path, const ConsumePiece& consume);
Status read_pieces(const Descriptor& file, const std::string& path, const ConsumePiece& consume);
Result<std::string> read_link(const std::string& path);

// Makes these regular files and directories durable.
Status sync_files(const std::vector<std::string>& paths);

}  // namespace holdfast
