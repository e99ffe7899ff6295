#include "fs-hooks/dismount/above.h"

#include <fcntl.h>
#include <linux/loop.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <sstream>

#include "base/io/read_file.h"
#include "fs-hooks/mounts/mounts.h"
#include "fs-hooks/mounts/place.h"
#include "fs-hooks/nfs/exports.h"

namespace holdfast::fs {
namespace {

// The kernel says on which device the file behind a loop device is; its name may be gone, or another's.
void add_loops(dev_t device, std::vector<Above>* out) {
  std::error_code ignored;
  for (const auto& entry : std::filesystem::directory_iterator("/sys/block", ignored)) {
    const std::string name = entry.path().filename();
    if (!name.starts_with("loop") || !std::filesystem::exists(entry.path() / "loop", ignored)) continue;
    const std::string node = "/dev/" + name;
    const int fd = open(node.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0) continue;
    loop_info64 info{};
    const bool ours = ioctl(fd, LOOP_GET_STATUS64, &info) == 0 && info.lo_device == device;
    close(fd);
    if (auto number = block_device_number(node); ours && number)
      out->push_back({Above::Kind::loop, node, *number, ""});
  }
}

void add_swaps(const Place& place, std::vector<Above>* out) {
  for (auto& line : read_lines("/proc/swaps")) {
    std::istringstream fields(line);
    std::string path, type;
    if (fields >> path >> type && type == "file" && place.has(unescape(path)))
      out->push_back({Above::Kind::swap, unescape(path), 0, ""});
  }
}

// "rw,lowerdir=/a:/b,upperdir=/c,workdir=/d", as seen from `root`.
bool overlay_uses(const std::string& options, const Place& place, const std::string& root = "") {
  for (auto& option : split(options, ',')) {
    const size_t equals = option.find("dir=");
    if (equals == std::string::npos) continue;
    for (auto& folder : split(option.substr(equals + 4), ':'))
      if (place.has(root + folder)) return true;
  }
  return false;
}

}  // namespace

std::string Above::text() const {
  switch (kind) {
    case Kind::loop:
      return "loop device " + name;
    case Kind::swap:
      return "swap file " + name;
    case Kind::overlay:
      return "overlay on " + name;
    case Kind::exported:
      return fmt::format("NFS export of {} to {}", name, client);
  }
  return name;
}

std::vector<Above> find_above(dev_t device) {
  std::vector<Above> out;
  const Place place(device);
  for (const auto& mount : read_mounts())
    if (mount.type == "overlay" && mount.device != device && overlay_uses(mount.options, place))
      out.push_back({Above::Kind::overlay, mount.mount_point, mount.device, ""});
  // In a container, whose engine may have named the folders as they are seen here.
  for (const auto& [pid, mount] : read_foreign_mounts()) {
    auto same = [&, &mount = mount](const Above& a) { return a.device == mount.device; };
    if (mount.type != "overlay" || mount.device == device || std::any_of(out.begin(), out.end(), same))
      continue;
    if (overlay_uses(mount.options, place) ||
        overlay_uses(mount.options, place, "/proc/" + std::to_string(pid) + "/root"))
      out.push_back({Above::Kind::overlay, mount.mount_point, mount.device, ""});
  }
  for (const auto& e : find_exports(device)) out.push_back({Above::Kind::exported, e.path, 0, e.client});
  add_loops(device, &out);
  add_swaps(place, &out);
  return out;
}

}  // namespace holdfast::fs
