#include "storage/files/safe_paths.h"

#include <fcntl.h>
#include <limits.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>

#include "base/io/file_io.h"

namespace holdfast {
namespace {

constexpr int links_max = 40;  // as the kernel's

// Nobody but root, or who runs this, can exchange what is in it.
bool is_ours(const struct stat& s) {
  return (s.st_uid == 0 || s.st_uid == geteuid()) &&
         ((s.st_mode & (S_IWGRP | S_IWOTH)) == 0 || (s.st_mode & S_ISVTX) != 0);
}

// Opens the subdirectory `at`. The name "/" leads to the root directory.
Result<Descriptor> enter(Location at, const std::string& path, const CreateParent& create, int* links) {
  const auto open_name = [&] {
    return Descriptor(openat(at.directory.get(), at.name.c_str(), O_PATH | O_NOFOLLOW | O_CLOEXEC));
  };
  Descriptor found = open_name();
  if (found.get() < 0 && errno == ENOENT && create) {
    RETURN_IF_ERROR(create(at, path));
    found = open_name();
  }
  struct stat s {};
  if (found.get() < 0 || fstat(found.get(), &s) != 0) return file_error("open", path);
  if (S_ISDIR(s.st_mode)) return found;
  if (!S_ISLNK(s.st_mode)) return fail(ErrorCode::io, fmt::format("Cannot open {}", path), ENOTDIR);
  if (++*links > links_max) return fail(ErrorCode::io, fmt::format("Cannot open {}", path), ELOOP);
  struct stat parent {};
  char target[PATH_MAX] = "";
  if (fstat(at.directory.get(), &parent) != 0 || readlinkat(found.get(), "", target, sizeof target - 1) < 0)
    return file_error("read the link", path);
  if (!is_ours(parent) || (s.st_uid != 0 && s.st_uid != geteuid()))
    return fail(ErrorCode::permission,
                fmt::format("{} is a link that a user other than root can change", path), 0,
                "Use the path that the link leads to");
  for (const auto& part : std::filesystem::path(target)) {
    if (part.empty()) continue;
    HOLDFAST_TRY(at.directory, enter({std::move(at.directory), part}, path, create, links));
  }
  return std::move(at.directory);
}

}  // namespace

Result<Location> locate(const std::string& path, const CreateParent& create) {
  if (!path.starts_with('/'))
    return fail(ErrorCode::invalid_argument, fmt::format("{} is not an absolute path", path));
  const std::filesystem::path whole(path);
  std::filesystem::path walked;
  Descriptor directory;
  int links = 0;
  for (const auto& part : whole.parent_path()) {
    walked /= part;
    HOLDFAST_TRY(directory, enter({std::move(directory), part}, walked, create, &links));
  }
  return Location{std::move(directory), whole.filename()};
}

bool is_within(const std::string& path, const std::string& root) {
  return root == "/" || (path.starts_with(root) && (path.size() == root.size() || path[root.size()] == '/'));
}

}  // namespace holdfast
