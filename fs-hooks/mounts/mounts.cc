#include "fs-hooks/mounts/mounts.h"

#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <cstdio>
#include <filesystem>
#include <fstream>
#include <map>
#include <sstream>

#include "base/process/process.h"

namespace holdfast::fs {
namespace {

bool has_option(const std::string& options, const std::string& wanted) {
  return ("," + options + ",").find("," + wanted + ",") != std::string::npos;
}

std::string namespace_of(pid_t pid) {
  char text[64];
  std::string path = "/proc/" + (pid == 0 ? std::string("self") : std::to_string(pid)) + "/ns/mnt";
  ssize_t n = readlink(path.c_str(), text, sizeof text);
  return n > 0 ? std::string(text, static_cast<size_t>(n)) : "";
}

}  // namespace

std::string unescape(const std::string& text) {
  std::string out;
  for (size_t i = 0; i < text.size(); ++i) {
    auto digit = [&](size_t at) { return at < text.size() && text[at] >= '0' && text[at] <= '7'; };
    if (text[i] == '\\' && digit(i + 1) && digit(i + 2) && digit(i + 3)) {
      out += static_cast<char>((text[i + 1] - '0') * 64 + (text[i + 2] - '0') * 8 + (text[i + 3] - '0'));
      i += 3;
    } else {
      out += text[i];
    }
  }
  return out;
}

std::vector<Mount> parse_mountinfo(const std::string& text) {
  std::vector<Mount> out;
  for (auto& line : split(text, '\n')) {
    size_t dash = line.find(" - ");
    if (dash == std::string::npos) continue;
    std::stringstream front(line.substr(0, dash)), back(line.substr(dash + 3));
    std::string device, root, point, super_options;
    Mount mount;
    if (!(front >> mount.id >> mount.parent >> device >> root >> point) ||
        !(back >> mount.type >> mount.source >> super_options))
      continue;
    auto number = parse_device_number(device);
    if (!number) continue;
    mount.device = *number;
    mount.root = unescape(root);
    mount.mount_point = unescape(point);
    mount.source = unescape(mount.source);
    mount.options = unescape(super_options);
    mount.read_only = has_option(super_options, "ro");
    out.push_back(std::move(mount));
  }
  return out;
}

std::vector<Mount> read_mounts(pid_t pid) {
  std::ifstream file("/proc/" + (pid == 0 ? std::string("self") : std::to_string(pid)) + "/mountinfo");
  std::stringstream text;
  text << file.rdbuf();
  return parse_mountinfo(text.str());
}

std::string real_path(const std::string& path) {
  std::string plain = path;
  while (plain.size() > 1 && plain.back() == '/') plain.pop_back();
  for (const auto& mount : read_mounts())
    if (mount.mount_point == plain) return plain;
  std::error_code error;
  const std::string real = std::filesystem::weakly_canonical(plain, error);
  return error ? plain : real;
}

std::vector<ForeignMount> read_foreign_mounts() {
  std::string own = namespace_of(0);
  std::map<std::string, pid_t> others;
  for (pid_t pid : all_processes())
    if (std::string name = namespace_of(pid); !name.empty() && name != own) others.emplace(name, pid);
  std::vector<ForeignMount> out;
  for (const auto& [name, pid] : others)
    for (auto& mount : read_mounts(pid)) out.push_back({pid, std::move(mount)});
  return out;
}

std::vector<ForeignMount> find_foreign_mounts(dev_t device) {
  auto out = read_foreign_mounts();
  std::erase_if(out, [&](const ForeignMount& m) { return m.mount.device != device; });
  return out;
}

std::string device_number_text(dev_t device) {
  return std::to_string(major(device)) + ":" + std::to_string(minor(device));
}

Result<dev_t> parse_device_number(const std::string& text) {
  unsigned major_number = 0, minor_number = 0;
  char rest = 0;
  if (sscanf(text.c_str(), "%u:%u%c", &major_number, &minor_number, &rest) != 2)
    return fail(ErrorCode::invalid_argument, fmt::format("'{}' is not a device number", text));
  return makedev(major_number, minor_number);
}

Result<dev_t> block_device_number(const std::string& path) {
  struct stat s {};
  if (stat(path.c_str(), &s) != 0)
    return fail(ErrorCode::not_found, fmt::format("Cannot find device {}", path), errno);
  if (!S_ISBLK(s.st_mode))
    return fail(ErrorCode::invalid_argument, fmt::format("{} is not a block device", path));
  return s.st_rdev;
}

}  // namespace holdfast::fs
