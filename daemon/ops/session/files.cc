#include "ops/session/files.h"

#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>

namespace holdfast::ops {

bool exists(const std::string& path) {
  return access(path.c_str(), F_OK) == 0;
}

Status make_dir(const std::string& path, mode_t mode, bool* created) {
  if (created) *created = false;
  for (size_t slash = path.find('/', 1);; slash = path.find('/', slash + 1)) {
    std::string part = path.substr(0, slash);
    bool last = slash == std::string::npos;
    if (mkdir(part.c_str(), last ? mode : 0755) == 0) {
      if (last && created) *created = true;
    } else if (errno != EEXIST) {
      return fail(ErrorCode::io, fmt::format("Cannot create the directory {}", part), errno);
    }
    if (last) break;
  }
  HOLDFAST_TRY(const auto names, list_directory(path));
  if (names.empty() && chmod(path.c_str(), mode) != 0)
    return fail(ErrorCode::io, fmt::format("Cannot set the permissions of {}", path), errno);
  return {};
}

std::vector<std::string> Undo::run() {
  std::vector<std::string> lines;
  for (auto step = steps_.rbegin(); step != steps_.rend(); ++step) {
    Status done = step->how();
    lines.push_back(done ? "undone: " + step->what
                         : fmt::format("NOT undone: {}: {}", step->what, done.error().text()));
  }
  steps_.clear();
  return lines;
}

}  // namespace holdfast::ops
