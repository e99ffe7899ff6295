// A disk has two names that are valid on every node: its identity (VPD page 0x83, as /sys/block/*/device/wwid
// shows it), and the iscsi:// URL of a LUN that the kernel has not attached. A name such as /dev/sdb can mean
// a different disk on another node or after a reboot.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "base/strings.h"

namespace holdfast {

constexpr bool is_lun_url(std::string_view text) {
  return text.starts_with("iscsi://");
}

inline bool is_disk_identity(std::string_view text) {
  for (std::string_view kind : {"naa.", "eui.", "t10.", "iqn.", "uuid.", "nvme."})
    if (text.size() > kind.size() && same_letters(text.substr(0, kind.size()), kind)) return true;
  return false;
}

inline bool is_known_everywhere(std::string_view disk) {
  return is_lun_url(disk) || is_disk_identity(disk);
}

// A login is "USER%PASSWORD", or a list of named fields that starts with "user=".
inline bool starts_with_login(std::string_view rest) {
  return rest.find_first_of("%@") < rest.find('/') || rest.starts_with("user=") ||
         rest.starts_with("password=") || rest.starts_with("target_");
}

// Returns the position of the '@' in "LOGIN@PORTAL/IQN/LUN", or npos. A password can contain '@' and '/'.
inline size_t login_end(std::string_view rest) {
  if (!starts_with_login(rest)) return std::string_view::npos;
  // A target name can contain '@' too.
  const size_t before_target = rest.rfind('@', rest.substr(0, rest.rfind('/')).rfind('/'));
  return before_target != std::string_view::npos ? before_target : rest.rfind('@');
}

// Returns the URL without its scheme and login, which do not identify the LUN.
inline std::string_view without_login(std::string_view url) {
  const std::string_view rest = url.substr(url.find("//") + 2);
  const size_t at = login_end(rest);
  return at == std::string_view::npos ? rest : rest.substr(at + 1);
}

// True if the URL has a login with named fields, which releases before 0.3.0 cannot read.
inline bool has_named_login(std::string_view url) {
  if (!url.starts_with("iscsi://user=")) return false;
  return url.substr(0, url.size() - without_login(url).size()).find(",password=") != std::string_view::npos;
}

// Returns a device name for messages. The login is hidden also if the URL is malformed.
inline std::string shown_device(std::string_view device) {
  if (device.starts_with('/') || is_disk_identity(device)) return std::string(device);
  const size_t scheme = is_lun_url(device) ? device.find("//") + 2 : 0;
  const std::string_view rest = device.substr(scheme);
  if (scheme != 0 && !starts_with_login(rest)) return std::string(device);
  const size_t at = scheme != 0 ? login_end(rest) : rest.rfind('@');
  if (scheme == 0 && at == std::string_view::npos) return std::string(device);
  return std::string(device.substr(0, scheme)) + "***" + std::string(rest.substr(std::min(at, rest.size())));
}

// Splits "iscsi://[LOGIN@]ADDRESS:PORT,ADDRESS:PORT/IQN/LUN" into one URL for each portal. Returns any other
// text unchanged.
inline std::vector<std::string> each_portal(std::string_view text) {
  if (!is_lun_url(text)) return {std::string(text)};
  const std::string_view rest = without_login(text);
  const size_t slash = std::min(rest.find('/'), rest.size());
  const std::string_view login = text.substr(0, text.size() - rest.size()), path = rest.substr(slash);
  std::vector<std::string> out;
  for (size_t at = 0; at <= slash;) {
    const size_t end = std::min(rest.substr(0, slash).find(',', at), slash);
    out.push_back(std::string(login) + std::string(rest.substr(at, end - at)) + std::string(path));
    at = end + 1;
  }
  return out;
}

inline bool same_disk(std::string_view a, std::string_view b) {
  if (is_lun_url(a) != is_lun_url(b)) return false;
  if (!is_lun_url(a)) return same_letters(a, b);
  for (const auto& one : each_portal(a))
    for (const auto& other : each_portal(b))
      if (same_letters(without_login(one), without_login(other))) return true;
  return false;
}

// The iSCSI initiator name for data disks whose resource sets none. Registrations belong to it, so it never
// changes.
inline std::string default_disk_initiator(const std::string& node) {
  return "iqn.2026-11.holdfast:" + node;
}

}  // namespace holdfast
