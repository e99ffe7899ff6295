#include "resources/common/systemd/words.h"

#include "base/system/libc.h"
#include "base/text/shell_word.h"
#include "base/unit_type.h"

#include <string.h>

#include <map>

namespace holdfast::units {
namespace {

std::string signal_name(int number) {
  const char* name = signal_abbreviation(number);
  return std::to_string(number) + (name != nullptr ? std::string(" (") + name + ")" : "");
}

std::string how_main_ended(const Unit& unit) {
  if (unit.exit_code == CLD_EXITED)
    return fmt::format("the main process exited with status {}", unit.exit_status);
  if (unit.exit_code == CLD_KILLED || unit.exit_code == CLD_DUMPED)
    return fmt::format("the main process was killed by signal {}{}", signal_name(unit.exit_status),
                       unit.exit_code == CLD_DUMPED ? " and left a core dump" : "");
  return "";
}

// A unit whose ExecStart= begins with "-" has the result "success" even after a crash.
std::string why_ended_without_failure(const Unit& unit) {
  if (unit.job != 0) return "the unit was stopped outside the cluster";
  if (unit.exit_code == CLD_EXITED && unit.exit_status == 0)
    return "the main process exited successfully. If that is intended, set RemainAfterExit=yes in the unit";
  const std::string main = how_main_ended(unit);
  return main.empty() ? "systemd does not report why the service has stopped" : main;
}

}  // namespace

Result<std::string> unit_name(const std::string& text) {
  if (!unit_can_be_resource(text))
    return fail(
        ErrorCode::invalid_argument,
        fmt::format("Cannot use Unit '{}': only services and timers can be resources, not units of type {}",
                    text, unit_type(text)));
  const std::string suffix = fmt::format(".{}", unit_type(text));
  std::string name = text.ends_with(suffix) ? text : text + suffix;
  const std::string allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789:-_.\\@";
  size_t at = name.find('@');
  if (name.size() >= 256 || name.find_first_not_of(allowed) != std::string::npos || at == 0 || name == suffix)
    return fail(ErrorCode::invalid_argument,
                fmt::format("Cannot use Unit '{}': this is not a valid unit name", text));
  if (at != std::string::npos && name.substr(at) == "@" + suffix)
    return fail(ErrorCode::invalid_argument,
                fmt::format("Cannot use Unit '{}': this is a template. Name an instance, such as {}main{}",
                            text, name.substr(0, at + 1), suffix));
  return name;
}

Status usable(const Unit& unit) {
  if (unit.load == "loaded") return {};
  if (unit.load == "not-found")
    return fail(ErrorCode::not_found, fmt::format("the unit {} does not exist on this node", unit.name), 0,
                fmt::format("Install the unit, or remove this node from PossibleOwners. On a node that has "
                            "the unit, show it with: systemctl cat {}",
                            shell_word(unit.name)));
  if (unit.load == "masked")
    return fail(ErrorCode::permission, fmt::format("the unit {} is masked on this node", unit.name), 0,
                fmt::format("Run: systemctl unmask {}", shell_word(unit.name)));
  return fail(ErrorCode::invalid_argument,
              fmt::format("systemd cannot load the unit {} ({})", unit.name, unit.load), 0,
              fmt::format("Find the cause with: systemctl status {}", shell_word(unit.name)));
}

Status not_at_boot(const Unit& unit, const std::vector<std::string>& chain) {
  if (chain.empty()) return {};
  if (chain.size() == 1 || unit.file_state == "enabled")
    return fail(
        ErrorCode::conflict,
        fmt::format("the unit {} is enabled, so it would start at boot outside the cluster", unit.name), 0,
        fmt::format("Run: systemctl disable {}", shell_word(unit.name)));
  std::string by = join(chain, ", which is started by ");
  return fail(ErrorCode::conflict,
              fmt::format("the unit {} would start at boot outside the cluster, because it is started by {}",
                          unit.name, by),
              0,
              fmt::format("Remove the dependency on {}, or run: systemctl disable {}", unit.name,
                          shell_word(chain.front())));
}

std::string what_happened(const Unit& unit) {
  const std::map<std::string, std::string> reasons = {
      {"resources", "systemd could not set up its resources"},
      {"protocol", "the service did not behave as its Type= requires"},
      {"timeout", "the service exceeded a timeout of its unit"},
      {"watchdog", "the service missed its watchdog timeout"},
      {"oom-kill", "the kernel killed the service because memory ran out"},
      {"start-limit-hit", "the service was started too often in a short time"},
      {"dependency",
       fmt::format("a required unit did not start, see systemctl list-dependencies {}", unit.name)},
      {"exec-condition", "the ExecCondition= of the unit was not met"},
  };
  std::string why;
  auto reason = reasons.find(unit.result);
  if (is_up(unit.active)) {
    why = "exited, and systemd restarted it because of Restart=";
  } else if (unit.result == "success" && !unit.condition) {
    why = "was not started, because a Condition of its unit is not met";
  } else if (unit.result == "success" && unit.active == "activating") {
    why = fmt::format("is still starting ({})", unit.sub);
  } else if (unit.result == "success") {
    why = fmt::format("is not active ({}, {}): {}", unit.active, unit.sub, why_ended_without_failure(unit));
  } else {
    why = "failed: " + (reason != reasons.end() ? reason->second : std::string());
    std::string main = how_main_ended(unit);
    if (!main.empty()) why += (reason != reasons.end() ? "; " : "") + main;
    if (main.empty() && reason == reasons.end()) why += "one of its commands failed";
    why += " (Result=" + unit.result + ")";
  }
  return fmt::format("{} {}. See: journalctl -u {}", unit.name, why, unit.name);
}

}  // namespace holdfast::units
