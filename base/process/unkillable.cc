#include "base/process/unkillable.h"

#include <signal.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include <fcntl.h>
#include <sys/file.h>
#include <algorithm>
#include <filesystem>
#include <string_view>
#include <thread>
#include <utility>

#include "base/io/local_socket.h"
#include "base/io/read_file.h"
#include "base/process/process.h"
#include "base/time/clock.h"

namespace holdfast {
namespace {

constexpr Duration poll_interval = Duration::milliseconds(5);
// A killed process that is not blocked in the kernel exits within this time, even on a busy machine.
constexpr Duration unkillable_after = Duration::seconds(1);

// Checks one thread. `status_path` is /proc/PID/task/TID/status.
bool can_run(const std::string& status_path) {
  bool known = false;
  for (auto& line : read_lines(status_path)) {
    const std::string_view text(line);
    if (text.starts_with("State:")) {
      known = true;
      if (text.find_first_of("ZX", 6) == 7) return false;
    } else if (text.starts_with("SigPnd:") || text.starts_with("ShdPnd:")) {
      if (std::stoull(line.substr(7), nullptr, 16) >> (SIGKILL - 1) & 1) return false;
    }
  }
  return known;
}

// If the main thread has exited, only the remaining threads show the open files.
bool has_locked(pid_t pid, const struct stat& file) {
  const std::string name = "/proc/" + std::to_string(pid) + "/task";
  for (const auto& task : entries_of(name)) {
    const auto files = entries_of(task / "fd");
    for (const auto& descriptor : files) {
      std::error_code gone;
      // Compare the name first, because stat() hangs on a file of a dead server.
      if (!std::filesystem::read_symlink(descriptor, gone).string().ends_with(".lock")) continue;
      struct stat seen {};
      if (stat(descriptor.c_str(), &seen) != 0 || seen.st_dev != file.st_dev || seen.st_ino != file.st_ino)
        continue;
      for (auto& line : read_lines(task / "fdinfo" / descriptor.filename()))
        if (line.starts_with("lock:") && line.find("FLOCK") != std::string::npos) return true;
    }
    if (!files.empty()) return false;  // all threads share the descriptors
  }
  return false;
}

}  // namespace

bool can_act(pid_t pid) {
  const auto tasks = entries_of("/proc/" + std::to_string(pid) + "/task");
  return std::any_of(tasks.begin(), tasks.end(), [](const auto& task) { return can_run(task / "status"); });
}

std::vector<pid_t> lock_holders(const std::string& path) {
  std::vector<pid_t> out;
  struct stat file {};
  if (stat(path.c_str(), &file) != 0) return out;
  for (pid_t pid : all_processes())
    if (has_locked(pid, file)) out.push_back(pid);
  return out;
}

bool lock_is_abandoned(const std::string& path) {
  const auto holders = lock_holders(path);
  return !holders.empty() && std::none_of(holders.begin(), holders.end(), can_act);
}

bool end_lock_holders(const std::string& path, Duration limit) {
  const Instant until = uptime_now() + limit;
  const auto holders = lock_holders(path);
  if (holders.empty()) return false;  // the lock holder is not visible in this namespace
  for (pid_t pid : holders) kill(pid, SIGKILL);
  while (std::any_of(holders.begin(), holders.end(), can_act)) {
    if (uptime_now() >= until) return false;
    sleep_for(poll_interval);
  }
  return true;
}

bool end_child(pid_t pid, Duration limit, int* status) {
  const Instant until = uptime_now() + limit;
  bool killed = false;
  // A child that exits by itself can also leave a thread in the kernel. Any exiting process looks like that
  // briefly.
  Instant look_at = uptime_now() + unkillable_after, acted_at = uptime_now();
  while (waitpid(pid, status, WNOHANG) == 0) {
    const Instant now = uptime_now();
    if (now >= until && !std::exchange(killed, true)) kill(pid, SIGKILL);
    if (now >= look_at) {
      look_at = now + unkillable_after / 5;
      if (can_act(pid)) acted_at = now;
      if (now >= acted_at + unkillable_after) {
        *status = 0;
        std::thread([pid] { waitpid(pid, nullptr, 0); }).detach();
        return false;
      }
    }
    sleep_for(poll_interval);
  }
  return true;
}

bool is_locked(const std::string& path) {
  const Descriptor file(open(path.c_str(), O_RDONLY | O_CLOEXEC));
  return file.get() >= 0 && flock(file.get(), LOCK_SH | LOCK_NB) != 0;
}

}  // namespace holdfast
