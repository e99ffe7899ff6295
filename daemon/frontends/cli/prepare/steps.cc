#include "frontends/cli/prepare/steps.h"

#include <sys/stat.h>
#include <filesystem>

#include "base/io/file_io.h"
#include "base/io/read_file.h"
#include "base/io/user_file.h"
#include "base/strings.h"
#include "base/text/shell_word.h"
#include "base/text/utf8.h"

namespace holdfast::cli::prepare {
namespace {

// systemd gives PostgreSQL an hour to stop.
constexpr Duration step_timeout = Duration::seconds(4000), copy_timeout = Duration::seconds(7 * 86400);
constexpr std::string_view report_prefix = "holdfast-";

std::filesystem::path steps_file(const ops::Template& source, const std::string& name) {
  return std::filesystem::path(source.file).parent_path() / "steps" / (name + ".sh");
}

// Fails if a user other than root can change or replace the file.
Result<std::string> read_trusted(const std::filesystem::path& file) {
  for (auto path = file; path.has_relative_path(); path = path.parent_path()) {
    struct stat found {};
    if (lstat(path.c_str(), &found) != 0) return file_error("read", path);
    if (found.st_uid != 0 || (found.st_mode & (S_IWGRP | S_IWOTH)) != 0)
      return fail(
          ErrorCode::permission,
          fmt::format("the steps run as root, but {} is a symbolic link or another user can change it",
                      path.string()),
          0,
          fmt::format("Check its contents, then run: chown root {0} && chmod go-w {0}",
                      shell_word(path.string())));
  }
  return read_text(file);
}

Result<StepReport> report_of(const ops::ProgramResult& result, const std::string& node,
                             const std::string& step) {
  StepReport values;
  std::string messages;
  for (const auto& line : split(result.output, '\n')) {
    const size_t space = line.find(' ');
    if (line.starts_with(report_prefix) && space != std::string::npos)
      values[line.substr(0, space).substr(report_prefix.size())] = in_one_line(line.substr(space + 1));
    else
      append_item(messages, " ", line);
  }
  if (values.contains("error"))
    return fail(ErrorCode::conflict, fmt::format("on {}, {}", node, values["error"]), 0, values["hint"]);
  if (result.exit_code == 0 && values["finished"] == step) return values;
  return fail(
      ErrorCode::io,
      with_reason(fmt::format("the step '{}' failed on {} with status {}", step, node, result.exit_code),
                  in_one_line(messages, 1000)),
      0, "Correct the cause, and repeat the command");
}

}  // namespace

bool has_steps(const ops::Template& source) {
  std::error_code missing;
  return std::filesystem::exists(steps_file(source, source.name), missing);
}

bool admits_clients(const ops::Template& source) {
  return read_file(steps_file(source, source.name)).value_or("").find("\nadmit_clients()") !=
         std::string::npos;
}

Status Steps::load() {
  for (const auto& source : ops::all_templates()) {
    if (!has_steps(source)) continue;
    HOLDFAST_TRY(const auto own, read_trusted(steps_file(source, source.name)));
    HOLDFAST_TRY(const auto common, read_trusted(steps_file(source, "common")));
    script_ = own + "\n" + common;
    HOLDFAST_TRY(const auto found, run(service_.nodes.front(), "detect"));
    if (found.contains("supported")) return {};
  }
  return fail(ErrorCode::unsupported, "no installed template can move the data of the unit " + service_.unit,
              0, "Show the manual steps with: holdfast group prepare " + shell_word(service_.group));
}

Result<StepReport> Steps::run(const std::string& node, const std::string& step,
                              const std::string& argument) const {
  const bool is_local = node == service_.nodes.front();
  const char* local_role = service_.is_online ? "running" : "source";
  // Variables such as PGPORT and MYSQL_HOME would change the results.
  std::vector<std::string> words{"env", "-i", "PATH=/usr/sbin:/usr/bin:/sbin:/bin:/usr/libexec", "LC_ALL=C"};
  words.insert(words.end(), {"bash", "--norc", "-c", script_, "steps", step, service_.unit, service_.group,
                             node, is_local ? local_role : "standby", service_.mount_point, service_.address,
                             clients_, argument, service_.data_directory_command});
  const auto result = context_.environment.run(is_local ? words : remote_.command(node, words),
                                               step == "copy" ? copy_timeout : step_timeout);
  return report_of(result, node, step);
}

Result<std::vector<StepReport>> Steps::run_everywhere(const std::string& step,
                                                      const std::string& argument) const {
  std::vector<StepReport> reports;
  for (const auto& node : service_.nodes) {
    HOLDFAST_TRY(auto values, run(node, step, argument));
    reports.push_back(std::move(values));
  }
  return reports;
}

}  // namespace holdfast::cli::prepare
