#include "iscsi/block/multipath.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <thread>

#include "base/io/file_io.h"
#include "base/io/local_socket.h"
#include "base/io/read_file.h"
#include "base/process/process.h"
#include "base/system/distribution.h"
#include "base/text/shell_word.h"
#include "base/time/clock.h"
#include "iscsi/block/disk_name.h"
#include "kmod/user/maps.h"

namespace holdfast::disk {
namespace {

std::string kernel_name_of_node(const std::string& node) {
  return std::filesystem::path(node).filename();
}

std::string map_name(const std::string& device) {
  return attribute(block_folder(device) + "/dm/name");
}

Status ask_multipathd(const std::vector<std::string>& words, Duration limit) {
  std::vector<std::string> argv{"multipathd"};
  argv.insert(argv.end(), words.begin(), words.end());
  HOLDFAST_TRY(const auto told, run_program(argv, limit));
  if (told.exit_code == 0 && told.output.starts_with("ok")) return {};
  std::string asked = join(argv, " ");
  return fail(ErrorCode::io, "'" + asked + "' says: " + told.output.substr(0, told.output.find('\n')));
}

// Sends a uevent that holdfast.rules turns into the kernel's notice that the path has become writable.
Status announce_writable(const std::string& path) {
  const std::string file = block_folder(path) + "/uevent";
  const Descriptor uevent(open(file.c_str(), O_WRONLY | O_CLOEXEC));
  if (uevent.get() < 0) return file_error("open", file);
  return write_all(uevent.get(), "change 00000000-0000-0000-0000-000000000000 HOLDFAST=writable", file);
}

}  // namespace

// multipathd lists each disk for which it has ever created a map, as "/3600…/".
bool awaits_multipath(const Device& device, const std::string& root) {
  if (!device.kernel() || !device.multipath.empty() ||
      access((root + "/run/multipathd.pid").c_str(), F_OK) != 0)
    return false;
  const auto is_new = [&](const std::string& path) {
    struct stat node {};
    return stat((root + path).c_str(), &node) == 0 &&
           std::abs(time(nullptr) - node.st_ctime) * 1000 < multipath_map_within.ms();
  };
  const std::string end = device.identity.substr(device.identity.find('.') + 1) + "/";
  return std::ranges::any_of(device.paths, is_new) &&
         std::ranges::any_of(read_lines(root + "/etc/multipath/wwids"), [&](const std::string& line) {
           return line.starts_with('/') && line.ends_with(end);
         });
}

std::string multipath_argument(const std::string& identity, const std::string& path) {
  return shell_word(identity.starts_with("naa.") ? "3" + identity.substr(4) : path);
}

std::string missing_map_warning(const Device& device) {
  if (!device.kernel() || device.paths.size() < 2 || !device.multipath.empty()) return {};
  return fmt::format(
      "Disk {} has {} paths but no multipath map, so the loss of one path can fail it. While the disk is "
      "offline on the node, run there (package {}): multipath -a {} && multipath",
      device.identity, device.paths.size(), distribution_value("multipath"),
      multipath_argument(device.identity, device.paths.front()));
}

bool is_path_of(const std::string& device, const std::string& path) {
  std::error_code ignored;
  return std::filesystem::exists(block_folder(path) + "/holders/" + kernel_name_of_node(device), ignored);
}

Status leave_out_path(const std::string& path, Duration limit) {
  return ask_multipathd({"del", "path", kernel_name_of_node(path)}, limit);
}

Status take_in_path(const std::string& path, Duration limit) {
  return ask_multipathd({"add", "path", kernel_name_of_node(path)}, limit);
}

Status enlarge_multipath(const std::string& device, Duration limit) {
  return ask_multipathd({"resize", "map", map_name(device)}, limit);
}

bool has_read_only_map(const Device& device) {
  const auto is_read_only = [](const std::string& node) {
    return attribute(block_folder(node) + "/ro") == "1";
  };
  return !device.multipath.empty() && is_read_only(device.multipath) &&
         !std::ranges::all_of(device.paths, is_read_only);
}

Status make_map_writable(const Device& device, Duration limit) {
  if (!has_read_only_map(device)) return {};
  const std::string action = fmt::format("Cannot make multipath map {} writable", map_name(device.multipath));
  // The connection also starts multipathd, if systemd listens on its socket.
  HOLDFAST_TRY(const auto daemon, run_program({"multipathd", "show", "daemon"}, limit));
  if (daemon.exit_code != 0)
    return fail(ErrorCode::not_found, action + ": multipathd does not answer", 0,
                "Find the cause with: systemctl status multipathd");
  const auto path = std::ranges::find_if(
      device.paths, [&](const std::string& node) { return is_path_of(device.multipath, node); });
  if (path == device.paths.end()) return fail(ErrorCode::not_found, action + ": the map has no path");
  // `multipathd reload map` keeps the table read-only. multipathd drops that mode after it has handled the
  // first notice, and loads a writable table for the second.
  for (int notice = 0; notice < 2; ++notice) RETURN_IF_ERROR(announce_writable(*path));
  for (const Instant until = uptime_now() + limit; has_read_only_map(device);) {
    if (uptime_now() >= until)
      return fail(ErrorCode::timeout,
                  fmt::format("{}: multipathd has not reloaded the map within {} ms", action, limit.ms()));
    sleep_for(Duration::milliseconds(10));
  }
  return {};
}

void stop_queueing(const Device& device) {
  static constexpr Duration every = Duration::milliseconds(300), limit = Duration::seconds(2);
  if (device.multipath.empty()) return;
  // Detached: device mapper may keep it for longer than anybody wants to wait.
  std::thread([device, map = map_name(device.multipath)] {
    while (true) {
      (void)gates::send_message(map, "fail_if_no_path", limit);  // the next one is as good
      sleep_for(every);
      const auto now = find_paths(device.identity);
      if (!now || now->working > 0 || !in_use(device)) return;
    }
  }).detach();
}

}  // namespace holdfast::disk
