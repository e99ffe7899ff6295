#include "mount_options.h"

#include <sys/mount.h>

#include <algorithm>
#include <iterator>
#include <sstream>

namespace holdfast::files {
namespace {

struct Known {
  const char* name;
  unsigned long set, clear;
};
constexpr unsigned long users = MS_NOEXEC | MS_NOSUID | MS_NODEV, owners = MS_NOSUID | MS_NODEV;

constexpr Known known[] = {
    {"ro", MS_RDONLY, 0},
    {"rw", 0, MS_RDONLY},
    {"noatime", MS_NOATIME, 0},
    {"atime", 0, MS_NOATIME},
    {"nodiratime", MS_NODIRATIME, 0},
    {"diratime", 0, MS_NODIRATIME},
    {"relatime", MS_RELATIME, 0},
    {"norelatime", 0, MS_RELATIME},
    {"strictatime", MS_STRICTATIME, 0},
    {"nostrictatime", 0, MS_STRICTATIME},
    {"nodev", MS_NODEV, 0},
    {"dev", 0, MS_NODEV},
    {"nosuid", MS_NOSUID, 0},
    {"suid", 0, MS_NOSUID},
    {"noexec", MS_NOEXEC, 0},
    {"exec", 0, MS_NOEXEC},
    {"sync", MS_SYNCHRONOUS, 0},
    {"async", 0, MS_SYNCHRONOUS},
    {"dirsync", MS_DIRSYNC, 0},
    {"lazytime", MS_LAZYTIME, 0},
    {"nolazytime", 0, MS_LAZYTIME},
    {"iversion", MS_I_VERSION, 0},
    {"noiversion", 0, MS_I_VERSION},
    {"silent", MS_SILENT, 0},
    {"loud", 0, MS_SILENT},
    {"nosymfollow", MS_NOSYMFOLLOW, 0},
    {"symfollow", 0, MS_NOSYMFOLLOW},
    {"user", users, 0},
    {"users", users, 0},
    {"owner", owners, 0},
    {"group", owners, 0},
};

// For mount(8) and systemd, who read the same words in fstab; the kernel knows none of them.
constexpr const char* for_others[] = {"defaults", "auto",    "noauto",       "nofail",  "_netdev",
                                      "nouser",   "nousers", "noowner",      "nogroup", "mand",
                                      "nomand",   "comment", "X-mount.mkdir"};

bool is_for_others(const std::string& item) {
  const std::string name = item.substr(0, item.find('='));
  // Others of mount(8) itself would be missed: X-mount.subdir.
  return name.starts_with("x-") || (name.starts_with("X-") && !name.starts_with("X-mount.")) ||
         std::find(std::begin(for_others), std::end(for_others), name) != std::end(for_others);
}

}  // namespace

bool MountOptions::read_only() const {
  return (flags & MS_RDONLY) != 0;
}

MountOptions parse_mount_options(const std::string& text) {
  MountOptions out;
  std::stringstream items(text);
  for (std::string item; std::getline(items, item, ',');) {
    if (item.empty() || is_for_others(item)) continue;
    bool found = false;
    for (const auto& k : known) {
      if (item != k.name) continue;
      out.flags = (out.flags | k.set) & ~k.clear;
      found = true;
    }
    if (!found) out.data += (out.data.empty() ? "" : ",") + item;
  }
  return out;
}

}  // namespace holdfast::files
