#include "service/logins/boot_logins.h"
#include <systemd/sd-login.h>
#include <map>
#include "base/strings.h"
#include "base/text/utf8.h"

namespace holdfast {
namespace {

// Exit codes of iscsiadm(8).
constexpr int iscsi_session_exists = 15, iscsi_no_records = 21;

std::string first_lines(const ProgramOutcome& outcome) {
  std::string text;
  for (const auto& line : split(outcome.output, '\n'))
    if (!trim(line).empty()) append_item(text, "; ", trim(line));
  return to_utf8(text, 400);
}

std::string failure_of(const std::string& program, const ProgramOutcome& outcome) {
  return with_reason(fmt::format("{} exited with {}", program, outcome.exit_code), first_lines(outcome));
}

BootLogin iscsi_login(std::map<std::string, std::string>& record) {
  const std::string &target = record["node.name"], &address = record["node.conn[0].address"],
                    &interface = record["iface.iscsi_ifacename"];
  const std::string portal = (address.find(':') == std::string::npos ? address : "[" + address + "]") + ":" +
                             record["node.conn[0].port"];
  return {fmt::format("iSCSI target {} at {}{}", target, portal,
                      interface == "default" ? "" : " on " + interface),
          {"iscsiadm", "-m", "node", "-T", target, "-p", portal, "-I", interface, "--login"}};
}

}  // namespace

Result<std::vector<BootLogin>> iscsi_boot_logins(const ProgramRunner& run) {
  std::vector<BootLogin> logins;
  const auto shown = run({"iscsiadm", "-m", "node", "-o", "show"});
  if (shown ? shown->exit_code == iscsi_no_records : shown.error().code == ErrorCode::not_found)
    return logins;
  if (!shown) return fail(shown.error());
  if (shown->exit_code != 0) return fail(ErrorCode::io, failure_of("iscsiadm", *shown));
  std::map<std::string, std::string> record;
  for (const auto& line : split(shown->output, '\n')) {
    if (const size_t equals = line.find(" = "); equals != std::string::npos)
      record[line.substr(0, equals)] = line.substr(equals + 3);
    if (!line.starts_with("# END RECORD")) continue;
    if (record["node.startup"] == "automatic" || record["node.conn[0].startup"] == "automatic")
      logins.push_back(iscsi_login(record));
    record.clear();
  }
  return logins;
}

Result<std::vector<BootLogin>> nvme_boot_logins(const ProgramRunner& run) {
  HOLDFAST_TRY(const auto unit, run({"systemctl", "is-enabled", "nvmf-autoconnect.service"}));
  std::vector<BootLogin> logins;
  if (unit.exit_code == 0) logins.push_back({"the NVMe targets in /etc/nvme", {"nvme", "connect-all"}});
  return logins;
}

Status log_in(const BootLogin& login, const ProgramRunner& run) {
  const std::string& program = login.command.front();
  HOLDFAST_TRY(const auto outcome, run(login.command));
  // `nvme connect-all` exits with 0 even if it reaches no target.
  if (outcome.exit_code == 0 && program == "nvme" && outcome.output.find("Failed to") != std::string::npos)
    return fail(ErrorCode::io, first_lines(outcome));
  if (outcome.exit_code == 0 || (program == "iscsiadm" && outcome.exit_code == iscsi_session_exists))
    return {};
  return fail(ErrorCode::io, failure_of(program, outcome));
}

bool is_started_by_boot() {
  char* unit = nullptr;
  const bool is_service = sd_pid_get_unit(0, &unit) >= 0 && std::string_view(unit) == "holdfastd.service";
  free(unit);
  return is_service;
}

}  // namespace holdfast
