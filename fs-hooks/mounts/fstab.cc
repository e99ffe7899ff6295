#include "fs-hooks/mounts/fstab.h"

#include <libmount.h>
#include <cstring>
#include <functional>
#include <memory>

#include "base/io/read_file.h"
#include "fs-hooks/mounts/device_tag.h"
#include "fs-hooks/mounts/mounts.h"

namespace holdfast::fs {
namespace {

int first_line(const std::string& path, bool at_boot,
               const std::function<bool(const std::string& source, const std::string& target)>& fits) {
  int number = 0;
  for (auto& line : read_lines(path)) {
    ++number;
    // libmount does not keep line numbers, so each line is a table. systemd accepts a line without a type.
    const std::unique_ptr<libmnt_table, void (*)(libmnt_table*)> table(mnt_new_table(), mnt_unref_table);
    libmnt_fs* entry = nullptr;
    for (std::string text : {line + "\n", line + " auto\n"}) {
      const std::unique_ptr<FILE, int (*)(FILE*)> stream(fmemopen(text.data(), text.size(), "r"), fclose);
      if (table && stream && mnt_table_parse_stream(table.get(), stream.get(), "fstab") == 0 &&
          mnt_table_first_fs(table.get(), &entry) == 0)
        break;
    }
    if (entry == nullptr || *mnt_fs_get_target(entry) != '/') continue;
    if (at_boot && mnt_fs_get_option(entry, "noauto", nullptr, nullptr) == 0) continue;
    if (fits(mnt_fs_get_source(entry), mnt_fs_get_target(entry))) return number;
  }
  return 0;
}

// By the links of udev: no disk is read for it.
std::string device_called(std::string source) {
  source = find_tagged_device(source).value_or("");
  return source.starts_with("/dev/") ? real_path(source) : "";
}

}  // namespace

int fstab_line(const std::string& mount_point, bool at_boot, const std::string& path) {
  const std::string wanted = real_path(mount_point);
  return first_line(path, at_boot,
                    [&](const auto&, const auto& target) { return real_path(target) == wanted; });
}

int fstab_line_of_device(const std::string& device, const std::string& path) {
  return first_line(path, true, [&](const auto& source, const auto&) {
    const std::string found = device_called(source);
    return !found.empty() &&
           (found == device || found.substr(0, found.find_last_not_of("0123456789") + 1) == device);
  });
}

std::string how_to_take_out(int line) {
  return fmt::format("Run: sed -i '{}s/^/#/' /etc/fstab && systemctl daemon-reload", line);
}

}  // namespace holdfast::fs
