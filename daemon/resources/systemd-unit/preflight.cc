#include "preflight.h"

#include "base/text/shell_word.h"
#include "resources/common/process/command_line.h"
#include "resources/common/systemd/boot.h"
#include "resources/common/systemd/needs.h"
#include "resources/common/systemd/words.h"
#include "sdk/preflight.h"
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
  const auto here = units::fingerprint_of_files(context.list("ConfigFiles"));
  if (!here) return here.error().text();
  const std::string owners = context.of_owner(config_files);
  return owners.empty() || context.list("ConfigFiles").empty() ? "" : units::difference(owners, *here);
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
  // The remaining findings are only warnings, because a checkpoint or another unit may create the missing
  // item.
  if (const Status has = has_its_needs(context, unit.name); !has) return has.error().text();
  std::string doubts = config_difference(context);
  // The mount points are unknown while the group is offline.
  if (const Status placed = context.provided("MountPoint") ? check_data_directory(context, {}) : Status();
      !placed)
    append_item(doubts, ". ", placed.error().text());
  if (!doubts.empty()) return doubts;
  HOLDFAST_TRY(const bool compares, context.boolean("CompareFiles", true));
  const std::string owners = context.of_owner(unit_files);
  if (!compares || owners.empty()) return "";
  const auto here = unit_fingerprint(unit.name, timer, time_limit);
  if (!here) return here.error().text();
  const std::string difference = units::difference(owners, *here);
  return difference.empty() ? ""
                            : fmt::format(
                                  "{} (Set CompareFiles=0, or make the files equal. Show the unit on each "
                                  "node with: systemctl cat {})",
                                  difference, shell_word(name));
}

}  // namespace holdfast
