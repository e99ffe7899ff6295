#include "resources/common/containers/control_group.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <sstream>

#include "base/io/read_file.h"
#include "base/process/process.h"

namespace holdfast::units {
namespace {

int write_file(const std::string& path, const std::string& text) {
  int fd = open(path.c_str(), O_WRONLY | O_CLOEXEC);
  if (fd < 0) return errno;
  int error = write(fd, text.data(), text.size()) == static_cast<ssize_t>(text.size()) ? 0 : errno;
  close(fd);
  return error;
}

std::string find_hierarchy() {
  for (auto& line : read_lines("/proc/self/mounts")) {
    std::stringstream fields(line);
    std::string source, where, type;
    fields >> source >> where >> type;
    if (type == "cgroup2") return where;
  }
  return "";
}

}  // namespace

const std::string& ControlGroup::root() {
  static const std::string where = find_hierarchy();
  return where;
}

ControlGroup::ControlGroup(const std::string& name) {
  if (name.empty() || name == "/") return;  // never the root: that is everybody
  if (!root().empty()) path_ = root() + name;
}

ControlGroup ControlGroup::at(const std::string& path) {
  ControlGroup out;
  out.path_ = path;
  return out;
}

bool ControlGroup::exists() const {
  return !path_.empty() && access((path_ + "/cgroup.freeze").c_str(), F_OK) == 0;
}

Status ControlGroup::freeze(bool frozen) const {
  if (!exists())
    return fail(ErrorCode::not_found,
                "Cannot suspend the processes: they are not in a version 2 control group", 0,
                "Boot with systemd.unified_cgroup_hierarchy=1");
  if (int error = write_file(path_ + "/cgroup.freeze", frozen ? "1" : "0"); error != 0)
    return fail(ErrorCode::io, fmt::format("Cannot write {}/cgroup.freeze", path_), error);
  return {};
}

bool ControlGroup::frozen() const {
  return read_file(path_ + "/cgroup.freeze").value_or("").starts_with("1");
}

void ControlGroup::kill_all() const {
  if (!exists() || write_file(path_ + "/cgroup.kill", "1") == 0) return;
  for (pid_t pid : members()) kill(pid, SIGKILL);  // before Linux 5.14
  for (const auto& path : below()) at(path).kill_all();
}

bool ControlGroup::populated() const {
  return exists() &&
         read_file(path_ + "/cgroup.events").value_or("").find("populated 1") != std::string::npos;
}

std::vector<pid_t> ControlGroup::members() const {
  std::vector<pid_t> out;
  std::stringstream pids(read_file(path_ + "/cgroup.procs").value_or(""));
  for (pid_t pid; pids >> pid;) out.push_back(pid);
  return out;
}

std::vector<pid_t> ControlGroup::all_members() const {
  std::vector<pid_t> out = members();
  for (const auto& path : below())
    for (pid_t pid : at(path).all_members()) out.push_back(pid);
  return out;
}

uint64_t ControlGroup::first_start() const {
  uint64_t first = 0;
  for (pid_t pid : all_members())
    if (auto process = read_process(pid); process && (first == 0 || process->start_ticks < first))
      first = process->start_ticks;
  return first;
}

std::vector<std::string> ControlGroup::below() const {
  std::vector<std::string> out;
  // Each folder in it counts as a link; to list its many files takes longer.
  if (struct stat folder{}; stat(path_.c_str(), &folder) == 0 && folder.st_nlink == 2) return out;
  std::error_code error, ignored;  // a group may go at any moment
  for (std::filesystem::directory_iterator it(path_, error), end; !error && it != end; it.increment(error))
    if (it->is_directory(ignored)) out.push_back(it->path());
  return out;
}

bool ControlGroup::add(pid_t pid) const {
  return write_file(path_ + "/cgroup.procs", std::to_string(pid)) == 0;
}

bool ControlGroup::make() const {
  return mkdir(path_.c_str(), 0755) == 0 || errno == EEXIST;
}

bool ControlGroup::remove() const {
  return rmdir(path_.c_str()) == 0 || errno == ENOENT;
}

std::string group_in_slice(const std::string& slice, const std::string& unit) {
  std::string path, stem = slice.substr(0, slice.rfind(".slice"));
  if (stem == "-") stem.clear();  // the root
  // "a-b.slice" is below "a.slice".
  for (size_t end = 0; end != std::string::npos && !stem.empty();) {
    end = stem.find('-', end + 1);
    path += "/" + stem.substr(0, end) + ".slice";
  }
  return path + "/" + unit;
}

}  // namespace holdfast::units
