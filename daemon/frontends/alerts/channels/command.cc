#include "frontends/alerts/channels/command.h"

#include <cstdio>
#include <cstdlib>

#include "base/io/file_io.h"

namespace holdfast::alerts {
namespace {

constexpr Duration command_timeout = Duration::seconds(30);
constexpr const char* proxy_variables[] = {"http_proxy", "https_proxy", "HTTPS_PROXY", "all_proxy",
                                           "ALL_PROXY",  "no_proxy",    "NO_PROXY"};

}  // namespace

Result<std::string> run_command(const Command& command, const KeepWaiting& keep_waiting) {
  auto variables = command.environment;
  variables.emplace("PATH", "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin");
  for (const char* name : proxy_variables)
    if (const char* value = getenv(name)) variables.emplace(name, value);
  ProgramOptions options{{}, command.input, {}};
  for (const auto& [name, value] : variables) options.environment.push_back(name + "=" + value);
  HOLDFAST_TRY(const auto outcome, run_program(command.argv, command_timeout, keep_waiting, options));
  if (outcome.exit_code == 0) return outcome.output;
  return fail(ErrorCode::io, with_reason(fmt::format("{} exited with {}", command.argv[0], outcome.exit_code),
                                         trim(outcome.output)));
}

Status with_private_file(const std::string& name, const std::string& content,
                         const std::function<Status(const std::string& directory)>& use) {
  std::string directory = "/dev/shm/holdfast-alert.XXXXXX";
  if (mkdtemp(directory.data()) == nullptr) return file_error("create", directory);
  Status used = replace_file(directory + "/" + name, content, 0600);
  if (used) used = use(directory);
  if (const Status removed = remove_tree(directory); !removed)
    fprintf(stderr, "%s, ignoring\n", removed.error().text().c_str());
  return used;
}

std::string quoted_value(const std::string& value) {
  return '"' + replace_all(replace_all(value, "\\", "\\\\"), "\"", "\\\"") + '"';
}

std::string replace_all(std::string text, std::string_view from, std::string_view to) {
  for (size_t at = text.find(from); at != std::string::npos; at = text.find(from, at + to.size()))
    text.replace(at, from.size(), to);
  return text;
}

}  // namespace holdfast::alerts
