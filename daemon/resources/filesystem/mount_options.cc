#include "mount_options.h"
#include "base/strings.h"

#include <sys/mount.h>

#include <libmount.h>
#include <cstring>
#include <iterator>

namespace holdfast::files {
namespace {

constexpr unsigned long changes_operation =
    MS_BIND | MS_MOVE | MS_REMOUNT | MS_SHARED | MS_SLAVE | MS_PRIVATE | MS_UNBINDABLE;
// These options of fstab only address mount(8) and systemd.
constexpr unsigned long harmless = MNT_MS_NOAUTO | MNT_MS_USER | MNT_MS_USERS | MNT_MS_OWNER | MNT_MS_GROUP |
                                   MNT_MS_NETDEV | MNT_MS_NOFAIL | MNT_MS_COMMENT | MNT_MS_XCOMMENT |
                                   MNT_MS_XFSTABCOMM;

unsigned long with_option(unsigned long flags, const std::string& option, int map) {
  mnt_optstr_get_flags(option.c_str(), &flags, mnt_get_builtin_optmap(map));
  return flags;
}

// An option that only mount(8) could carry out also goes to the file system, which refuses it.
bool is_for_file_system(const std::string& option) {
  char* rest = nullptr;
  mnt_split_optstr(option.c_str(), nullptr, nullptr, &rest, 0, 0);
  const bool unknown = rest != nullptr;
  free(rest);
  if (option.starts_with("X-mount.")) return !option.starts_with("X-mount.mkdir");
  return unknown || (with_option(0, option, MNT_LINUX_MAP) & changes_operation) != 0 ||
         (with_option(0, option, MNT_USERSPACE_MAP) & ~harmless) != 0;
}

}  // namespace

bool MountOptions::read_only() const {
  return (flags & MS_RDONLY) != 0;
}

MountOptions parse_mount_options(const std::string& text) {
  MountOptions out;
  std::string copy = text;
  char *next = copy.data(), *name = nullptr, *value = nullptr;
  for (size_t name_size = 0, value_size = 0;
       mnt_optstr_next_option(&next, &name, &name_size, &value, &value_size) == 0;) {
    const std::string option(name, value != nullptr ? value + value_size : name + name_size);
    if (is_for_file_system(option))
      append_item(out.data, ",", option);
    else
      out.flags = with_option(out.flags, option, MNT_LINUX_MAP) & ~static_cast<unsigned long>(MS_MANDLOCK);
  }
  // libmount stops at an unbalanced quote. The kernel reports it.
  if (const char* rest = next + strspn(next, ","); *rest != 0) append_item(out.data, ",", std::string(rest));
  return out;
}

}  // namespace holdfast::files
