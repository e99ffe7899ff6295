#include "storage/files/file_archive.h"

#include <sys/stat.h>

#include <algorithm>
#include <filesystem>

#include "base/time/clock.h"
#include "storage/files/archive_entries.h"
#include "storage/files/safe_paths.h"

namespace holdfast {
namespace {

constexpr int attempts_max = 10;

std::unexpected<Error> too_large() {
  return fail(ErrorCode::full, "the checkpointed files are larger than 256 MiB, or 16 MiB compressed", 0,
              "List fewer files in CheckpointFiles, or keep the files on a shared disk of the group");
}

class Packer {
 public:
  Result<FileArchive> pack(const FileScan& scan, const std::vector<std::string>& carried_paths,
                           const std::string& previous) {
    archive_write_set_format_pax(to_.get());
    // The default adds a second header for each attribute, whose encoded name a reader takes for another
    // attribute. libarchive before 3.4 ignores this option.
    archive_write_set_format_option(to_.get(), "pax", "xattrheader", "LIBARCHIVE");
    archive_write_add_filter_zstd(to_.get());
    archive_write_set_bytes_in_last_block(to_.get(), 1);
    if (archive_write_open(to_.get(), &out_.data, nullptr, append, nullptr) != ARCHIVE_OK)
      return archive_error("Cannot create an archive", to_.get());
    for (const auto& [path, stamp] : scan.files) {
      if (!scan.files.contains(std::filesystem::path(path).parent_path())) RETURN_IF_ERROR(add_parents(path));
      RETURN_IF_ERROR(stamp.type == S_IFREG ? add_file(path) : add_metadata(path));
    }
    if (!carried_paths.empty()) RETURN_IF_ERROR(carry(carried_paths, previous));
    if (archive_write_close(to_.get()) != ARCHIVE_OK)
      return archive_error("Cannot finish the archive", to_.get());
    if (out_.data.size() > archive_bytes_max) return too_large();
    return FileArchive{std::move(out_.data), out_.files, scan};
  }

 private:
  static la_ssize_t append(archive*, void* to, const void* data, size_t size) {
    static_cast<std::string*>(to)->append(static_cast<const char*>(data), size);
    return static_cast<la_ssize_t>(size);
  }

  Status add_header(archive_entry* entry) {
    if (archive_entry_filetype(entry) == AE_IFREG) total_ += static_cast<size_t>(archive_entry_size(entry));
    if (total_ > archive_content_bytes_max || out_.data.size() > archive_bytes_max) return too_large();
    if (!entry_path(entry).ends_with(parent_suffix)) ++out_.files;
    // A warning means a name outside the locale's character set, which is stored as bytes.
    if (archive_write_header(to_.get(), entry) < ARCHIVE_WARN)
      return archive_error(fmt::format("Cannot add {} to the archive", entry_path(entry)), to_.get());
    return {};
  }

  Status add_content(std::string_view piece) {
    if (!piece.empty() && archive_write_data(to_.get(), piece.data(), piece.size()) < 0)
      return archive_error("Cannot write the archive", to_.get());
    if (out_.data.size() > archive_bytes_max) return too_large();
    return {};
  }

  Status add_metadata(const std::string& path) {
    HOLDFAST_TRY(const ArchiveEntry entry, disk_.read(path));
    if (archive_entry_filetype(entry.get()) == AE_IFREG) return add_file(path);  // replaced since the scan
    return add_header(entry.get());
  }

  Status add_file(const std::string& path) {
    HOLDFAST_TRY(const Descriptor file, opener_.open(path));
    HOLDFAST_TRY(const ArchiveEntry entry, disk_.read(path, file));
    RETURN_IF_ERROR(add_header(entry.get()));
    if (archive_entry_filetype(entry.get()) != AE_IFREG) return {};
    int64_t unread = archive_entry_size(entry.get());
    const auto wrong_size = [&] {
      return fail(ErrorCode::io, fmt::format("Cannot read {}: its content does not match its size", path), 0,
                  "Remove special files, such as those in /proc, from CheckpointFiles");
    };
    RETURN_IF_ERROR(read_pieces(file, path, [&](std::string_view piece) -> Status {
      unread -= std::ssize(piece);
      return unread < 0 ? wrong_size() : add_content(piece);
    }));
    return unread == 0 ? Status{} : wrong_size();
  }

  // Leaves out the directories that a restore creates correctly by default.
  Status add_parents(const std::filesystem::path& path) {
    const std::string parent = path.parent_path();
    if (parent == "/" || !parents_.insert(parent).second) return {};
    RETURN_IF_ERROR(add_parents(parent));
    HOLDFAST_TRY(const ArchiveEntry entry, disk_.read(parent + parent_suffix));
    const ArchivedFile found = describe_entry(entry.get());
    const bool is_default =
        found.owner == "root" && found.group == "root" && found.mode == 0755 && found.access.empty();
    return is_default ? Status{} : add_header(entry.get());
  }

  Status carry(const std::vector<std::string>& roots, const std::string& previous) {
    return visit_archive(previous, [&](archive_entry* entry, const std::string& content) -> Status {
      const std::string path = entry_path(entry);
      const bool wanted = path.ends_with(parent_suffix)
                              ? parents_.insert(std::filesystem::path(path).parent_path()).second
                              : is_within_any(path, roots);
      if (!wanted) return {};
      RETURN_IF_ERROR(add_header(entry));
      return add_content(content);
    });
  }

  FileArchive out_;  // must outlive to_, whose destructor writes to it
  Archive to_{archive_write_new()};
  DiskEntries disk_;
  FileOpener opener_;
  std::set<std::string> parents_;
  size_t total_ = 0;
};

}  // namespace

Result<FileArchive> pack_files(const std::vector<std::string>& paths,
                               const std::vector<std::string>& carried_paths, const std::string& previous) {
  HOLDFAST_TRY(auto before, scan_files(paths));
  for (int attempt = 0; attempt < attempts_max; ++attempt) {
    auto packed = Packer().pack(before, carried_paths, previous);
    HOLDFAST_TRY(auto after, scan_files(paths));
    if (before.files == after.files) return packed;
    before = std::move(after);
    sleep_for(Duration::milliseconds(30));
  }
  return fail(ErrorCode::busy, "the files changed during each of 10 attempts to read them", 0,
              "Keep files that change constantly on a disk of the group");
}

Result<std::vector<ArchivedFile>> read_archive(const std::string& data) {
  std::vector<ArchivedFile> files;
  RETURN_IF_ERROR(visit_archive(data, [&](archive_entry* entry, std::string& content) {
    ArchivedFile file = describe_entry(entry);
    if (file.kind == ArchivedFile::Kind::file) {
      file.size_bytes = content.size();
      file.content = std::move(content);
    }
    if (!file.path.ends_with(parent_suffix)) files.push_back(std::move(file));
    return Status{};
  }));
  std::sort(files.begin(), files.end(), [](const auto& a, const auto& b) { return a.path < b.path; });
  return files;
}

}  // namespace holdfast
