// The parts of libarchive that capture and restore share. Only this directory includes it.
#pragma once

#include <archive.h>
#include <archive_entry.h>

#include <functional>
#include <memory>
#include <string>

#include "storage/files/file_archive.h"

namespace holdfast {

struct ArchiveDeleter {
  void operator()(archive* a) const { archive_free(a); }
  void operator()(archive_entry* e) const { archive_entry_free(e); }
};
using Archive = std::unique_ptr<archive, ArchiveDeleter>;
using ArchiveEntry = std::unique_ptr<archive_entry, ArchiveDeleter>;

// An entry whose name has this suffix describes a directory above the checkpointed paths. A restore uses the
// entry only to create that directory. Releases before 0.3.0 ignore it.
inline constexpr char parent_suffix[] = "/.";

// Returns the path of an entry without a final slash.
std::string entry_path(archive_entry* entry);
// Returns the metadata of an entry, and the target of a link.
ArchivedFile describe_entry(archive_entry* entry);
// Changes the ACL of a local entry as an archive does: each id of 2^31 or more becomes 0, and equal ids merge.
void narrow_acl_ids(archive_entry* entry);

// Calls `visit` with each entry and its content. Returns `corrupt` if the archive is damaged or too large.
Status visit_archive(const std::string& data,
                     const std::function<Status(archive_entry*, std::string&)>& visit);

// Reads the metadata of local files.
class DiskEntries {
 public:
  DiskEntries();
  Result<ArchiveEntry> read(const std::string& path);
  // Reads the metadata of the open `file`, which is faster.
  Result<ArchiveEntry> read(const std::string& path, const Descriptor& file);

 private:
  Result<ArchiveEntry> read_source(const std::string& path, const std::string& source, int fd);

  Archive disk_{archive_read_disk_new()};
};

// Appends libarchive's description of the last error of `a` to `action`.
std::unexpected<Error> archive_error(const std::string& action, archive* a, ErrorCode code = ErrorCode::io);

}  // namespace holdfast
