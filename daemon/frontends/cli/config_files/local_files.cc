#include "frontends/cli/config_files/local_files.h"

#include <fcntl.h>
#include <grp.h>
#include <pwd.h>
#include <sys/file.h>
#include <sys/stat.h>

#include <filesystem>
#include <optional>

#include "base/io/file_io.h"
#include "storage/files/file_archive.h"
#include "storage/files/file_restore.h"
#include "storage/files/safe_paths.h"

namespace holdfast::cli::config_files {
namespace {

constexpr const char* backup_directory = "/var/backups/holdfast-config";
constexpr const char* lock_path = "/run/holdfast-copy-config.lock";
// The drill compares at most 200 files. The targets of links do not count there.
constexpr size_t files_max = 400;
constexpr const char* list_fewer = "List only the configuration files in ConfigFiles";

std::string normal_path(const std::filesystem::path& path) {
  return (path / "").lexically_normal().parent_path();
}

std::optional<struct statx> metadata_of(const std::string& path) {
  struct statx found {};
  if (statx(AT_FDCWD, path.c_str(), AT_SYMLINK_NOFOLLOW | AT_NO_AUTOMOUNT, STATX_BASIC_STATS, &found) != 0)
    return std::nullopt;
  return found;
}

bool is_on_system_disk(const std::string& directory) {
  const auto own = metadata_of(directory);
  return own && std::ranges::any_of(std::array{"/etc", "/usr"}, [&](const char* top) {
           const auto other = metadata_of(top);
           return other && other->stx_dev_major == own->stx_dev_major &&
                  other->stx_dev_minor == own->stx_dev_minor;
         });
}

// Resolves the links above the last component. Returns an empty string for a path in another file system.
Result<std::string> physical_path(std::string path) {
  path.erase(path.find_last_not_of('/') + 1);
  const auto at = locate(path);
  if (!at) return at.error().code == ErrorCode::not_found ? Result<std::string>(path) : fail(at.error());
  std::error_code error;
  const auto directory = std::filesystem::read_symlink(at->directory.path(), error);
  if (error) return fail(ErrorCode::io, "Cannot resolve " + path, error.value());
  const auto found = metadata_of(at->path());
  const bool is_mount = found && (found->stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0;
  return is_mount || !is_on_system_disk(directory) ? "" : normal_path(directory / at->name);
}

// Returns an empty string unless the target belongs to the configuration. The user of a service must not
// get another user's file copied by linking to it.
Result<std::string> target_of(const std::filesystem::path& link) {
  HOLDFAST_TRY(const auto text, read_link(link));
  const std::string target = physical_path(link.parent_path() / text).value_or("");
  const auto from = metadata_of(link), to = metadata_of(target);
  return from && to && (from->stx_uid == 0 || from->stx_uid == to->stx_uid) ? target : "";
}

Result<FileScan> checked_scan(const std::vector<std::string>& roots) {
  HOLDFAST_TRY(auto scan, scan_files(roots));
  if (!scan.mount_points.empty())
    return fail(ErrorCode::unsupported, "a file system is mounted on " + *scan.mount_points.begin(), 0,
                list_fewer);
  if (scan.files.size() > files_max)
    return fail(ErrorCode::full,
                fmt::format("ConfigFiles has {} files, and the limit is {}", scan.files.size(), files_max), 0,
                list_fewer);
  return scan;
}

bool is_public(std::filesystem::path path) {
  for (unsigned needed = S_IROTH; path.has_relative_path(); path = path.parent_path(), needed = S_IXOTH)
    if (const auto found = metadata_of(path); !found || (found->stx_mode & needed) == 0) return false;
  return true;
}

// A restore would fall back to the numeric id, which may belong to another user on this machine.
Status check_owners(const Replacement& replacement) {
  HOLDFAST_TRY(const auto files, read_archive(replacement.new_archive));
  for (const auto& file : files) {
    if (!is_within_any(file.path, replacement.paths)) continue;
    const auto missing = [&](const char* kind, const std::string& name) {
      return fail(ErrorCode::not_found,
                  fmt::format("the {} '{}' of {} does not exist", kind, name, file.path), 0,
                  fmt::format("Create that {}, and repeat the command", kind));
    };
    // NOLINTBEGIN(concurrency-mt-unsafe): the command has one thread
    if (!to_number<uid_t>(file.owner) && getpwnam(file.owner.c_str()) == nullptr)
      return missing("user", file.owner);
    if (!to_number<gid_t>(file.group) && getgrnam(file.group.c_str()) == nullptr)
      return missing("group", file.group);
    // NOLINTEND(concurrency-mt-unsafe)
  }
  return {};
}

}  // namespace

Result<std::vector<std::string>> with_link_targets(const std::vector<std::string>& paths) {
  std::vector<std::string> roots;
  const auto add = [&](const std::string& path) {
    if (!path.empty() && !is_within_any(path, roots)) roots.push_back(path);
  };
  for (const auto& path : paths) {
    if (!path.starts_with("/etc/") && !path.starts_with("/usr/"))
      return fail(ErrorCode::invalid_argument, path + " is not below /etc or /usr", 0,
                  "Remove that path from ConfigFiles");
    HOLDFAST_TRY(const auto physical, physical_path(path));
    add(physical.empty() ? "" : normal_path(physical));
  }
  for (size_t known = 0; known != roots.size();) {
    known = roots.size();
    HOLDFAST_TRY(const auto scan, checked_scan(roots));
    for (const auto& [path, stamp] : scan.files) {
      if (stamp.type != S_IFLNK) continue;
      HOLDFAST_TRY(const auto target, target_of(path));
      add(target);
    }
  }
  return roots;
}

Result<Snapshot> take_snapshot(const std::vector<std::string>& roots) {
  RETURN_IF_ERROR(checked_scan(roots));
  auto packed = pack_files(roots);
  if (!packed && packed.error().code == ErrorCode::full)
    return fail(ErrorCode::full, "the files are larger than 256 MiB, or 16 MiB compressed", 0, list_fewer);
  if (!packed) return fail(packed.error());
  Snapshot snapshot{.roots = roots, .archive = std::move(packed->data)};
  for (const auto& [path, stamp] : packed->scan.files) {
    snapshot.modified_ns[path] = stamp.modified_ns;
    if (is_public(path)) snapshot.public_files.insert(path);
  }
  return snapshot;
}

Result<std::string> replace_files(const Replacement& replacement) {
  const Descriptor lock(open(lock_path, O_RDWR | O_CREAT | O_CLOEXEC, 0600));
  if (lock.get() < 0) return file_error("open", lock_path);
  if (flock(lock.get(), LOCK_EX | LOCK_NB) != 0)
    return fail(ErrorCode::busy, "another command is copying files to that node", 0,
                "Wait until that command has finished");
  RETURN_IF_ERROR(check_owners(replacement));
  HOLDFAST_TRY(const auto current, pack_files(replacement.roots));
  if (current.data != replacement.old_archive)
    return fail(ErrorCode::conflict, "the files have changed since the comparison", 0, "Repeat the command");
  // The drill would report the temporary files of an interrupted copy.
  for (const auto& path : current.scan.staged) {
    HOLDFAST_TRY(const Location at, locate(path));
    RETURN_IF_ERROR(remove_tree(at.path()));
  }
  auto remark = restore_files(replacement.new_archive, replacement.paths,
                              {.state_dir = backup_directory, .resource = replacement.group});
  if (!remark) remark.error().hint = "Correct the cause, and repeat the command";
  return remark.transform(trim);
}

}  // namespace holdfast::cli::config_files
