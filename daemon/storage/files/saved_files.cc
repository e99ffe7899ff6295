#include "storage/files/saved_files.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <ctime>

#include "base/io/file_io.h"
#include "storage/files/safe_paths.h"

namespace holdfast {
namespace {

Status copy_files(const std::map<std::string, FileStamp>& files, const std::string& directory) {
  std::vector<std::string> created;
  const auto create_private = [&](const Location& at, const std::string& path) -> Status {
    if (mkdir(at.path().c_str(), 0700) != 0) return file_error("create", path);
    created.push_back(path);
    return {};
  };
  for (const auto& [path, stamp] : files) {
    const std::string copy = directory + path;
    HOLDFAST_TRY(const Location at, locate(copy, create_private));
    if (stamp.type == S_IFLNK) {
      HOLDFAST_TRY(const std::string target, read_link(path));
      if (symlink(target.c_str(), at.path().c_str()) != 0) return file_error("create", copy);
      continue;
    }
    const Descriptor file(open(at.path().c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
    if (file.get() < 0) return file_error("create", copy);
    RETURN_IF_ERROR(
        read_pieces(path, [&](std::string_view piece) { return write_all(file.get(), piece, copy); }));
    created.push_back(copy);
  }
  return sync_files(created);
}

}  // namespace

Result<std::string> save_files(const std::string& state_dir, const std::string& resource,
                               const std::map<std::string, FileStamp>& files) {
  // The originals of an unfinished copy are still in place, so that copy can be removed.
  const std::string root = saved_files_dir(state_dir), unfinished = root + "/" + staged_prefix + "copy";
  RETURN_IF_ERROR(remove_tree(unfinished));
  if (Status copied = copy_files(files, unfinished); !copied) {
    if (const Status removed = remove_tree(unfinished); !removed)
      copied.error().hint = removed.error().text();
    return fail(copied.error());
  }
  const std::string first_name = root + "/" + format_utc(time(nullptr)) + "-" + resource.substr(0, 200);
  std::string name = first_name;
  for (int number = 2; rename(unfinished.c_str(), name.c_str()) != 0; ++number) {
    if (errno != ENOTEMPTY && errno != EEXIST) return file_error("create", name);
    name = first_name + "." + std::to_string(number);
  }
  RETURN_IF_ERROR(sync_parent(name));
  RETURN_IF_ERROR(sync_parent(root));
  return name;
}

Result<std::vector<std::string>> list_saved_files(const std::string& state_dir) {
  auto names = list_directory(saved_files_dir(state_dir));
  if (!names && names.error().code == ErrorCode::not_found) return std::vector<std::string>{};
  if (names) std::erase_if(*names, [](const std::string& name) { return name.starts_with(staged_prefix); });
  return names;
}

}  // namespace holdfast
