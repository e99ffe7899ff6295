#include "fs-hooks/dismount/holders.h"

#include <dirent.h>
#include <linux/kcmp.h>
#include <signal.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <memory>

#include "base/io/read_file.h"
#include "fs-hooks/mounts/place.h"

namespace holdfast::fs {
namespace {

bool descriptor_on(const std::string& process, const Place& place) {
  std::unique_ptr<DIR, int (*)(DIR*)> dir(opendir((process + "/fd").c_str()), closedir);
  if (!dir) return false;
  while (dirent* entry = readdir(dir.get()))
    if (entry->d_name[0] != '.' && place.has(entry->d_name, dirfd(dir.get()))) return true;
  return false;
}

bool mapping_on(const std::string& process, dev_t device) {
  std::ifstream maps(process + "/maps");
  for (std::string line; std::getline(maps, line);) {
    unsigned major_number = 0, minor_number = 0;
    if (sscanf(line.c_str(), "%*s %*s %*s %x:%x", &major_number, &minor_number) == 2 &&
        makedev(major_number, minor_number) == device)
      return true;
  }
  return false;
}

// Checks every thread: a thread can have its own directories and descriptors, and can outlive the main
// thread.
const char* how_it_holds(pid_t pid, const Place& place) {
  const std::string tasks = "/proc/" + std::to_string(pid) + "/task/";
  std::unique_ptr<DIR, int (*)(DIR*)> dir(opendir(tasks.c_str()), closedir);
  pid_t previous = 0;
  while (const dirent* entry = dir ? readdir(dir.get()) : nullptr) {
    const pid_t tid = atoi(entry->d_name);
    if (tid == 0) continue;
    const std::string thread = tasks + entry->d_name;
    const auto has_own = [&](int kind) {
      return previous == 0 || syscall(SYS_kcmp, previous, tid, kind, 0, 0) != 0;
    };
    if (has_own(KCMP_FILES) && descriptor_on(thread, place)) return "open file";
    if (has_own(KCMP_FS)) {
      if (place.has(thread + "/cwd")) return "current directory";
      if (place.has(thread + "/root")) return "root directory";
    }
    if (has_own(KCMP_VM)) {
      if (place.has(thread + "/exe")) return "executable";
      if (mapping_on(thread, place.device())) return "mapping";
    }
    previous = tid;
  }
  return nullptr;
}

// The last part of its control group that systemd has made.
std::string unit_of(const std::string& process) {
  std::string unit;
  for (auto& line : read_lines(process + "/cgroup")) {
    for (auto& part : split(line.substr(line.rfind(':') + 1), '/'))
      if (part.ends_with(".service") || part.ends_with(".scope")) unit = part;
  }
  return unit;
}

}  // namespace

std::optional<Holder> describe_holder(pid_t pid, const std::string& how) {
  auto info = read_process(pid);
  if (!info) return {};
  const auto self = read_process(getpid());
  const bool sibling = self && info->parent == self->parent && info->command == self->command;
  bool untouchable =
      pid == 1 || pid == getpid() || pid == getppid() || sibling || info->parent == 2 || pid == 2;
  return Holder{*info, how, unit_of("/proc/" + std::to_string(pid)), untouchable};
}

std::vector<Holder> find_holders(dev_t device) {
  const Place place(device);
  std::vector<Holder> out;
  for (pid_t pid : all_processes()) {
    const char* how = how_it_holds(pid, place);
    if (how == nullptr) continue;
    if (auto holder = describe_holder(pid, how)) out.push_back(std::move(*holder));
  }
  return out;
}

std::string describe(const std::vector<Holder>& holders, size_t most) {
  std::string out;
  for (size_t i = 0; i < holders.size() && i < most; ++i) {
    const auto& h = holders[i];
    append_item(out, ", ",
                std::string("pid ") + std::to_string(h.process.pid) + " (" + h.process.command +
                    (h.unit.empty() ? "" : " of " + h.unit) + ": " + h.how + ")");
  }
  if (holders.size() > most) out += fmt::format(" and {} more", holders.size() - most);
  return out;
}

void signal_holders(const std::vector<Holder>& holders, int signal) {
  for (const auto& h : holders) {
    const auto now = read_process(h.process.pid);  // a zombie counts: its other threads may still run
    if (!h.untouchable && now && now->start_ticks == h.process.start_ticks) kill(h.process.pid, signal);
  }
}

}  // namespace holdfast::fs
