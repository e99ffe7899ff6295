#include "resources/md-mirror/mdadm.h"

#include "base/text/utf8.h"
#include "base/time/clock.h"
#include "iscsi/block/md_array.h"

namespace holdfast::mirror {

Status Mdadm::run(std::vector<std::string> arguments) const {
  // With this setting, mdadm does not wait for udev, which can hang on a lost disk.
  arguments.insert(arguments.begin(), {"env", "MDADM_NO_UDEV=1", "MDADM_NO_SYSTEMCTL=1", "mdadm"});
  HOLDFAST_TRY(const auto outcome, run_program(arguments, timeout_, keep_waiting_));
  if (outcome.exit_code == 0) return {};
  return fail(ErrorCode::io, fmt::format("mdadm exited with status {}: {}", outcome.exit_code,
                                         in_one_line(trim(outcome.output).substr(0, 400))));
}

Result<std::optional<Superblock>> Mdadm::examine(const std::string& device) const {
  HOLDFAST_TRY(const auto examined, run_program({"mdadm", "--examine", device}, timeout_, keep_waiting_));
  if (auto superblock = parse_superblock(examined.output)) return superblock;
  // mdadm reports a read error as a missing superblock.
  HOLDFAST_TRY(const auto read,
               run_program({"dd", "if=" + device, "of=/dev/null", "iflag=direct", "bs=8192", "count=1"},
                           timeout_, keep_waiting_));
  if (read.exit_code != 0) return fail(ErrorCode::io, "Cannot read " + device);
  return std::nullopt;
}

Status stop_mirror(const std::string& uuid, Duration timeout, const KeepWaiting& keep_waiting) {
  const Instant deadline = uptime_now() + timeout;
  Status stopped;
  // udev opens the array for a moment after each change.
  for (std::string array; !(array = disk::find_array(uuid)).empty(); sleep_for(Duration::milliseconds(20))) {
    if (keep_waiting && !keep_waiting()) return fail(ErrorCode::cancelled, "The stop was cancelled");
    const Duration left = deadline - uptime_now();
    if (left.ns <= 0)
      return fail(ErrorCode::busy,
                  with_reason("Cannot stop the array /dev/" + array, stopped ? "" : stopped.error().text()),
                  0, "List its users with: holdfast disk dismount --explain /dev/" + array);
    stopped = Mdadm(left, keep_waiting).run({"--stop", "/dev/" + array});
  }
  return {};
}

}  // namespace holdfast::mirror
