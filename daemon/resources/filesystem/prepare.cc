#include "prepare.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <vector>

#include "base/io/read_file.h"
#include "base/system/distribution.h"
#include "fs-hooks/dismount/dismount.h"
#include "resources/filesystem/superblock.h"

namespace holdfast::files {
namespace {

constexpr Duration look_limit = Duration::seconds(10);

// A hint may be followed on another node, where /dev/sdX is another disk.
std::string name_by_identity(const std::string& node) {
  std::error_code ignored;
  for (const auto& link : entries_of("/dev/disk/by-id"))
    if (std::filesystem::canonical(link, ignored) == node) return link;
  return node;
}

// Whoever follows advice must not destroy what is there: a file system is made on an empty device only.
Error no_file_system(const std::string& node) {
  const std::string what = fmt::format("{} contains neither an ext4 nor an xfs file system", node);
  if (const std::string content = disk::describe_content(node, look_limit); !content.empty())
    return {ErrorCode::foreign, 0, what + ", but " + content, "Set Device to the right device"};
  if (disk::is_blank(node, look_limit))
    return {ErrorCode::foreign, 0, fmt::format("{}: the device is empty", what),
            "Create the file system with: holdfast group prepare GROUP"};
  return {ErrorCode::foreign, 0, fmt::format("{}, but unrecognized data", what),
          "Identify the data before you overwrite the device"};
}

}  // namespace

Status refuse_when_mounted(dev_t device, const std::string& node, const std::string& mount_point) {
  for (const auto& mount : fs::read_mounts()) {
    if (mount.device == device)
      return fail(
          ErrorCode::busy,
          fmt::format("Cannot mount {}: the device is already mounted on {}", node, mount.mount_point), 0,
          "Unmount the device, and remove it from /etc/fstab");
    if (mount.mount_point == mount_point)
      return fail(ErrorCode::busy,
                  fmt::format("Cannot mount on {}: {} is already mounted there", mount_point, mount.source));
  }
  for (const auto& foreign : fs::find_foreign_mounts(device))
    return fail(
        ErrorCode::busy,
        fmt::format("Cannot mount {}: the device is already mounted on {} in the mount namespace of pid {}",
                    node, foreign.mount.mount_point, foreign.pid));
  if (!fs::is_gone(device))
    return fail(
        ErrorCode::busy,
        fmt::format("Cannot mount {}: the device is still in use, although it is not mounted", node), 0,
        fmt::format("List its users with: holdfast disk dismount --explain {}", name_by_identity(node)));
  return {};
}

Status refuse_to_hide_mounts(const std::string& mount_point) {
  for (const auto& mount : fs::read_mounts())
    if (mount.mount_point.starts_with(mount_point + "/"))
      return fail(
          ErrorCode::busy,
          fmt::format("Cannot mount on {}: that would hide the mount on {}", mount_point, mount.mount_point),
          0, "Put both file systems into one group, or unmount the inner file system");
  return {};
}

Status create_mount_point(const std::string& mount_point) {
  std::filesystem::path path;
  for (const auto& name : std::filesystem::path(mount_point)) {
    path /= name;
    if (access(path.c_str(), F_OK) == 0) continue;
    // All threads share the umask, but a helper process has its own.
    const auto create = [&] {
      umask(0);
      return mkdir(path.c_str(), 0755) == 0 || errno == EEXIST ? 0 : errno;
    };
    HOLDFAST_TRY(const int error, run_in_helper(create, look_limit, "creating " + path.string()));
    if (error != 0)
      return fail(ErrorCode::io, fmt::format("Cannot create the mount point {}", mount_point), error);
  }
  return {};
}

Result<std::string> choose_partition(const std::string& disk, const disk::Partitions& partitions) {
  std::string found, listed;
  for (const auto& [number, device] : partitions) {
    HOLDFAST_TRY(const auto superblock, fs::read_superblock(device));
    if (superblock.type.empty()) continue;
    found = listed.empty() ? device : "";
    append_item(listed, ", ", std::to_string(number) + " (" + superblock.type + ")");
  }
  if (!found.empty()) return found;
  return fail(ErrorCode::invalid_argument,
              fmt::format("Cannot choose a partition: {} has {} partitions, {}", disk, partitions.size(),
                          listed.empty() ? "none with an ext4 or xfs file system"
                                         : fmt::format("and several can be mounted: {}", listed)),
              0, "Set Device, for example to /dev/disk/by-id/wwn-…-part1");
}

Result<std::string> decide_type(const std::string& node, const std::string& wanted) {
  HOLDFAST_TRY(auto found, fs::read_superblock(node));
  if (found.type.empty()) return fail(no_file_system(node));
  if (wanted != "auto" && wanted != found.type)
    return fail(ErrorCode::foreign,
                fmt::format("Cannot mount {}: found an {} file system, but FileSystemType is {}", node,
                            found.type, wanted));
  return found.type;
}

std::string repair_advice(const std::string& type) {
  return fmt::format(
      "Bring only the disk online, and run {} on the Device that 'holdfast resource show' lists for the disk",
      std::string(type == "xfs" ? "xfs_repair" : "e2fsck -f"));
}

Status check_file_system(const std::string& node, const std::string& type, Duration limit,
                         const KeepWaiting& keep_waiting) {
  if (type != "ext4") return {};
  HOLDFAST_TRY(auto found, fs::read_superblock(node));
  if (found.needs_recovery) {
    RETURN_IF_ERROR(
        run_program({"e2fsck", "-p", "-E", "journal_only", node}, limit, keep_waiting).transform([](auto&&) {
        }));
    HOLDFAST_TRY(found, fs::read_superblock(node));
  }
  if (!found.has_errors && !found.needs_recovery && found.was_unmounted) return {};
  HOLDFAST_TRY(auto outcome, run_program({"e2fsck", "-p", node}, limit, keep_waiting));
  // 0 clean, 1 and 2 repaired, 4 errors left, 8 and more: it could not do its work.
  if (outcome.exit_code <= 3) return {};
  std::string said = outcome.output.substr(0, 300);
  for (char& c : said)
    if (c == '\n') c = ' ';
  if ((outcome.exit_code & 4) != 0)
    return fail(
        ErrorCode::corrupt,
        fmt::format("Cannot mount {}: the file system has errors that cannot be repaired automatically: {}",
                    node, said),
        0, repair_advice(type));
  return fail(ErrorCode::io, fmt::format("Cannot check {}: e2fsck exited with status {}: {}", node,
                                         outcome.exit_code, said));
}

std::string turn_on_quotas(const std::string& type, const std::string& options,
                           const std::string& mount_point, Duration limit) {
  std::vector<std::string> kinds;
  for (auto& item : split(options, ',')) {
    item = item.substr(0, item.find('='));
    if (item == "usrquota" || item == "usrjquota" || item == "quota") kinds.emplace_back("-u");
    if (item == "grpquota" || item == "grpjquota") kinds.emplace_back("-g");
  }
  if (type != "ext4" || kinds.empty()) return {};
  const auto quotaon = [&](std::vector<std::string> command) {
    command.insert(command.begin(), "quotaon");
    command.insert(command.end(), kinds.begin(), kinds.end());
    command.push_back(mount_point);
    return run_program(command, limit);
  };
  const auto done = quotaon({});
  if (!done)
    return done.error().code == ErrorCode::not_found
               ? fmt::format("the package {} is missing", distribution_value("quota"))
               : done.error().text();
  // It also complains when they are on already.
  const auto state = quotaon({"-p"});
  if (state && state->output.find("is on") != std::string::npos &&
      state->output.find("is off") == std::string::npos)
    return {};
  return done->output.substr(0, 300);
}

}  // namespace holdfast::files
