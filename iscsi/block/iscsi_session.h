// Reads the settings of the kernel's iSCSI sessions.
#pragma once

#include <optional>
#include <string>

namespace holdfast::disk {

struct IscsiSession {
  std::string initiator, target;
  std::string address, port;  // of the portal
  // CHAP. These are empty if the session has no such account, or if the caller is not root.
  std::string user, password, target_user, target_password;
};

// Returns the session that serves the kernel disk `path`, such as "/dev/sdb", or nothing for a disk without
// iSCSI. `sys` is /sys, or a copy in tests.
std::optional<IscsiSession> iscsi_session(const std::string& path, const std::string& sys = "/sys");

}  // namespace holdfast::disk
