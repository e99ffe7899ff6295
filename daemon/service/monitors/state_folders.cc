#include "service/monitors/state_folders.h"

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
constexpr Duration first_cleanup_timeout = Duration::seconds(20), retry_cleanup_timeout = Duration::seconds(600);

Error unknown_remains() {
  return {ErrorCode::corrupt, 0,
          "Cannot stop the resources of a previous resource monitor: its cleanup record resources.json is "
          "damaged",
          "Reboot this node, or stop its resources manually and remove the file. Find the path with: "
          "journalctl -u holdfastd"};
}

// Returns the entries that remain in the cleanup record. An entry that the cleanup did not reach has no
// reason.
Result<std::vector<core::Left>> read_left(const std::string& folder) {
  std::vector<core::Left> out;
  const std::string path = folder + "/resources.json";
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

Result<LeftByFolder> run_cleanup(const std::string& program, const std::vector<std::string>& folders,
                               Duration command_time_limit, Duration limit,
                               const std::function<void(pid_t)>& begun) {
  std::vector<std::string> command = {program, "--sweep", "--patience",
                                      std::to_string(command_time_limit.ms() / 1000)};
  command.insert(command.end(), folders.begin(), folders.end());
  HOLDFAST_TRY(const pid_t pid, start_program(program, command, {0, 1, 2}));
  if (begun) begun(pid);
  int status = 0;
  const bool ended = end_child(pid, limit, &status);
  if (ended && WIFEXITED(status) && WEXITSTATUS(status) == status_damaged) return fail(unknown_remains());
  LeftByFolder left;
  if (ended && WIFEXITED(status) && WEXITSTATUS(status) == 0) return left;
  for (const auto& folder : folders) {
    HOLDFAST_TRY(auto found, read_left(folder));
    if (!found.empty()) left[folder] = std::move(found);
  }
  return left;
}

// Moves the cleanup record into a new directory, out of the way of the next monitor.
Result<std::string> set_aside(const std::string& state_dir, const std::string& root) {
  mkdir(root.c_str(), 0700);
  std::string folder;
  for (int number = 1;; ++number) {
    folder = root + left_prefix + std::to_string(number);
    if (mkdir(folder.c_str(), 0700) == 0) break;
    if (errno != EEXIST) return fail(ErrorCode::io, fmt::format("Cannot create directory {}", folder), errno);
  }
  // Move the lock too, because a monitor thread that hangs in the kernel may still hold it.
  for (const char* name : {"/resources.json", "/monitor.lock"})
    if (rename((state_dir + name).c_str(), (folder + name).c_str()) != 0 && errno != ENOENT)
      return fail(ErrorCode::io, fmt::format("Cannot move {}{} to {}", state_dir, name, folder), errno);
  return folder;
}

// A lock that is still held after the cleanup belongs to a thread that hangs in the kernel. The next monitor
// creates a new lock file.
void renew_lock(const std::string& state_dir) {
  const std::string path = state_dir + "/monitor.lock";
  if (is_locked(path)) unlink(path.c_str());
}

Result<LeftByFolder> clear_folders(const std::string& program, const std::vector<std::string>& folders,
                                   const std::string& root) {
  HOLDFAST_TRY(auto found, run_cleanup(program, folders, command_time_limit_min, first_cleanup_timeout, {}));
  LeftByFolder out;
  for (const auto& folder : folders) {
    auto left = found.find(folder);
    if (left == found.end()) {
      renew_lock(folder);
    } else if (folder.starts_with(root + left_prefix)) {
      out.insert(*left);
    } else {
      HOLDFAST_TRY(const std::string aside, set_aside(folder, root));
      out[aside] = left->second;
    }
  }
  return out;
}

Result<LeftByFolder> clear_below(const std::string& program, const std::string& state_dir,
                                 const std::set<std::string>& spared) {
  std::vector<std::string> folders = all_folders(state_dir);
  std::erase_if(folders, [&](const auto& folder) { return spared.contains(folder); });
  if (folders.empty()) return LeftByFolder();
  HOLDFAST_TRY(auto left, clear_folders(program, folders, folders_of_others(state_dir)));
  // A directory that stays lists no resources, and the next start tries again.
  for (const auto& folder : folders)
    if (folder != state_dir && !left.count(folder)) (void)remove_tree(folder);
  return left;
}

}  // namespace

std::vector<std::string> all_folders(const std::string& state_dir) {
  std::vector<std::string> folders = {state_dir};
  for (const auto& other : entries_of(folders_of_others(state_dir))) folders.push_back(other);
  return folders;
}

Result<LeftByFolder> clear_folder(const std::string& program, const std::string& state_dir,
                                  const std::string& root) {
  return clear_folders(program, {state_dir}, root);
}

Result<LeftByFolder> retry_cleanup(const std::string& program, const std::vector<std::string>& folders,
                                 Duration time_limit, const std::function<void(pid_t)>& begun) {
  return run_cleanup(program, folders, time_limit, retry_cleanup_timeout, begun);
}

Result<LeftByFolder> clear_all(const std::string& program, const std::string& state_dir,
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
