// Finds the iSCSI and NVMe logins that this machine makes at boot.
#pragma once
#include <functional>
#include <string>
#include <vector>
#include "base/process/process.h"

namespace holdfast {

// The command leaves an existing session or connection alone, and changes no record.
struct BootLogin {
  std::string name;  // "iSCSI target iqn.2026-11.example:disks at 198.51.100.10:3260"
  std::vector<std::string> command;
};

// Runs a program with a deadline. Fails with not_found if the program is not installed.
using ProgramRunner = std::function<Result<ProgramOutcome>(const std::vector<std::string>& command)>;

// These functions block.
// Returns the open-iscsi records with the startup mode "automatic".
Result<std::vector<BootLogin>> iscsi_boot_logins(const ProgramRunner& run);
// Returns the command of nvmf-autoconnect.service, if that unit is enabled.
Result<std::vector<BootLogin>> nvme_boot_logins(const ProgramRunner& run);
Status log_in(const BootLogin& login, const ProgramRunner& run);

// True if this process is holdfastd.service. A holdfastd that was started in another way, for example in a
// test, is not part of the machine's boot, and must not log in.
bool is_started_by_boot();

}  // namespace holdfast
