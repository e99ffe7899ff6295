#include "service_needs.h"

#include <sys/stat.h>
#include <sysexits.h>
#include <unistd.h>

#include <array>
#include <filesystem>
#include <set>

#include "base/packages/packages.h"
#include "base/process/search_path.h"
#include "base/published_names.h"
#include "base/stable_id.h"
#include "base/system/distribution.h"
#include "base/text/shell_word.h"
#include "base/time/clock.h"
#include "build_config.h"
#include "resources/common/process/command_line.h"

namespace holdfast {
namespace {

constexpr Duration list_timeout = Duration::seconds(60);
// The needs are stored in one value of the database, which has 64 KiB.
constexpr size_t needs_max = 200, need_bytes_max = 200, output_bytes_max = 16 << 20;
constexpr const char* no_detail = "-";

// Runs the command, and returns its distinct lines that name a need. The output includes standard error.
Result<ServiceNeeds> run_needs_command(const std::string& command, const char* verb, const std::string& unit,
                                       pid_t pid, Duration timeout, const KeepWaiting& keep_waiting) {
  HOLDFAST_TRY(auto words, program::split_command_line(command));
  words.emplace_back(verb);
  std::string output;
  const ProgramOptions options{
      .environment = {search_path, "LC_ALL=C", "HOLDFAST_UNIT=" + unit, fmt::format("MAINPID={}", pid)},
      .on_output = [&](std::string_view part) { output += output.size() > output_bytes_max ? "" : part; }};
  HOLDFAST_TRY(const auto outcome, run_program(words, timeout, keep_waiting, options));
  const auto lines = split(output, '\n');
  if (outcome.exit_code != 0)
    return fail(outcome.exit_code == EX_CONFIG ? ErrorCode::corrupt : ErrorCode::io,
                fmt::format("{} exited with status {}", words.front(), outcome.exit_code), 0,
                lines.empty() ? "" : lines.back().substr(0, need_bytes_max));
  ServiceNeeds needs;
  std::set<std::string> seen;
  for (const auto& line : lines) {
    const size_t space = line.find(' ');
    const Need need{line.substr(0, space), no_detail, line.substr(space + 1)};
    if (space == std::string::npos || need.value.empty() || (need.kind == "file" && need.value[0] != '/') ||
        !is_in(need.kind, std::array{"version", "locale", "user", "file"}) || !seen.insert(line).second)
      continue;
    if (needs.size() == needs_max || line.size() > need_bytes_max || output.size() > output_bytes_max)
      return fail(ErrorCode::full,
                  fmt::format("{} printed more than {} needs, or a need of more than {} bytes", words.front(),
                              needs_max, need_bytes_max));
    needs.push_back(need);
  }
  return needs;
}

// True if the path is on a file system of the host. Any other file system may move with a group.
bool is_on_host(std::filesystem::path path) {
  struct stat about {};
  if (lstat(path.c_str(), &about) != 0 || !S_ISDIR(about.st_mode)) {
    do path = path.parent_path();
    while (stat(path.c_str(), &about) != 0 && path.has_relative_path());
  }
  return std::ranges::any_of(std::array{"/", "/usr", "/etc", "/opt", "/var"}, [&](const char* directory) {
    struct stat top {};
    return stat(directory, &top) == 0 && top.st_dev == about.st_dev;
  });
}

// Returns the path that each node must have for this file, or an empty string.
std::string path_on_host(const std::string& path) {
  std::error_code error;
  const std::string target = std::filesystem::weakly_canonical(path, error);
  if (error || !is_on_host(target)) return {};
  return is_on_host(path) ? path : target;
}

// Returns the character set of the locale, or an empty string if the locale is missing. The C library of a
// running process would not notice a new locale.
Result<std::string> character_set(const std::string& locale, Duration timeout) {
  HOLDFAST_TRY(const auto outcome, run_program({"locale", "charmap"}, timeout, {},
                                               {.environment = {search_path, "LC_ALL=" + locale}}));
  const auto lines = split(outcome.output, '\n');
  return outcome.exit_code == 0 && lines.size() == 1 ? lines[0] : "";
}

class NeedsCheck {
 public:
  NeedsCheck(const std::string& source, Instant deadline) : source_(source), deadline_(deadline) {}

