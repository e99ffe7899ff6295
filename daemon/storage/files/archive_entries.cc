#include "storage/files/archive_entries.h"

#include <linux/limits.h>
#include <sys/xattr.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdlib>
#include <set>

#include "base/strings.h"
#include "storage/files/safe_paths.h"

namespace holdfast {
namespace {

std::string name_or_number(const char* name, int64_t id) {
  return name && *name ? name : std::to_string(id);
}

constexpr std::string_view access_acl = "system.posix_acl_access", default_acl = "system.posix_acl_default";

// Whether libarchive stores this kind of extended attribute, but `entry` lacks the attribute.
bool lacks_attribute(archive_entry* entry, std::string_view name) {
  if (name == access_acl) return (archive_entry_acl_types(entry) & ARCHIVE_ENTRY_ACL_TYPE_ACCESS) == 0;
  if (name == default_acl) return (archive_entry_acl_types(entry) & ARCHIVE_ENTRY_ACL_TYPE_DEFAULT) == 0;
  if (name == "system.richacl" || name.starts_with("trusted.SGI_") || name.starts_with("xfsroot."))
    return false;
  const char* stored = nullptr;
  const void* value = nullptr;
  size_t size = 0;
  archive_entry_xattr_reset(entry);
  while (archive_entry_xattr_next(entry, &stored, &value, &size) == ARCHIVE_OK)
    if (stored == name) return false;
  return true;
}

// libarchive stores an id of 2^31 or more in an ACL as 0.
bool has_large_id(archive_entry* entry, int acl_type) {
  if (archive_entry_acl_reset(entry, acl_type) == 0) return false;
  const char* name = nullptr;
  for (int type = 0, permissions = 0, tag = 0, id = 0;
       archive_entry_acl_next(entry, acl_type, &type, &permissions, &tag, &id, &name) == ARCHIVE_OK;)
    if (id < 0 && (tag == ARCHIVE_ENTRY_ACL_USER || tag == ARCHIVE_ENTRY_ACL_GROUP)) return true;
  return false;
}

// libarchive reports success if it cannot read an ACL or an extended attribute. Without the ACL, a restore
// would give the rights of its mask to the file's group. Reads `fd`, or `source` if `fd` is negative.
Status complete_attributes(archive_entry* entry, const std::string& source, int fd) {
  const auto unreadable = [&](int error) {
    return fail(ErrorCode::io,
                fmt::format("Cannot read the ACL or the extended attributes of {}", entry_path(entry)),
                error);
  };
  std::array<char, XATTR_LIST_MAX> names;
  const ssize_t listed = fd >= 0 ? flistxattr(fd, names.data(), names.size())
                                 : llistxattr(source.c_str(), names.data(), names.size());
  if (listed < 0) return errno == ENOTSUP || errno == ENOSYS ? Status{} : unreadable(errno);
  for (const auto& name : split(std::string(names.data(), static_cast<size_t>(listed)), '\0')) {
    const bool has_large_ids = (name == access_acl && has_large_id(entry, ARCHIVE_ENTRY_ACL_TYPE_ACCESS)) ||
                               (name == default_acl && has_large_id(entry, ARCHIVE_ENTRY_ACL_TYPE_DEFAULT));
    if (name.empty() || !(has_large_ids || lacks_attribute(entry, name))) continue;
    std::string value(XATTR_SIZE_MAX, '\0');
    const ssize_t size = fd >= 0 ? fgetxattr(fd, name.c_str(), value.data(), value.size())
                                 : lgetxattr(source.c_str(), name.c_str(), value.data(), value.size());
    if (size < 0 && (errno == ENODATA || errno == ENOTSUP)) continue;
    if (size < 0) return unreadable(errno);
    constexpr ssize_t mode_only_acl_bytes = 4 + 3 * 8;  // a header, and entries for owner, group and others
    if (has_large_ids)  // A restore sets attributes last, so this exact copy replaces libarchive's ACL.
      archive_entry_xattr_add_entry(entry, name.c_str(), value.data(), static_cast<size_t>(size));
    else if (name != access_acl || size > mode_only_acl_bytes)
      return unreadable(EIO);
  }
  return {};
}

}  // namespace

std::unexpected<Error> archive_error(const std::string& action, archive* a, ErrorCode code) {
  const char* cause = archive_error_string(a);
  return fail(code, action + (cause ? std::string(": ") + cause : ""));
}

std::string entry_path(archive_entry* entry) {
  const char* name = archive_entry_pathname(entry);
  std::string path = name ? name : "";
  while (path.size() > 1 && path.back() == '/') path.pop_back();
  return path;
}

ArchivedFile describe_entry(archive_entry* entry) {
  ArchivedFile out;
  out.path = entry_path(entry);
  const auto type = archive_entry_filetype(entry);
  if (type == AE_IFDIR) out.kind = ArchivedFile::Kind::folder;
  if (type == AE_IFLNK) out.kind = ArchivedFile::Kind::link;
  out.mode = archive_entry_perm(entry);
  out.owner = name_or_number(archive_entry_uname(entry), archive_entry_uid(entry));
  out.group = name_or_number(archive_entry_gname(entry), archive_entry_gid(entry));
  out.modified_unix = static_cast<uint64_t>(std::max<time_t>(0, archive_entry_mtime(entry)));
  if (const char* target = archive_entry_symlink(entry)) out.content = target;
  if (archive_entry_acl_types(entry) != 0)  // without an ACL, the text only repeats the mode
    if (char* text = archive_entry_acl_to_text(entry, nullptr, ARCHIVE_ENTRY_ACL_STYLE_MARK_DEFAULT)) {
      out.access = text;
      free(text);
    }
  const char* name = nullptr;
  const void* value = nullptr;
  size_t size = 0;
  archive_entry_xattr_reset(entry);
  std::set<std::string> attributes;  // older archives have each attribute twice, in no fixed order
  while (archive_entry_xattr_next(entry, &name, &value, &size) == ARCHIVE_OK)
    attributes.insert(std::string(name) + "=" + std::string(static_cast<const char*>(value), size));
  for (const auto& attribute : attributes) {
    const bool is_acl = attribute.starts_with(access_acl) || attribute.starts_with(default_acl);
    (is_acl ? out.exact_acls : out.attributes) += attribute + "\n";
  }
  return out;
}

void narrow_acl_ids(archive_entry* entry) {
  if (!has_large_id(entry, ARCHIVE_ENTRY_ACL_TYPE_POSIX1E)) return;
  const ArchiveEntry wide(archive_entry_clone(entry));
  archive_entry_acl_clear(entry);
  archive_entry_acl_reset(wide.get(), ARCHIVE_ENTRY_ACL_TYPE_POSIX1E);
  const char* name = nullptr;
  for (int type = 0, permissions = 0, tag = 0, id = 0;
       archive_entry_acl_next(wide.get(), ARCHIVE_ENTRY_ACL_TYPE_POSIX1E, &type, &permissions, &tag, &id,
                              &name) == ARCHIVE_OK;)
    archive_entry_acl_add_entry(entry, type, permissions, tag, std::max(id, 0), name);
}

Status visit_archive(const std::string& data,
                     const std::function<Status(archive_entry*, std::string&)>& visit) {
  const Archive from(archive_read_new());
  const auto damaged = [&] {
    return archive_error("Cannot read the archive", from.get(), ErrorCode::corrupt);
  };
  archive_read_support_format_tar(from.get());
  archive_read_support_filter_zstd(from.get());
  if (archive_read_open_memory(from.get(), data.data(), data.size()) != ARCHIVE_OK) return damaged();
  size_t room = archive_content_bytes_max;
  for (archive_entry* entry = nullptr;;) {
    const int code = archive_read_next_header(from.get(), &entry);
    if (code == ARCHIVE_EOF) return {};
    if (code < ARCHIVE_WARN) return damaged();  // a warning means a name outside the locale's character set
    const auto size = static_cast<size_t>(archive_entry_size(entry));
    if (size > room) return fail(ErrorCode::corrupt, "Cannot read the archive: its files exceed 256 MiB");
    room -= size;
    std::string content(size, '\0');
    for (size_t done = 0; done < size;) {
      const la_ssize_t read = archive_read_data(from.get(), content.data() + done, size - done);
      if (read < 0) return damaged();
      if (read == 0) break;  // the rest of a sparse file is a hole
      done += static_cast<size_t>(read);
    }
    RETURN_IF_ERROR(visit(entry, content));
  }
}

DiskEntries::DiskEntries() {
  archive_read_disk_set_standard_lookup(disk_.get());
  archive_read_disk_set_symlink_physical(disk_.get());
}

Result<ArchiveEntry> DiskEntries::read(const std::string& path) {
  HOLDFAST_TRY(const Location at, locate(path));
  return read_source(path, at.path(), -1);
}

Result<ArchiveEntry> DiskEntries::read(const std::string& path, const Descriptor& file) {
  return read_source(path, file.path(), file.get());
}

Result<ArchiveEntry> DiskEntries::read_source(const std::string& path, const std::string& source, int fd) {
  ArchiveEntry entry(archive_entry_new());
  archive_entry_copy_pathname(entry.get(), path.c_str());
  archive_entry_copy_sourcepath(entry.get(), source.c_str());
  if (archive_read_disk_entry_from_file(disk_.get(), entry.get(), fd, nullptr) != ARCHIVE_OK)
    return fail(ErrorCode::io, fmt::format("Cannot read the metadata of {}", path),
                std::max(0, archive_errno(disk_.get())));
  RETURN_IF_ERROR(complete_attributes(entry.get(), source, fd));
  // These values change without a change of the content, and would make each capture a new version.
  archive_entry_unset_atime(entry.get());
  archive_entry_unset_ctime(entry.get());
  archive_entry_unset_birthtime(entry.get());
  if (archive_entry_filetype(entry.get()) == AE_IFDIR) archive_entry_unset_mtime(entry.get());
  archive_entry_set_nlink(entry.get(), 1);
  return entry;
}

}  // namespace holdfast
