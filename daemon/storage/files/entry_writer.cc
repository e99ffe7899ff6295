#include "storage/files/entry_writer.h"

#include <endian.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>
// These kernel headers must follow sys/xattr.h.
#include <linux/posix_acl.h>
#include <linux/posix_acl_xattr.h>

#include <cerrno>
#include <map>

#include "base/io/file_io.h"
#include "base/io/local_socket.h"

namespace holdfast {
namespace {

Status write_regular(const std::string& name, archive_entry* entry, std::string_view content) {
  const std::string path = entry_path(entry);
  const Descriptor file(open(name.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
  if (file.get() < 0) return file_error("create", path);
  if (archive_entry_sparse_reset(entry) == 0) return write_all(file.get(), content, path);
  for (la_int64_t offset = 0, length = 0; archive_entry_sparse_next(entry, &offset, &length) == ARCHIVE_OK;) {
    if (lseek(file.get(), offset, SEEK_SET) < 0) return file_error("write", path);
    RETURN_IF_ERROR(
        write_all(file.get(), content.substr(std::min<size_t>(offset, content.size()), length), path));
  }
  if (ftruncate(file.get(), std::ssize(content)) != 0) return file_error("write", path);
  return {};
}

}  // namespace

EntryWriter::EntryWriter() {
  archive_write_disk_set_standard_lookup(names_.get());
}

Status EntryWriter::create(const std::string& name, archive_entry* entry, std::string_view content) {
  const char* target = archive_entry_symlink(entry);
  if (archive_entry_filetype(entry) == AE_IFREG) {
    RETURN_IF_ERROR(write_regular(name, entry, content));
  } else if ((target ? symlink(target, name.c_str()) : mkdir(name.c_str(), 0700)) != 0) {
    return file_error("create", entry_path(entry));
  }
  return apply_metadata(name, entry);
}

Status EntryWriter::apply_metadata(const std::string& name, archive_entry* entry) {
  const std::string path = entry_path(entry);
  const Descriptor handle(open(name.c_str(), O_PATH | O_NOFOLLOW | O_CLOEXEC));
  struct stat s {};
  if (handle.get() < 0 || fstat(handle.get(), &s) != 0) return file_error("open", path);
  // The owner of the directory could have put a link to another file in this place.
  if ((s.st_mode & S_IFMT) != archive_entry_filetype(entry) ||
      (!S_ISDIR(s.st_mode) && (s.st_nlink != 1 || s.st_uid != geteuid())))
    return fail(ErrorCode::busy, fmt::format("Cannot restore {}: another process has replaced it", path), 0,
                "Stop that process, and start the resource again");
  const std::string file = handle.path();
  const auto uid = static_cast<uid_t>(
      archive_write_disk_uid(names_.get(), archive_entry_uname(entry), archive_entry_uid(entry)));
  const auto gid = static_cast<gid_t>(
      archive_write_disk_gid(names_.get(), archive_entry_gname(entry), archive_entry_gid(entry)));
  if ((s.st_uid != uid || s.st_gid != gid) && chown(file.c_str(), uid, gid) != 0)
    return file_error("set the owner of", path);
  if (!S_ISLNK(s.st_mode)) {
    if (chmod(file.c_str(), archive_entry_perm(entry)) != 0) return file_error("set the mode of", path);
    RETURN_IF_ERROR(set_attribute(file, entry, "system.posix_acl_access",
                                  encode_acl(entry, ARCHIVE_ENTRY_ACL_TYPE_ACCESS)));
  }
  if (S_ISDIR(s.st_mode))
    RETURN_IF_ERROR(set_attribute(file, entry, "system.posix_acl_default",
                                  encode_acl(entry, ARCHIVE_ENTRY_ACL_TYPE_DEFAULT)));
  const char* attribute = nullptr;
  const void* value = nullptr;
  archive_entry_xattr_reset(entry);
  for (size_t size = 0; archive_entry_xattr_next(entry, &attribute, &value, &size) == ARCHIVE_OK;)
    RETURN_IF_ERROR(set_attribute(file, entry, attribute, {static_cast<const char*>(value), size}));
  const timespec times[] = {{0, UTIME_OMIT}, {archive_entry_mtime(entry), archive_entry_mtime_nsec(entry)}};
  if (!S_ISDIR(s.st_mode) && utimensat(AT_FDCWD, file.c_str(), times, 0) != 0)
    return file_error("set the time of", path);
  return {};
}

Status EntryWriter::set_attribute(const std::string& file, archive_entry* entry, const char* name,
                                  std::string_view value) {
  if (setxattr(file.c_str(), name, value.data(), value.size(), 0) == 0) return {};
  const int cause = errno;
  const Error error{ErrorCode::io, cause, fmt::format("Cannot set {} of {}", name, entry_path(entry)), ""};
  if (cause != ENOTSUP && cause != EPERM && cause != EACCES && cause != EINVAL) return fail(error);
  if (!value.empty()) remark_ = error.text();
  return {};
}

// Returns the ACL as the kernel's extended attribute. An empty value removes an inherited ACL.
std::string EntryWriter::encode_acl(archive_entry* entry, int type) {
  static const std::map<int, uint16_t> kernel_tags = {
      {ARCHIVE_ENTRY_ACL_USER_OBJ, ACL_USER_OBJ},   {ARCHIVE_ENTRY_ACL_USER, ACL_USER},
      {ARCHIVE_ENTRY_ACL_GROUP_OBJ, ACL_GROUP_OBJ}, {ARCHIVE_ENTRY_ACL_GROUP, ACL_GROUP},
      {ARCHIVE_ENTRY_ACL_MASK, ACL_MASK},           {ARCHIVE_ENTRY_ACL_OTHER, ACL_OTHER}};
  if (archive_entry_acl_reset(entry, type) == 0) return {};
  std::map<std::pair<uint16_t, uint32_t>, uint16_t> sorted;  // permissions by tag and id
  const char* name = nullptr;
  for (int found = 0, permissions = 0, tag = 0, id = 0;
       archive_entry_acl_next(entry, type, &found, &permissions, &tag, &id, &name) == ARCHIVE_OK;) {
    const int64_t local_id = tag == ARCHIVE_ENTRY_ACL_USER    ? archive_write_disk_uid(names_.get(), name, id)
                             : tag == ARCHIVE_ENTRY_ACL_GROUP ? archive_write_disk_gid(names_.get(), name, id)
                                                              : ACL_UNDEFINED_ID;
    sorted[{kernel_tags.at(tag), static_cast<uint32_t>(local_id)}] = static_cast<uint16_t>(permissions);
  }
  const posix_acl_xattr_header header{htole32(POSIX_ACL_XATTR_VERSION)};
  std::string bytes(reinterpret_cast<const char*>(&header), sizeof header);
  for (const auto& [key, permissions] : sorted) {
    const posix_acl_xattr_entry item{htole16(key.first), htole16(permissions), htole32(key.second)};
    bytes.append(reinterpret_cast<const char*>(&item), sizeof item);
  }
  return bytes;
}

}  // namespace holdfast
