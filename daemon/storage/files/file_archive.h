// Files and folders as one archive (pax, zstd): with owner, mode, times, extended attributes, ACLs and
// labels. The format is libarchive's; `bsdtar -tvf` reads it. Blocking.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/error.h"
#include "storage/files/file_scan.h"

namespace holdfast {

struct FileArchive {
  std::string data;
  uint32_t files = 0;
  FileScan scan;  // the state of the disk that was packed
};

constexpr size_t archive_bytes_max = 16 << 20;           // compressed
constexpr size_t archive_content_bytes_max = 256 << 20;  // as they are

// All of them in one state: when one changes meanwhile, it begins again, up to ten times. The same state
// gives the same bytes. Paths that do not exist are left out. full: they are too large; busy: they never
// stand still.
// The files below `carried_paths` come from the archive `previous` instead of from the disk.
Result<FileArchive> pack_files(const std::vector<std::string>& paths,
                               const std::vector<std::string>& carried_paths = {},
                               const std::string& previous = {});

// What an archive says of one file.
struct ArchivedFile {
  enum class Kind : uint8_t { file, folder, link };
  std::string path;
  Kind kind = Kind::file;
  uint32_t mode = 0;               // permissions, 07777
  std::string owner, group;        // names; numbers where there are none
  uint64_t size_bytes = 0;         // of a file
  uint64_t modified_unix = 0;      // seconds; 0 for a folder
  std::string content;             // of a file; of a link, where it leads
  std::string access, attributes;  // ACL as text, extended attributes; only to be compared
  std::string exact_acls;          // binary ACLs with ids of 2^31 or more; releases before 0.4.0 stored none
};
// In the order of their paths. corrupt: it is no archive, not whole, or larger than pack_files() makes one.
Result<std::vector<ArchivedFile>> read_archive(const std::string& data);

}  // namespace holdfast
