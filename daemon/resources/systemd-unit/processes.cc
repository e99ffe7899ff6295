#include "processes.h"

#include <algorithm>
#include <array>
#include <filesystem>
#include <vector>

#include "base/io/read_file.h"
#include "base/process/process.h"

namespace holdfast {
namespace {

constexpr std::string_view deleted_mark = " (deleted)";

std::string without_mark(std::string path) {
  if (path.ends_with(deleted_mark)) path.resize(path.size() - deleted_mark.size());
  return path;
}

// A line of /proc/PID/maps reads "RANGE r-xp OFFSET DEVICE INODE PATH".
void add_replaced(pid_t pid, std::set<std::string>* replaced) {
  for (const auto& line : read_lines(fmt::format("/proc/{}/maps", pid))) {
    const size_t permissions = line.find(' ') + 1, path = line.find('/');
    if (line.ends_with(deleted_mark) && path != std::string::npos && line[permissions + 2] == 'x' &&
        is_installed_file(line.substr(path)))
      replaced->insert(without_mark(line.substr(path)));
  }
}

}  // namespace

bool is_installed_file(const std::string& path) {
  constexpr std::array directories{"/usr/", "/bin/", "/sbin/", "/lib/", "/lib64/", "/etc/", "/opt/"};
  return std::ranges::any_of(directories, [&](const char* directory) { return path.starts_with(directory); });
}

RunningFiles read_running_files(const units::ControlGroup& group) {
  std::vector<std::pair<uint64_t, pid_t>> by_age;
  for (const pid_t pid : group.all_members())
    if (const auto process = read_process(pid)) by_age.emplace_back(process->start_ticks, pid);
  std::ranges::sort(by_age);
  RunningFiles found;
  // A server has hundreds of workers, and the oldest process of each program has the oldest files.
  std::set<std::string> seen;
  for (const auto& [start, pid] : by_age) {
    std::error_code error;
    const std::string program = std::filesystem::read_symlink(fmt::format("/proc/{}/exe", pid), error);
    if (error || !seen.insert(program).second) continue;
    if (found.main_pid == 0) {
      found.main_pid = pid;
      if (is_installed_file(program)) found.program = without_mark(program);
    }
    add_replaced(pid, &found.replaced);
  }
  return found;
}

}  // namespace holdfast
