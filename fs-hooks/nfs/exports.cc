#include "fs-hooks/nfs/exports.h"

#include <sys/sysmacros.h>

#include <algorithm>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <optional>
#include <sstream>

#include "base/io/read_file.h"
#include "base/time/clock.h"
#include "fs-hooks/mounts/mounts.h"
#include "fs-hooks/mounts/place.h"

namespace holdfast::fs {
namespace {

constexpr const char* server = "/proc/fs/nfsd";

// Expires each NFSv4 client that has a state on the device. Each line of a client's file `states` reads
// `- 0x…: { type: lock, superblock: "fd:03:12", … }`, with the device in hexadecimal. `prefix` selects by the
// text before the superblock.
void expire_clients(dev_t device, std::string_view prefix) {
  const std::string wanted =
      fmt::format("{}superblock: \"{:02x}:{:02x}:", prefix, major(device), minor(device));
  for (const auto& client : entries_of(std::string(server) + "/clients"))
    if (read_file(client / "states").value_or("").find(wanted) != std::string::npos)
      std::ofstream(client / "ctl") << "expire\n" << std::flush;
}

// The kernel can drop locks and open files only for a whole file system, not for one export.
void release_state(const std::string& path, dev_t device) {
  // From Linux 6.9, a revoked lock stays with its client, and points to an inode that the unmount frees. The
  // kernel crashes when it inspects that lock at the end of the client's lease.
  expire_clients(device, "type: lock, ");
  std::ofstream(std::string(server) + "/unlock_filesystem") << path << "\n" << std::flush;
  expire_clients(device, "");  // Earlier kernels revoke no NFSv4 state.
}

// Uses only the mount table, because the file system of another export may hang.
std::optional<std::string> exported_path_on(dev_t device) {
  const auto mounts = read_mounts();
  for (const auto& exported : exported_now()) {
    const Mount* nearest = nullptr;
    for (const auto& mount : mounts)
      if ((mount.mount_point == "/" || (exported.path + "/").starts_with(mount.mount_point + "/")) &&
          (nearest == nullptr || mount.mount_point.size() >= nearest->mount_point.size()))
        nearest = &mount;
    if (nearest != nullptr && nearest->device == device) return exported.path;
  }
  return std::nullopt;
}

Status flush(Duration limit, const KeepWaiting& keep_waiting) {
  HOLDFAST_TRY(const auto flushed, run_program({"exportfs", "-f"}, limit, keep_waiting));
  return flushed.exit_code == 0
             ? Status{}
             : fail(ErrorCode::io, fmt::format("'exportfs -f' failed: {}", flushed.output));
}

}  // namespace

std::vector<Export> find_exports(dev_t device) {
  // There is none without a server.
  const std::string held = read_file("/proc/net/rpc/nfsd.export/content").value_or("");
  std::vector<Export> out;
  const Place place(device);
  for (auto& exported : parse_exports(held))
    if (place.has(exported.path)) out.push_back(std::move(exported));
  return out;
}

Status end_export(const Export& exported, dev_t device, Duration limit, const KeepWaiting& keep_waiting) {
  // Else the server would ask for it again, and get it.
  RETURN_IF_ERROR(withdraw(exported, limit));
  const Status flushed = flush(limit, keep_waiting);
  if (!exported_path_on(device)) release_state(exported.path, device);
  return flushed;
}

bool release_nfs_locks(dev_t device) {
  const auto path = exported_path_on(device);
  if (path) release_state(*path, device);
  return path.has_value();
}

std::string export_note(const std::string& path, dev_t device) {
  std::string note = device_number_text(device);
  for (const auto& exported : exported_now())
    if (exported.path == path) note += " " + exported.client;
  return note;
}

Status end_exports_of(const std::string& path, const std::string& note, Duration limit) {
  std::istringstream words(note);
  std::string number;
  words >> number;
  HOLDFAST_TRY(const dev_t device, parse_device_number(number));
  const std::vector<std::string> foreign_clients{std::istream_iterator<std::string>(words), {}};
  Status ended;
  for (const auto& exported : exports_of(path, foreign_clients))
    if (const Status done = end_export(exported, device, limit, {}); !done) ended = done;
  return ended;
}

Status end_exports_of_earlier_boots(Duration limit) {
  HOLDFAST_TRY(const bool found, withdraw_those_of_earlier_boots(limit));
  return found ? flush(limit, {}) : Status{};
}

Result<bool> drop_expired_exports(dev_t device, Duration limit, const KeepWaiting& keep_waiting) {
  const Place place(device);
  const auto is_expired_here = [&](const std::string& line) {
    return line.starts_with("# /") && place.has(unescape(line.substr(2, line.find('\t') - 2)));
  };
  if (std::ranges::none_of(read_lines("/proc/net/rpc/nfsd.export/content"), is_expired_here)) return false;

  // Each run of exportfs advances the flush time of the kernel's caches by at least a second. While that time
  // is in the future, a flush frees nothing, and only advances the time further.
  const auto is_ahead = [](const std::string& cache) {
    return to_number<time_t>(trim(read_file("/proc/net/rpc/" + cache + "/flush").value_or(""))).value_or(0) >=
           time(nullptr);
  };
  const Instant deadline = uptime_now() + limit;
  for (; is_ahead("nfsd.export") || is_ahead("nfsd.fh"); sleep_for(Duration::milliseconds(20)))
    if (uptime_now() >= deadline || (keep_waiting && !keep_waiting()))
      return fail(ErrorCode::timeout, "The NFS server still caches an export of the file system", 0,
                  "Flush the cache with: exportfs -f");
  RETURN_IF_ERROR(flush(limit, keep_waiting));
  return true;
}

}  // namespace holdfast::fs
