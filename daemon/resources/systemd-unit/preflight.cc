#include "preflight.h"

#include "base/io/fingerprint.h"
#include "base/published_names.h"
#include "base/system/distribution.h"
#include "base/text/shell_word.h"
#include "base/time/clock.h"
#include "package_update.h"
#include "processes.h"
#include "resources/common/process/command_line.h"
#include "resources/common/systemd/boot.h"
#include "resources/common/systemd/needs.h"
#include "resources/common/systemd/words.h"
#include "sdk/preflight.h"
#include "service_needs.h"
#include "timer.h"

namespace holdfast {
namespace {

constexpr Duration time_limit = Duration::seconds(3);

Status has_its_needs(const sdk::Context& context, const std::string& name) {
  HOLDFAST_TRY(const units::Needs needs, units::read_needs(name, time_limit));
  RETURN_IF_ERROR(sdk::user_known(needs.user));
  RETURN_IF_ERROR(sdk::group_known(needs.group));
  for (const auto& program : needs.programs) RETURN_IF_ERROR(sdk::installed(context, program));
  for (const auto& path : needs.paths) RETURN_IF_ERROR(sdk::present(context, path));
  for (const auto& required : needs.units) {
    HOLDFAST_TRY(const units::Unit unit, units::read_unit(required, time_limit));
    if (unit.load != "loaded")
      return fail(ErrorCode::not_found, fmt::format("{} requires {}, which is {}", name, required, unit.load),
                  0, units::usable(unit).error().hint);
  }
  return {};
}

std::string config_difference(const sdk::Context& context) {
  const auto here = fingerprint_of_files(context.list("ConfigFiles"));
  if (!here) return here.error().text();
  if (context.list("ConfigFiles").empty()) return {};
  return config_files_problem(context.of_owner(published_name::config_files), *here,
                              context.text("Group", "GROUP"));
}

// The unit file of a package may change with each version, so such a difference is only a note.
Result<std::string> unit_difference(const sdk::Context& context, const std::string& service,
                                    const std::string& timer, std::vector<std::string>* notes) {
  HOLDFAST_TRY(const bool compares, context.boolean("CompareFiles", true));
  const std::string owners = context.of_owner(published_name::unit_files);
  if (!compares || owners.empty()) return "";
  const auto here = unit_fingerprint(service, timer, time_limit);
  if (!here) return here.error().text();
  std::string difference = fingerprint_difference(owners, *here);
  const std::string theirs = context.of_owner(published_name::unit_package);
  if (const std::string ours = difference.empty() ? "" : package_of_unit(service, time_limit).value_or("");
      !ours.empty() && !theirs.empty() && ours != theirs) {
    HOLDFAST_TRY(const units::Needs needs, units::read_needs(service, time_limit));
    difference = fingerprint_difference(owners, *here, needs.unit_file);
    if (notes->empty())
      notes->push_back(
          fmt::format("the unit is from {}, but the owner has {} (Update every node)", ours, theirs));
  }
  if (difference.empty()) return "";
  return fmt::format(
      "{} (Set CompareFiles=0, or make the files equal. Show the unit on each node with: systemctl cat {})",
      difference, shell_word(timer.empty() ? service : timer));
}

// Checks the packages of the service, and the needs that its owner has published.
Findings check_service(const sdk::Context& context, const std::string& unit) {
  // All units of the node share this process, whose timeout would count as a readiness problem.
  static const Instant deadline = uptime_now() + Duration::seconds(8);
  if (uptime_now() >= deadline)
    return {.notes = {"Cannot check the needs of the service: the checks of other units took too long"}};
  const auto unconfigured = files_of_unit(unit, context.of_owner(published_name::main_program), time_limit)
                                .and_then([](const auto& files) {
                                  return unconfigured_packages(files, packages::State::in_script);
                                });
  if (unconfigured && !unconfigured->empty())
    return {.problems = {{ErrorCode::busy, 0,
                          fmt::format("the update of {} has not finished", join(*unconfigured)),
                          "Wait for the package manager. If it has failed, run: dpkg --configure -a; " +
                              install_command("--reinstall " + join(*unconfigured, " "))}}};
  const std::string command = needs_command(context, unit);
  Findings findings = check_needs(needs_of_owner(context, command, unit), command, unit,
                                  context.text("Owner", "NODE"), deadline);
  if (!unconfigured) findings.notes.push_back(unconfigured.error().text());
  return findings;
}

void add_finding(std::string* answer, const std::string& text) {
  if (!text.empty() && answer->size() + text.size() + 1 < HOLDFAST_ANSWER_MAX)
    append_item(*answer, {&finding_separator, 1}, text);
}

Result<std::string> last_line_of(const std::vector<std::string>& command, const KeepWaiting& keep_waiting) {
  HOLDFAST_TRY(const auto outcome, run_program(command, Duration::seconds(30), keep_waiting));
  const std::string output = trim(outcome.output), line = output.substr(output.rfind('\n') + 1);
  if (outcome.exit_code == 0 && line.starts_with('/')) return line;
  return fail(ErrorCode::io,
              fmt::format("Cannot find the data directory: {} printed '{}' and exited with status {}",
                          command.front(), line.substr(0, 200), outcome.exit_code),
              0, "Check DataDirectoryCommand");
}

}  // namespace

Status check_data_directory(const sdk::Context& context, const KeepWaiting& keep_waiting) {
  const std::string line = context.text("DataDirectoryCommand");
  if (line.empty()) return {};
  HOLDFAST_TRY(const auto command, program::split_command_line(line));
  HOLDFAST_TRY(const auto configured, last_line_of(command, keep_waiting));
  // On a standby, a symbolic link into the shared file system has no target.
  HOLDFAST_TRY(const auto directory, last_line_of({"realpath", "-m", configured}, keep_waiting));
  const auto mount_points = context.all_provided("MountPoint", nullptr);
  for (const auto& point : mount_points)
    if ((directory + "/").starts_with(point + "/")) return {};
  return fail(ErrorCode::foreign,
              fmt::format("The data directory {} is outside the file systems of the group", directory), 0,
              mount_points.empty() ? "Add the file system to Dependencies"
                                   : fmt::format("Configure a directory below {}", mount_points.front()));
}

Status check_startable(const units::Unit& unit, Duration limit) {
  RETURN_IF_ERROR(units::usable(unit));
  HOLDFAST_TRY(const auto boot, units::started_at_boot(unit, limit));
  return units::not_at_boot(unit, boot);
}

Result<std::string> unit_fingerprint(const std::string& service, const std::string& timer, Duration limit) {
  HOLDFAST_TRY(std::string files, units::fingerprint(service, limit));
  if (timer.empty()) return files;
  HOLDFAST_TRY(const std::string more, units::fingerprint(timer, limit));
  return trim(files + " " + more);
}

Result<std::string> package_of_unit(const std::string& unit, Duration limit) {
  HOLDFAST_TRY(const units::Needs needs, units::read_needs(unit, limit));
  if (!is_installed_file(needs.unit_file) || needs.unit_file.starts_with("/etc/")) return "";
  HOLDFAST_TRY(const auto owners, packages::owners_of({needs.unit_file}));
  if (owners.empty()) return "";
  HOLDFAST_TRY(auto all, packages::installed());
  const std::string& name = owners.begin()->second;
  return fmt::format("{} {}", name, all[name].version);
}

Result<std::string> unit_preflight(const sdk::Context& context) {
  HOLDFAST_TRY(const std::string text, context.required("Unit"));
  HOLDFAST_TRY(const std::string name, units::unit_name(text));
  HOLDFAST_TRY(units::Unit unit, units::read_unit(name, time_limit));
  RETURN_IF_ERROR(check_startable(unit, time_limit));
  if (!units::has_ended(unit))
    return fail(ErrorCode::busy, fmt::format("{} is already running outside the cluster", name), 0,
                fmt::format("Run: systemctl stop {}", shell_word(name)));
  const std::string timer = name.ends_with(".timer") ? unit.name : "";
  if (!timer.empty()) {
    HOLDFAST_TRY(unit, job_of_timer(timer, time_limit));
    RETURN_IF_ERROR(check_startable(unit, time_limit));
  }
  Findings findings = timer.empty() ? check_service(context, unit.name) : Findings();
  std::string answer;
  for (const auto& problem : findings.problems) add_finding(&answer, problem.text());
  if (!answer.empty()) return fail(ErrorCode::not_found, answer);
  // The remaining findings are only warnings, because a checkpoint or another unit may create the missing
  // item.
  if (const Status has = has_its_needs(context, unit.name); !has) return has.error().text();
  add_finding(&answer, config_difference(context));
  // The mount points are unknown while the group is offline.
  if (const Status placed = context.provided("MountPoint") ? check_data_directory(context, {}) : Status();
      !placed)
    add_finding(&answer, placed.error().text());
  HOLDFAST_TRY(const std::string difference, unit_difference(context, unit.name, timer, &findings.notes));
  add_finding(&answer, difference);
  for (const auto& note : findings.notes) add_finding(&answer, note_mark + note);
  return answer;
}

}  // namespace holdfast
