#include "base/process/process.h"

#include <dirent.h>
#include <fcntl.h>
#include <unistd.h>

#include <array>
#include <cstdlib>
#include <memory>
#include <utility>

#include "base/time/clock.h"

namespace holdfast {
namespace {

std::optional<std::string> read_small(const std::string& path, size_t limit) {
  int fd = open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0) return std::nullopt;
  std::string out;
  char chunk[1024];  // a monitor has hundreds of threads, and their stacks are locked
  while (out.size() < limit) {
    ssize_t n = read(fd, chunk, sizeof chunk);
    if (n <= 0) break;
    out.append(chunk, static_cast<size_t>(n));
  }
  close(fd);
  return out;
}

// /proc/PID/stat, indexed by the field numbers of proc(5). Older kernels have fewer fields.
struct Stat {
  std::string command;
  char state = 0;
  std::array<uint64_t, 52> field{};
};
constexpr size_t parent = 4, group = 5, session = 6, start = 22, memory = 23, environment_begin = 50,
                 environment_end = 51;

std::optional<Stat> read_stat(pid_t pid) {
  auto text = read_small("/proc/" + std::to_string(pid) + "/stat", 4096);
  if (!text) return std::nullopt;
  // The command is in parentheses and may itself contain spaces and parentheses: the last one counts.
  size_t open_at = text->find('('), close_at = text->rfind(')');
  if (open_at == std::string::npos || close_at == std::string::npos || close_at < open_at)
    return std::nullopt;
  Stat out;
  out.command = text->substr(open_at + 1, close_at - open_at - 1);
  const char* at = text->c_str() + close_at + 1;
  if (*at != ' ' || at[1] == '\0') return std::nullopt;
  out.state = at[1];
  at += 2;
  size_t known = 3;
  for (char* end = nullptr; known + 1 < out.field.size(); at = end) {
    const uint64_t value = strtoull(at, &end, 10);
    if (end == at) break;
    out.field[++known] = value;
  }
  if (known < start) return std::nullopt;
  return out;
}

// During exec, a process briefly has memory but no environment. Kernel threads and zombies have neither.
constexpr Duration exec_max = Duration::milliseconds(50);
bool is_in_exec(pid_t pid) {
  const auto stat = read_stat(pid);
  return stat && stat->field[memory] != 0 && stat->field[environment_end] == 0;
}

}  // namespace

std::optional<ProcessInfo> read_process(pid_t pid) {
  auto stat = read_stat(pid);
  if (!stat) return std::nullopt;
  ProcessInfo info;
  info.pid = pid;
  info.state = stat->state;
  info.parent = static_cast<pid_t>(stat->field[parent]);
  info.group = static_cast<pid_t>(stat->field[group]);
  info.session = static_cast<pid_t>(stat->field[session]);
  info.start_ticks = stat->field[start];
  info.environment_at = stat->field[environment_begin];
  info.command = std::move(stat->command);
  return info;
}

std::vector<pid_t> all_processes() {
  std::vector<pid_t> out;
  std::unique_ptr<DIR, int (*)(DIR*)> dir(opendir("/proc"), closedir);
  if (!dir) return out;
  while (dirent* entry = readdir(dir.get())) {
    char* end = nullptr;
    long pid = strtol(entry->d_name, &end, 10);
    if (pid > 0 && *end == 0) out.push_back(static_cast<pid_t>(pid));
  }
  return out;
}

bool runs(pid_t pid, uint64_t start_ticks) {
  auto info = read_process(pid);
  return info && info->start_ticks == start_ticks && info->state != 'Z' && info->state != 'X';
}

std::string environment_of(pid_t pid) {
  const std::string path = "/proc/" + std::to_string(pid) + "/environ";
  auto text = read_small(path, 1 << 20);
  const Instant until = uptime_now() + exec_max;
  while (text && text->empty() && is_in_exec(pid) && uptime_now() < until) {
    usleep(100);
    text = read_small(path, 1 << 20);
  }
  return text.value_or("");
}

bool has_environment(pid_t pid, const std::string& entry) {
  const std::string end(1, '\0');
  return (end + environment_of(pid) + end).find(end + entry + end) != std::string::npos;
}

std::string describe(const ProcessInfo& process) {
  return "pid " + std::to_string(process.pid) + " (" + process.command + ")";
}

}  // namespace holdfast
