#include "resources/common/containers/starting.h"

#include <sys/stat.h>

#include <filesystem>
#include <string>

namespace holdfast::units {
namespace {

bool same_file(const std::string& a, const std::string& b) {
  struct stat one {
  }, other{};
  return stat(a.c_str(), &one) == 0 && stat(b.c_str(), &other) == 0 && one.st_ino == other.st_ino &&
         one.st_dev == other.st_dev;
}

}  // namespace

bool is_being_started(const ProcessInfo& process) {
  if (process.parent != 1) return false;
  const std::string its = "/proc/" + std::to_string(process.pid) + "/exe", systemd = "/proc/1/exe";
  if (same_file(its, systemd)) return true;
  // From version 255 on systemd has a program of its own for that.
  std::error_code unreadable;
  const auto folder = std::filesystem::read_symlink(systemd, unreadable).parent_path();
  return !unreadable && same_file(its, (folder / "systemd-executor").string());
}

}  // namespace holdfast::units
