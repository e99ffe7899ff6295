#include "service/monitors/state_directories.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <fstream>
#include <nlohmann/json.hpp>
#include <utility>

#include "base/io/file_io.h"
#include "base/io/read_file.h"
#include "base/process/child.h"
#include "base/process/unkillable.h"

namespace holdfast {
namespace {

constexpr int status_damaged = 2;  // an exit status of the cleanup process
constexpr const char* left_prefix = "/left.";
constexpr Duration command_time_limit_min = Duration::seconds(5);
// Resources wait for the first cleanup, so it is short. A resource that it does not reach has failed to stop.
constexpr Duration first_cleanup_timeout = Duration::seconds(20),
                   retry_cleanup_timeout = Duration::seconds(600);

Error unknown_remains() {
  return {ErrorCode::corrupt, 0,
          "Cannot stop the resources of a previous resource monitor: its cleanup record resources.json is "
          "damaged",
          "Reboot this node, or stop its resources manually and remove the file. Find the path with: "
          "journalctl -u holdfastd"};
}

// Returns the entries that remain in the cleanup record. An entry that the cleanup did not reach has no
// reason.
Result<std::vector<core::Left>> read_left(const std::string& directory) {
  std::vector<core::Left> out;
  const std::string path = directory + "/resources.json";
  std::ifstream file(path);
  if (!file && access(path.c_str(), F_OK) != 0) return out;
  const auto json = nlohmann::json::parse(file, nullptr, false);
  if (!json.is_object() || !json.contains("entries")) return fail(unknown_remains());
  for (const auto& entry : json["entries"]) {
    const std::string kind = entry.value("kind", ""), why = entry.value("left", "");
    if (kind == "device") continue;  // informational only
    out.push_back(
        {entry.value("resource", ""), why.empty() ? fmt::format("the cleanup of {} {} did not finish in time",
                                                                kind, entry.value("key", ""))
                                                  : why});
  }
  return out;
}

Result<FailedStopsByDirectory> run_cleanup(const std::string& program,
                                           const std::vector<std::string>& directories,
                                           Duration command_time_limit, Duration limit,
                                           const std::function<void(pid_t)>& begun) {
  std::vector<std::string> command = {program, "--sweep", "--patience",
                                      std::to_string(command_time_limit.ms() / 1000)};
  command.insert(command.end(), directories.begin(), directories.end());
  HOLDFAST_TRY(const pid_t pid, start_program(program, command, {0, 1, 2}));
  if (begun) begun(pid);
  int status = 0;
  const bool ended = end_child(pid, limit, &status);
  if (ended && WIFEXITED(status) && WEXITSTATUS(status) == status_damaged) return fail(unknown_remains());
  FailedStopsByDirectory left;
  if (ended && WIFEXITED(status) && WEXITSTATUS(status) == 0) return left;
  for (const auto& directory : directories) {
    HOLDFAST_TRY(auto found, read_left(directory));
    if (!found.empty()) left[directory] = std::move(found);
  }
  return left;
}

// Moves the cleanup record into a new directory, out of the way of the next monitor.
Result<std::string> set_aside(const std::string& state_dir, const std::string& root) {
  mkdir(root.c_str(), 0700);
  std::string directory;
  for (int number = 1;; ++number) {
    directory = root + left_prefix + std::to_string(number);
    if (mkdir(directory.c_str(), 0700) == 0) break;
    if (errno != EEXIST)
      return fail(ErrorCode::io, fmt::format("Cannot create directory {}", directory), errno);
  }
  // Move the lock too, because a monitor thread that hangs in the kernel may still hold it.
  for (const char* name : {"/resources.json", "/monitor.lock"})
    if (rename((state_dir + name).c_str(), (directory + name).c_str()) != 0 && errno != ENOENT)
      return fail(ErrorCode::io, fmt::format("Cannot move {}{} to {}", state_dir, name, directory), errno);
  return directory;
}

// A lock that is still held after the cleanup belongs to a thread that hangs in the kernel. The next monitor
// creates a new lock file.
void renew_lock(const std::string& state_dir) {
  const std::string path = state_dir + "/monitor.lock";
  if (is_locked(path)) unlink(path.c_str());
}

Result<FailedStopsByDirectory> clear_directories(const std::string& program,
                                                 const std::vector<std::string>& directories,
                                                 const std::string& root) {
  HOLDFAST_TRY(auto found,
               run_cleanup(program, directories, command_time_limit_min, first_cleanup_timeout, {}));
  FailedStopsByDirectory out;
  for (const auto& directory : directories) {
    auto left = found.find(directory);
    if (left == found.end()) {
      renew_lock(directory);
    } else if (directory.starts_with(root + left_prefix)) {
      out.insert(*left);
    } else {
      HOLDFAST_TRY(const std::string aside, set_aside(directory, root));
      out[aside] = left->second;
    }
  }
  return out;
}

Result<FailedStopsByDirectory> clear_below(const std::string& program, const std::string& state_dir,
                                           const std::set<std::string>& spared) {
  std::vector<std::string> directories = all_state_directories(state_dir);
  std::erase_if(directories, [&](const auto& directory) { return spared.contains(directory); });
  if (directories.empty()) return FailedStopsByDirectory();
  HOLDFAST_TRY(auto left, clear_directories(program, directories, separate_monitors_dir(state_dir)));
  // A directory that stays lists no resources, and the next start tries again.
  for (const auto& directory : directories)
    if (directory != state_dir && !left.count(directory)) (void)remove_tree(directory);
  return left;
}

}  // namespace

std::vector<std::string> all_state_directories(const std::string& state_dir) {
  std::vector<std::string> directories = {state_dir};
  for (const auto& other : entries_of(separate_monitors_dir(state_dir))) directories.push_back(other);
  return directories;
}

Result<FailedStopsByDirectory> clear_directory(const std::string& program, const std::string& state_dir,
                                               const std::string& root) {
  return clear_directories(program, {state_dir}, root);
}

Result<FailedStopsByDirectory> retry_cleanup(const std::string& program,
                                             const std::vector<std::string>& directories, Duration time_limit,
                                             const std::function<void(pid_t)>& begun) {
  return run_cleanup(program, directories, time_limit, retry_cleanup_timeout, begun);
}

Result<FailedStopsByDirectory> clear_all(const std::string& program, const std::string& state_dir,
                                         const std::string& former, const std::set<std::string>& spared) {
  HOLDFAST_TRY(auto left, clear_below(program, state_dir, spared));
  const std::string lock = former + "/monitor.lock";
  if (access(lock.c_str(), F_OK) != 0) return left;
  HOLDFAST_TRY(auto older, clear_below(program, former, {}));
  unlink(lock.c_str());  // the records of failed stops have moved elsewhere
  left.merge(older);
  return left;
}

}  // namespace holdfast
