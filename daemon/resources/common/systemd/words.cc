#include "resources/common/systemd/words.h"

#include "base/text/shell_word.h"

#include <string.h>

#include <map>

namespace holdfast::units {
namespace {

std::string signal_name(int number) {
  const char* name = sigabbrev_np(number);
  return std::to_string(number) + (name != nullptr ? std::string(" (") + name + ")" : "");
}

std::string how_main_ended(const Unit& unit) {
  if (unit.exit_code == CLD_EXITED)
    return fmt::format("its main process exited with status {}", unit.exit_status);
  if (unit.exit_code == CLD_KILLED || unit.exit_code == CLD_DUMPED)
    return fmt::format("its main process was killed by signal {}{}", signal_name(unit.exit_status),
                       unit.exit_code == CLD_DUMPED ? " and left a core dump" : "");
  return "";
}

}  // namespace

Result<std::string> service_name(const std::string& text) {
  std::string name = text;
  size_t dot = text.rfind('.');
  std::string suffix = dot == std::string::npos ? "" : text.substr(dot);
  for (const char* other : {".socket", ".target", ".mount", ".automount", ".swap", ".timer", ".path",
                            ".slice", ".scope", ".device"})
    if (suffix == other)
      return fail(ErrorCode::invalid_argument,
                  fmt::format("Unit = '{}': only services can be resources, not units of type {}", text,
                              suffix.substr(1)));
  if (suffix != ".service") name += ".service";
  const std::string allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789:-_.\\@";
  size_t at = name.find('@');
  if (name.size() >= 256 || name.find_first_not_of(allowed) != std::string::npos || at == 0 ||
      name == ".service")
    return fail(ErrorCode::invalid_argument, "Unit = '" + text + "' cannot be the name of a unit");
  if (at != std::string::npos && name.substr(at) == "@.service")
    return fail(ErrorCode::invalid_argument,
                fmt::format("Unit = '{}' is a template: name an instance of it, such as {}main.service", text,
                            name.substr(0, at + 1)));
  return name;
}

Status usable(const Unit& unit) {
  if (unit.load == "loaded") return {};
  if (unit.load == "not-found")
    return fail(
        ErrorCode::not_found, "the unit " + unit.name + " does not exist on this node", 0,
        "take the node out of PossibleOwners, or install what a node that has it shows: systemctl cat " +
            shell_word(unit.name));
  if (unit.load == "masked")
    return fail(ErrorCode::permission, "the unit " + unit.name + " is masked on this node", 0,
                "systemctl unmask " + shell_word(unit.name));
  return fail(ErrorCode::invalid_argument,
              fmt::format("systemd cannot load the unit {} ({})", unit.name, unit.load), 0,
              "systemctl status " + shell_word(unit.name) + " says why");
}

Status not_at_boot(const Unit& unit, const std::vector<std::string>& chain) {
  if (chain.empty()) return {};
  if (chain.size() == 1 || unit.file_state == "enabled")
    return fail(ErrorCode::conflict,
                "the unit " + unit.name +
                    " is enabled: it would start at every boot of this node, beside the cluster",
                0, "systemctl disable " + shell_word(unit.name));
  std::string by = join(chain, ", which is started by ");
  return fail(
      ErrorCode::conflict,
      fmt::format(
          "the unit {} would start at every boot of this node, beside the cluster: it is started by {}",
          unit.name, by),
      0,
      fmt::format("systemctl disable {}, or take {} out of what that starts", shell_word(chain.front()),
                  unit.name));
}

std::string what_happened(const Unit& unit) {
  const std::map<std::string, std::string> reasons = {
      {"resources", "systemd could not give it what it needs"},
      {"protocol", "it did not do what its Type= promises"},
      {"timeout", "it took longer than its unit allows"},
      {"watchdog", "it did not tell its watchdog that it is alive"},
      {"oom-kill", "the kernel killed it for want of memory"},
      {"start-limit-hit", "it was started too often in a short time"},
      {"dependency", "a unit that it needs did not start, see systemctl list-dependencies " + unit.name},
      {"exec-condition", "its ExecCondition= said no"},
  };
  std::string why;
  auto reason = reasons.find(unit.result);
  if (is_up(unit.active)) {
    why = "ended, and was started again by its own Restart=";
  } else if (unit.result == "success" && !unit.condition) {
    why = "was not started, since a Condition of its unit does not hold";
  } else if (unit.result == "success" && unit.active == "activating") {
    why = "is still starting (" + unit.sub + ")";
  } else if (unit.result == "success") {
    why = fmt::format(
        "is not active ({}, {}): {}", unit.active, unit.sub,
        unit.exit_code == CLD_EXITED && unit.exit_status == 0
            ? "its main process ended by itself; for one that should, set RemainAfterExit=yes in the unit"
            : "it was stopped outside the cluster");
  } else {
    why = "failed: " + (reason != reasons.end() ? reason->second : std::string());
    std::string main = how_main_ended(unit);
    if (!main.empty()) why += (reason != reasons.end() ? "; " : "") + main;
    if (main.empty() && reason == reasons.end()) why += "one of its commands did";
    why += " (Result=" + unit.result + ")";
  }
  return fmt::format("{} {}. See: journalctl -u {}", unit.name, why, unit.name);
}

}  // namespace holdfast::units
