#include "base/packages/packages.h"

#include <sys/stat.h>

#include <mutex>
#include <optional>

#include "base/process/process.h"
#include "base/strings.h"
#include "base/time/clock.h"

namespace holdfast::packages {
namespace {

// dpkg writes each change to the journal, and sometimes merges the journal into the status file.
constexpr const char* status_file = "/var/lib/dpkg/status";
constexpr const char* journal_directory = "/var/lib/dpkg/updates";
constexpr Duration query_timeout = Duration::seconds(5);
constexpr int query_attempts = 3;

Duration modified_at(const char* path) {
  struct stat about {};
  return stat(path, &about) == 0 ? Duration::seconds(about.st_mtim.tv_sec) + Duration{about.st_mtim.tv_nsec}
                                 : Duration{};
}

// Returns the lines that dpkg-query prints. A merge during the query can hide the journal, so the query is
// then repeated.
Result<std::vector<std::string>> query(std::vector<std::string> arguments, int exit_code_max) {
  arguments.insert(arguments.begin(), "dpkg-query");
  for (int attempt = 1;; ++attempt) {
    std::string output;
    const Duration merged_at = modified_at(status_file);
    HOLDFAST_TRY(const auto outcome,
                 run_program(arguments, query_timeout, {},
                             {.environment = {"LC_ALL=C"},
                              .on_output = [&](std::string_view part) { output += part; }}));
    if (outcome.exit_code <= exit_code_max && modified_at(status_file) == merged_at)
      return split(output, '\n');
    if (attempt == query_attempts)
      return fail(ErrorCode::io,
                  fmt::format("Cannot read the package database: dpkg-query exited with status {}",
                              outcome.exit_code),
                  0, "Check it with: dpkg --audit");
  }
}

State state_of(const std::string& status, const std::string& error_flag, bool is_configured_version) {
  if (status == "unpacked" || status == "half-installed") return State::being_replaced;
  if (status != "half-configured") return State::configured;
  return error_flag == "ok" && is_configured_version ? State::in_script : State::being_replaced;
}

// With a merged /usr, dpkg knows a file only by the path that its package uses.
std::string other_spelling(const std::string& path) {
  return path.starts_with("/usr/") ? path.substr(4) : "/usr" + path;
}

std::string as_pattern(const std::string& path) {
  std::string pattern;
  for (const char c : path) {
    if (std::string_view("*?[\\").find(c) != std::string_view::npos) pattern += '\\';
    pattern += c;
  }
  return pattern;
}

// Holds the answers for one state of the database.
struct Cache {
  std::mutex mutex;
  Duration valid_for;
  std::optional<Packages> packages;
  Owners owners;  // The name is empty for a path without a package.

  // Two changes in quick succession can have the same time, so a very new state is not cached.
  void drop_if_outdated() {
    const Duration changed = last_change(), age = read_clock(CLOCK_REALTIME) - changed;
    if (changed == valid_for) return;
    valid_for = age >= Duration{} && age < Duration::milliseconds(50) ? Duration{} : changed;
    packages.reset();
    owners.clear();
  }
};

// A detached thread may use the cache while the process exits.
Cache& shared_cache() {
  static auto* const cache = new Cache();
  return *cache;
}

}  // namespace

Duration last_change() {
  return std::max(modified_at(status_file), modified_at(journal_directory));
}

Result<Packages> installed() {
  if (last_change() == Duration{}) return Packages();
  Cache& cache = shared_cache();
  const std::lock_guard lock(cache.mutex);
  cache.drop_if_outdated();
  if (cache.packages) return *cache.packages;
  HOLDFAST_TRY(
      const auto lines,
      query(
          {"-W", "-f",
           R"(${binary:Package}\t${Version}\t${Config-Version}\t${db:Status-Eflag}\t${db:Status-Status}\n)"},
          0));
  Packages all;
  for (const auto& line : lines)
    if (const auto fields = split(line, '\t'); fields.size() == 5 && fields[4] != "config-files")
      all[fields[0]] = {fields[1], state_of(fields[4], fields[3], fields[1] == fields[2])};
  return *(cache.packages = std::move(all));
}

Result<Owners> owners_of(const std::vector<std::string>& paths) {
  if (last_change() == Duration{}) return Owners();
  Cache& cache = shared_cache();
  const std::lock_guard lock(cache.mutex);
  cache.drop_if_outdated();
  std::vector<std::string> arguments{"-S"};
  for (const auto& path : paths)
    if (path.starts_with('/') && !cache.owners.contains(path))
      arguments.insert(arguments.end(), {as_pattern(path), as_pattern(other_spelling(path))});
  if (arguments.size() > 1) {
    HOLDFAST_TRY(const auto lines, query(std::move(arguments), 1));
    // The lines read "PACKAGE[, PACKAGE]: PATH". Diversions and errors have a space in their first name.
    for (const auto& line : lines) {
      const size_t path_at = line.find(": /");
      const std::string name = line.substr(0, std::min(path_at, line.find(',')));
      if (path_at == std::string::npos || name.find(' ') != std::string::npos) continue;
      const std::string path = line.substr(path_at + 2);
      cache.owners[path] = cache.owners[other_spelling(path)] = name;
    }
  }
  Owners found;
  for (const auto& path : paths)
    if (const std::string& name = cache.owners[path]; !name.empty()) found[path] = name;
  return found;
}

}  // namespace holdfast::packages
