#include "storage/files/file_scan.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <climits>

#include "base/io/file_io.h"
#include "storage/files/safe_paths.h"

namespace holdfast {
namespace {

Status scan_at(int parent, const std::string& name, const std::string& path, FileScan* scan) {
  if (path.size() >= PATH_MAX)
    return fail(ErrorCode::io, fmt::format("Cannot read {}...", path.substr(0, 200)), ENAMETOOLONG);
  struct statx s {};
  bool is_read =
      statx(parent, name.c_str(), AT_SYMLINK_NOFOLLOW | AT_NO_AUTOMOUNT, STATX_BASIC_STATS, &s) == 0;
  Descriptor file;
  if (is_read && S_ISDIR(s.stx_mode)) {  // The name may lead to another file by now.
    file = Descriptor(openat(parent, name.c_str(), O_PATH | O_NOFOLLOW | O_CLOEXEC));
    is_read = file.get() >= 0 && statx(file.get(), "", AT_EMPTY_PATH, STATX_BASIC_STATS, &s) == 0;
  }
  if (!is_read) return errno == ENOENT ? Status{} : file_error("read", path);
  const mode_t type = s.stx_mode & S_IFMT;
  if (type != S_IFREG && type != S_IFDIR && type != S_IFLNK) {
    scan->special.insert(path);
    return {};
  }
  const auto ns = [](const statx_timestamp& t) {
    return static_cast<int64_t>(static_cast<uint64_t>(t.tv_sec) * 1'000'000'000 + t.tv_nsec);
  };
  scan->files[path] = {type, s.stx_ino, type == S_IFDIR ? 0 : s.stx_size, ns(s.stx_mtime), ns(s.stx_ctime)};
  if ((s.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0) scan->mount_points.insert(path);
  if (type != S_IFDIR) return {};
  const auto children = list_directory(file.path());
  if (!children) return fail(ErrorCode::io, fmt::format("Cannot list {}", path), children.error().os_errno);
  for (const auto& child : *children) {
    if (is_left_behind(child)) {
      (child.starts_with(staged_prefix) ? scan->staged : scan->old_copies).insert(path + "/" + child);
      continue;
    }
    RETURN_IF_ERROR(scan_at(file.get(), child, path + "/" + child, scan));
  }
  return {};
}

constexpr char old_copy_suffix[] = ".before-restore";

}  // namespace

std::string FileStamp::text() const {
  if (type == S_IFDIR) return "directory";
  return std::to_string(inode) + " " + std::to_string(size) + " " + std::to_string(modified_ns) + " " +
         std::to_string(changed_ns);
}

bool is_left_behind(const std::string& name) {
  return name.ends_with(old_copy_suffix) || name.starts_with(staged_prefix);
}

Result<FileScan> scan_files(const std::vector<std::string>& roots) {
  FileScan scan;
  for (const auto& root : roots) {
    const auto at = locate(root);
    if (!at && at.error().code == ErrorCode::not_found) continue;
    if (!at) return fail(at.error());
    RETURN_IF_ERROR(scan_at(at->directory.get(), at->name, root, &scan));
    if (struct stat s{}; lstat((at->path() + old_copy_suffix).c_str(), &s) == 0)
      scan.old_copies.insert(root + old_copy_suffix);
  }
  return scan;
}

Result<Descriptor> FileOpener::open(const std::string& path) {
  const size_t name_at = path.rfind('/') + 1;
  if (directory_.get() < 0 || path.compare(0, name_at, directory_path_) != 0) {
    HOLDFAST_TRY(Location at, locate(path));
    directory_ = std::move(at.directory);
    directory_path_ = path.substr(0, name_at);
  }
  const char* name = name_at < path.size() ? &path[name_at] : ".";
  // O_NONBLOCK: the file may have become a pipe since the scan.
  Descriptor file(openat(directory_.get(), name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
  if (file.get() < 0) return file_error("open", path);
  return file;
}

Status read_pieces(const std::string& path, const ConsumePiece& consume) {
  HOLDFAST_TRY(const Descriptor file, FileOpener().open(path));
  return read_pieces(file, path, consume);
}

Status read_pieces(const Descriptor& file, const std::string& path, const ConsumePiece& consume) {
  std::array<char, 64 << 10> buffer;  // not cleared, which would take longer than reading a small file
  off_t offset = 0;
  while (const ssize_t size = pread(file.get(), buffer.data(), buffer.size(), offset)) {
    if (size < 0 && errno == EINTR) continue;
    if (size < 0) return file_error("read", path);
    RETURN_IF_ERROR(consume({buffer.data(), static_cast<size_t>(size)}));
    offset += size;
  }
  return {};
}

Result<std::string> read_link(const std::string& path) {
  HOLDFAST_TRY(const Location at, locate(path));
  char target[PATH_MAX];
  const ssize_t size = readlink(at.path().c_str(), target, sizeof target);
  if (size < 0) return file_error("read the link", path);
  return std::string(target, static_cast<size_t>(size));
}

Status sync_files(const std::vector<std::string>& paths) {
  // For many files, one sync of each file system is faster.
  const bool many = paths.size() > 32;
  std::set<dev_t> synced;
  FileOpener opener;
  for (const auto& path : paths) {
    HOLDFAST_TRY(const Descriptor file, opener.open(path));
    struct stat s {};
    if (many && fstat(file.get(), &s) == 0 && !synced.insert(s.st_dev).second) continue;
    if ((many ? syncfs(file.get()) : fsync(file.get())) != 0) return file_error("sync", path);
  }
  return {};
}

}  // namespace holdfast
