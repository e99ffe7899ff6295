#include "sdk/preflight.h"

#include <grp.h>
#include <pwd.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <iterator>
#include <sstream>

#include "base/process/process.h"
#include "base/system/distribution.h"
#include "base/system/libc.h"
#include "base/text/shell_word.h"

namespace holdfast::sdk {
namespace {

constexpr const char* search_path = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
// Elsewhere somebody may mount something first, also what the database cannot tell (an OCF agent).
constexpr const char* of_the_system[] = {"/usr/", "/bin/", "/sbin/", "/lib/", "/etc/", "/opt/"};

bool is_in_path(const std::string& program) {
  for (auto& folder : split(search_path, ':'))
    if (access((folder + "/" + program).c_str(), X_OK) == 0) return true;
  return false;
}

bool may_come_with_group(const Context& context, const std::string& path) {
  const auto mounted = context.all_provided("MountPoint", nullptr);
  return std::none_of(std::begin(of_the_system), std::end(of_the_system),
                      [&](const char* folder) { return path.starts_with(folder); }) ||
         std::any_of(mounted.begin(), mounted.end(),
                     [&](const std::string& point) { return (path + "/").starts_with(point + "/"); });
}

// What the first line of a script names; empty for anything else.
std::string interpreter_of(const std::string& program) {
  char line[256] = "";
  std::ifstream(program).get(line, sizeof line);
  std::string interpreter;
  if (line[0] == '#' && line[1] == '!') std::istringstream(line + 2) >> interpreter;
  return interpreter;
}

}  // namespace

std::string how_to_copy(const std::string& path) {
  return fmt::format("Copy it from another node: scp -rp NODE:{} {}", shell_word(path), shell_word(path));
}

Status installed(const Context& context, const std::string& program, const std::string& need) {
  const bool named = program.find('/') == std::string::npos;
  if (named ? is_in_path(program) : may_come_with_group(context, program)) return {};
  if (named || access(program.c_str(), F_OK) != 0)
    return fail(
        ErrorCode::not_found, fmt::format("{} is not installed", program), 0,
        !need.empty() ? "Run: " + install_command(need)
        : named
            ? fmt::format("Install its package. On a node that has the program, find the package with: {} {}",
                          distribution_value("find-owner"),
                          distribution_value("manager") == "apt" ? shell_word("bin/" + program)
                                                                 : "`command -v " + shell_word(program) + "`")
            : how_to_copy(program));
  if (access(program.c_str(), X_OK) != 0)
    return fail(ErrorCode::permission, fmt::format("{} is not executable", program), 0,
                "Make it executable: chmod +x " + shell_word(program));
  return present(context, interpreter_of(program));
}

Status present(const Context& context, const std::string& path) {
  if (may_come_with_group(context, path) || access(path.c_str(), F_OK) == 0) return {};
  return fail(ErrorCode::not_found, path + " is missing", 0, how_to_copy(path));
}

Status present_on_owner(const Context& context, const std::string& path, int mode) {
  if (!path.starts_with('/') || !may_come_with_group(context, path)) return {};
  // Only another file system can hang, and a helper process costs far more than the check.
  if (is_cached_on_root_file_system(path.c_str()) && access(path.c_str(), mode) == 0) return {};
  HOLDFAST_TRY(const int error, run_in_helper([&] { return access(path.c_str(), mode) == 0 ? 0 : errno; },
                                              Duration::seconds(5), "checking " + path));
  return error == 0 ? Status() : fail(ErrorCode::not_found, "Cannot use " + path, error);
}

Status user_known(const std::string& name) {
  if (name.empty() || getpwnam(name.c_str()) != nullptr) return {};
  return fail(
      ErrorCode::not_found, fmt::format("there is no user '{}'", name), 0,
      fmt::format("Create the user with the same id as on the other nodes: useradd --system --uid UID {}",
                  shell_word(name)));
}

Status group_known(const std::string& name) {
  if (name.empty() || getgrnam(name.c_str()) != nullptr) return {};
  return fail(ErrorCode::not_found, fmt::format("there is no user group '{}'", name), 0,
              fmt::format("Create the group with the same id as on the other nodes: groupadd --gid GID {}",
                          shell_word(name)));
}

}  // namespace holdfast::sdk