  // The value reads "MAJOR FULL [PACKAGE]".
  Status check_version(const Need& need, const std::string& command, const std::string& unit) {
    HOLDFAST_TRY(const auto lines, run_needs_command(command, "version", unit, 0, time_left(), {}));
    const auto line = std::ranges::find(lines, "version", &Need::kind);
    const auto wanted = split(need.value, ' '), found = split(line == lines.end() ? "" : line->value, ' ');
    if (wanted.size() < 2 || found.size() < 2)
      return fail(ErrorCode::invalid_argument, "NeedsCommand printed no line 'version MAJOR FULL'");
    const std::string text =
        fmt::format("the installed version is {}, but the service has {}", found[1], wanted[1]);
    if (found[0] != wanted[0])
      add_problem(text, wanted.size() > 2 ? "Run: " + install_command(shell_word(wanted[2]))
                                          : "Install the same major version on every node");
    else if (found[1] != wanted[1])
      findings.notes.push_back(text + " (Update every node, then restart the service)");
    return {};
  }

  Status check_locale(const Need& need) {
    HOLDFAST_TRY(const auto found, character_set(need.value, time_left()));
    if (!found.empty()) return {};
    const std::string& name = need.value;
    const std::string set = need.detail == no_detail ? "UTF-8" : need.detail;
    const size_t modifier = name.find('@');
    const std::string source = name.substr(0, name.find_first_of(".@")) +
                               (modifier == std::string::npos ? "" : name.substr(modifier));
    // An update of Debian's package deletes each locale that locale.gen does not list.
    add_problem(fmt::format("the locale {} is missing", name),
                distribution_value("manager") == "apt"
                    ? fmt::format("Run: {}echo {} >>/etc/locale.gen && locale-gen",
                                  access("/usr/sbin/locale-gen", X_OK) == 0 ? "" : "apt install locales && ",
                                  shell_word(name + " " + set))
                    : fmt::format("Run: localedef -i {} -f {} {}", shell_word(source), shell_word(set),
                                  shell_word(name)));
    return {};
  }

  // A child process looks the files up, because a mount on their path can hang.
  Status check_files(const std::vector<const Need*>& files, const std::string& user) {
    HOLDFAST_TRY(const auto missing, failing_files({}, "-e", files));
    for (const Need* file : missing)
      add_problem(file->value + " is missing",
                  "Run: " + (file->detail == no_detail ? copy_command(file->value)
                                                       : install_command(shell_word(file->detail))));
    if (user.empty()) return {};
    HOLDFAST_TRY(
        const auto unreadable,
        failing_files({"setpriv", "--reuid", user, "--regid", "65534", "--init-groups"}, "-r", files));
    for (const Need* file : unreadable)
      if (!is_in(file, missing))
        add_problem(fmt::format("the user {} cannot read {}", user, file->value),
                    "Compare the owners and modes on both nodes with: namei -l " + shell_word(file->value));
    return {};
  }

  void note_failure(const Status& status) {
    if (!status && findings.notes.empty())
      findings.notes.push_back("Cannot check all needs of the service: " + status.error().message);
  }

  Findings findings;

 private:
  Duration time_left() const { return std::max(deadline_ - uptime_now(), Duration::milliseconds(1)); }
  void add_problem(std::string text, std::string hint) {
    findings.problems.push_back({ErrorCode::not_found, 0, std::move(text), std::move(hint)});
  }

  // tar keeps the owners and modes, also of the missing directories that may protect a key.
  std::string copy_command(const std::string& path) const {
    std::string paths = shell_word(path);
    for (auto directory = std::filesystem::path(path).parent_path(); access(directory.c_str(), F_OK) != 0;
         directory = directory.parent_path())
      paths.insert(0, shell_word(directory.string()) + " ");
    return fmt::format("ssh {} {} | tar -xpP", shell_word(source_),
                       shell_word("tar -chP --no-recursion " + paths));
  }

