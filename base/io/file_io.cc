#include "base/io/file_io.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <memory>

#include "base/io/local_socket.h"

namespace holdfast {
namespace {

std::string parent_directory(const std::string& path) {
  const size_t slash = path.rfind('/');
  return slash == std::string::npos ? "." : path.substr(0, slash + 1);
}

Status fill_and_sync(int fd, std::string_view content, mode_t mode, const std::string& path) {
  RETURN_IF_ERROR(write_all(fd, content, path));
  if (fchmod(fd, mode) != 0 || fsync(fd) != 0) return file_error("write", path);
  return {};
}

// For file systems without O_TMPFILE. NFS has no RENAME_NOREPLACE, and FAT has no hard links.
Status create_through_name(const std::string& path, std::string_view content, mode_t mode) {
  std::string temporary = parent_directory(path) + "/.holdfast-new-XXXXXX";
  const Descriptor file(mkostemp(temporary.data(), O_CLOEXEC));
  if (file.get() < 0) return file_error("create", path);
  Status created = fill_and_sync(file.get(), content, mode, path);
  if (created && renameat2(AT_FDCWD, temporary.c_str(), AT_FDCWD, path.c_str(), RENAME_NOREPLACE) == 0)
    return {};
  if (created && (errno != EINVAL || link(temporary.c_str(), path.c_str()) != 0))
    created = file_error("create", path);
  unlink(temporary.c_str());
  return created;
}

// The file gets its name only when its content is durable.
Status create_whole(const std::string& path, std::string_view content, mode_t mode) {
  const Descriptor file(open(parent_directory(path).c_str(), O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600));
  if (file.get() < 0)
    return errno == EOPNOTSUPP ? create_through_name(path, content, mode) : file_error("create", path);
  RETURN_IF_ERROR(fill_and_sync(file.get(), content, mode, path));
  if (linkat(AT_FDCWD, file.path().c_str(), AT_FDCWD, path.c_str(), AT_SYMLINK_FOLLOW) != 0)
    return file_error("create", path);
  return {};
}

Status remove_at(int parent, const std::string& name, const std::string& path) {
  if (unlinkat(parent, name.c_str(), 0) == 0 || errno == ENOENT) return {};
  if (errno != EISDIR) return file_error("remove", path);
  const Descriptor directory(openat(parent, name.c_str(), O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
  struct statx s {};
  if (directory.get() < 0 || statx(directory.get(), "", AT_EMPTY_PATH, 0, &s) != 0)
    return file_error("remove", path);
  if ((s.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0)
    return fail(ErrorCode::busy, "Cannot remove " + path + ": a file system is mounted there", 0,
                "Unmount the file system first");
  HOLDFAST_TRY(const auto children, list_directory(directory.path()));
  for (const auto& child : children) RETURN_IF_ERROR(remove_at(directory.get(), child, path + "/" + child));
  if (unlinkat(parent, name.c_str(), AT_REMOVEDIR) != 0) return file_error("remove", path);
  return {};
}

}  // namespace

std::unexpected<Error> file_error(const char* verb, const std::string& path) {
  const int cause = errno;
  const ErrorCode code = cause == ENOENT   ? ErrorCode::not_found
                         : cause == EEXIST ? ErrorCode::already_exists
                         : cause == EACCES ? ErrorCode::permission
                                           : ErrorCode::io;
  return fail(code, std::string("Cannot ") + verb + " " + path, cause);
}

Status write_all(int fd, std::string_view data, const std::string& path) {
  while (!data.empty()) {
    const ssize_t written = write(fd, data.data(), data.size());
    if (written < 0 && errno == EINTR) continue;
    if (written <= 0) return file_error("write", path);
    data.remove_prefix(static_cast<size_t>(written));
  }
  return {};
}

Status sync_parent(const std::string& path) {
  const Descriptor directory(open(parent_directory(path).c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  // EINVAL means that this file system cannot sync directories.
  if (directory.get() < 0 || (fsync(directory.get()) != 0 && errno != EINVAL))
    return file_error("sync the directory of", path);
  return {};
}

Status write_new_file(const std::string& path, std::string_view content, mode_t mode) {
  RETURN_IF_ERROR(create_whole(path, content, mode));
  Status synced = sync_parent(path);
  if (!synced) unlink(path.c_str());
  return synced;
}

Status replace_file(const std::string& path, std::string_view content, mode_t mode) {
  const std::string temporary = path + ".holdfast-new";
  RETURN_IF_ERROR(remove_file(temporary));  // a crash may have left it
  RETURN_IF_ERROR(create_whole(temporary, content, mode));
  if (rename(temporary.c_str(), path.c_str()) == 0) return sync_parent(path);
  const auto error = file_error("replace", path);
  unlink(temporary.c_str());
  return error;
}

Status remove_file(const std::string& path) {
  if (unlink(path.c_str()) != 0 && errno != ENOENT) return file_error("remove", path);
  return {};
}

Result<std::vector<std::string>> list_directory(const std::string& path) {
  const std::unique_ptr<DIR, int (*)(DIR*)> directory(opendir(path.c_str()), closedir);
  if (!directory) return file_error("list", path);
  std::vector<std::string> names;
  for (errno = 0; const dirent* entry = readdir(directory.get()); errno = 0)
    if (const std::string_view name = entry->d_name; name != "." && name != "..") names.emplace_back(name);
  if (errno != 0) return file_error("list", path);
  std::sort(names.begin(), names.end());
  return names;
}

Status remove_tree(const std::string& path) {
  // With a final slash, the kernel would follow a link.
  return remove_at(AT_FDCWD, path.substr(0, path.find_last_not_of('/') + 1), path);
}

}  // namespace holdfast
