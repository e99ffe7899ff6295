#include "fs-hooks/mounts/fstab.h"

#include <cstring>
#include <fstream>
#include <functional>
#include <sstream>

#include "fs-hooks/mounts/mounts.h"

namespace holdfast::fs {
namespace {

int first_line(const std::string& path, bool at_boot,
               const std::function<bool(const std::string& source, const std::string& target)>& fits) {
  std::ifstream file(path);
  int number = 0;
  for (std::string line; std::getline(file, line);) {
    ++number;
    std::istringstream fields(line);
    std::string source, target, type, options;
    if (!(fields >> source >> target) || source[0] == '#' || !target.starts_with("/")) continue;
    if (!fits(unescape(source), unescape(target))) continue;
    fields >> type >> options;
    if (!at_boot || ("," + options + ",").find(",noauto,") == std::string::npos) return number;
  }
  return 0;
}

// By the links of udev: no disk is read for it.
std::string device_called(std::string source) {
  std::erase(source, '"');
  for (const auto& [tag, folder] : {std::pair{"UUID=", "uuid/"},
                                    {"LABEL=", "label/"},
                                    {"PARTUUID=", "partuuid/"},
                                    {"PARTLABEL=", "partlabel/"}})
    if (source.starts_with(tag)) source.replace(0, strlen(tag), std::string("/dev/disk/by-") + folder);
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
  return "sed -i '" + std::to_string(line) + "s/^/#/' /etc/fstab && systemctl daemon-reload";
}

}  // namespace holdfast::fs