  Result<std::vector<const Need*>> failing_files(std::vector<std::string> command, const char* test,
                                                 const std::vector<const Need*>& files) const {
    const std::string name = command.empty() ? "sh" : command.front();
    command.insert(
        command.end(),
        {"sh", "-c", fmt::format(R"(for f; do if [ {} "$f" ]; then printf y; else printf n; fi; done)", test),
         "sh"});
    for (const Need* file : files) command.push_back(file->value);
    HOLDFAST_TRY(const auto outcome, run_program(command, time_left(), {}, {.environment = {search_path}}));
    if (outcome.exit_code != 0 || outcome.output.size() != files.size())
      return fail(ErrorCode::io, fmt::format("{} exited with status {}", name, outcome.exit_code));
    std::vector<const Need*> failing;
    for (size_t i = 0; i < files.size(); ++i)
      if (outcome.output[i] != 'y') failing.push_back(files[i]);
    return failing;
  }

  const std::string source_;
  const Instant deadline_;
};

std::string id_of(const std::string& command, const std::string& unit) {
  return stable_id(unit + " " + command).substr(0, 8);
}

std::string name_of_need(size_t index) {
  return fmt::format("{}{}", published_name::needs, index + 1);
}

}  // namespace

std::string needs_command(const sdk::Context& context, const std::string& unit) {
  if (std::string command = context.text("NeedsCommand"); !command.empty()) return command;
  const size_t at = unit.find('@');
  const std::string script = fmt::format("{}/needs/{}", HOLDFAST_HELPER_DIR,
                                         unit.substr(0, at == std::string::npos ? unit.rfind('.') : at + 1));
  return access(script.c_str(), X_OK) == 0 ? shell_word(script) : "";
}

Result<ServiceNeeds> list_needs(const std::string& command, const std::string& unit, pid_t pid,
                                const KeepWaiting& keep_waiting) {
  HOLDFAST_TRY(auto needs, run_needs_command(command, "list", unit, pid, list_timeout, keep_waiting));
  std::vector<std::string> files;
  for (Need& need : needs)
    if (need.kind == "file") files.push_back(need.value = path_on_host(need.value));
  std::erase_if(needs, [](const Need& need) { return need.value.empty(); });
  HOLDFAST_TRY(auto owners, packages::owners_of(files));
  for (Need& need : needs) {
    std::string detail = need.kind == "file" ? owners[need.value] : "";
    if (need.kind == "locale") {
      HOLDFAST_TRY(detail, character_set(need.value, list_timeout));
    }
    if (!detail.empty()) need.detail = detail;
  }
  return needs;
}

Findings check_needs(const ServiceNeeds& needs, const std::string& command, const std::string& unit,
                     const std::string& source, Instant deadline) {
  NeedsCheck check(source, deadline);
  std::vector<const Need*> files;
  std::string user;
  for (const Need& need : needs) {
    if (need.kind == "file") files.push_back(&need);
    if (need.kind == "user") user = need.value;
    if (need.kind == "locale") check.note_failure(check.check_locale(need));
  }
  if (!files.empty()) check.note_failure(check.check_files(files, user));
  if (const auto version = std::ranges::find(needs, "version", &Need::kind); version != needs.end())
    check.note_failure(check.check_version(*version, command, unit));
  return std::move(check.findings);
}

void announce_needs(const sdk::Host& host, const std::string& command, const std::string& unit) {
  host.publish_if_set(published_name::awaited_needs, command.empty() ? "" : id_of(command, unit));
}

void publish_needs(const sdk::Host& host, const std::string& command, const std::string& unit,
                   const ServiceNeeds& needs) {
  host.publish(published_name::needs, id_of(command, unit));
  for (size_t i = 0; i < needs_max; ++i)
    host.publish_if_set(
        name_of_need(i).c_str(),
        i < needs.size() ? fmt::format("{} {} {}", needs[i].kind, needs[i].detail, needs[i].value) : "");
}

ServiceNeeds needs_of_owner(const sdk::Context& context, const std::string& command,
                            const std::string& unit) {
  ServiceNeeds needs;
  if (context.of_owner(published_name::needs) != id_of(command, unit)) return needs;
  for (size_t i = 0; i < needs_max; ++i) {
    const std::string line = context.of_owner(name_of_need(i).c_str());
    const size_t first = line.find(' '), second = line.find(' ', first + 1);
    if (second == std::string::npos) break;
    needs.push_back(
        {line.substr(0, first), line.substr(first + 1, second - first - 1), line.substr(second + 1)});
  }
  return needs;
}

}  // namespace holdfast
