#include "resources/common/mapped/volumes.h"

#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <iterator>

#include "base/io/read_file.h"
#include "base/time/clock.h"

namespace holdfast::volumes {
namespace {

constexpr size_t id_size = 32;
constexpr Duration first_try_max = Duration::milliseconds(1000);

// dmsetup stops at the first that is in use: each gets a call of its own.
void dmsetup(std::vector<std::string> verb, const std::vector<Volume>& on, Duration limit,
             const KeepWaiting& keep_waiting) {
  verb.insert(verb.begin(), "dmsetup");
  // A hanging udev must not keep anybody.
  verb.emplace_back("--noudevsync");
  const Instant until = uptime_now() + limit;
  for (const auto& volume : on) {
    const Duration left = until - uptime_now();
    if (left.ns <= 0) return;
    verb.push_back(volume.name);
    (void)run_program(verb, left, keep_waiting);  // its effect is looked up afterwards
    verb.pop_back();
  }
}

// What cannot fail for being in use is one call for all: each by itself would take the time of the others.
void dmsetup_at_once(std::vector<std::string> verb, const std::vector<Volume>& on, Duration limit) {
  verb.insert(verb.begin(), "dmsetup");
  verb.emplace_back("--noudevsync");
  for (const auto& volume : on) verb.push_back(volume.name);
  (void)run_program(verb, limit, {});  // its effect is looked up afterwards
}

}  // namespace

std::string plain_id(std::string printed) {
  printed.erase(std::remove(printed.begin(), printed.end(), '-'), printed.end());
  return printed;
}

std::string lvm_prefix(const std::string& group_id) {
  return group_id.size() == id_size ? "LVM-" + group_id : "";
}

std::vector<Volume> active_volumes(const std::string& prefix, const std::string& sys) {
  std::vector<Volume> out;
  std::error_code ignored;
  for (const auto& entry : std::filesystem::directory_iterator(sys + "/block", ignored)) {
    const std::string uuid = trim(read_file(entry.path() / "dm/uuid").value_or(""));
    // The clone of a LUKS volume differs only in the name at the end.
    if (prefix.empty() || (prefix.starts_with("LVM-") ? !uuid.starts_with(prefix) : uuid != prefix)) continue;
    const std::filesystem::path holders = entry.path() / "holders";
    const bool carries =
        std::filesystem::exists(holders, ignored) && !std::filesystem::is_empty(holders, ignored);
    out.push_back(
        {uuid.substr(prefix.size()), trim(read_file(entry.path() / "dm/name").value_or("")), carries});
  }
  std::sort(out.begin(), out.end(), [](const auto& a, const auto& b) { return a.name < b.name; });
  return out;
}

Status check_not_cut_off(const std::vector<Volume>& volumes, Duration limit) {
  // Each line has the form "NAME: START LENGTH error". Without an answer, nothing is known against a volume.
  const auto listed = run_program({"dmsetup", "table", "--target", "error"}, limit);
  for (const auto& line : split(listed ? listed->output : "", '\n')) {
    const std::string name = line.substr(0, line.find(": 0 "));
    // LVM replaces a lost leg of a RAID volume by such a mapping, and the volume above it still works.
    if (trim(line).ends_with(" error") && std::ranges::count(volumes, name, &Volume::name) != 0 &&
        name.find("-missing_") == std::string::npos)
      return fail(ErrorCode::io, fmt::format("Volume /dev/mapper/{} fails all I/O.", name));
  }
  return {};
}

Status remove_volumes(const std::string& prefix, Duration limit, const KeepWaiting& keep_waiting) {
  const Instant until = uptime_now() + limit;
  while (true) {
    const auto left = active_volumes(prefix);
    if (left.empty()) return {};
    const Instant now = uptime_now();
    if (now >= until)
      return fail(ErrorCode::busy, fmt::format("volume /dev/mapper/{} is still in use", left.front().name), 0,
                  fmt::format("List its users with: holdfast disk dismount --explain /dev/mapper/{}",
                              left.front().name));
    if (keep_waiting && !keep_waiting()) return fail(ErrorCode::cancelled, "removing volumes was cancelled");
    // What lies on top has to go before what it lies on.
    std::vector<Volume> topmost;
    std::copy_if(left.begin(), left.end(), std::back_inserter(topmost),
                 [](const auto& v) { return !v.carries; });
    dmsetup({"remove"}, topmost, until - now, keep_waiting);
    // Whoever looked at one just now lets go of it at once.
    if (active_volumes(prefix).size() == left.size()) usleep(20'000);
  }
}

void remove_unfinished_volumes(const std::string& group_id, Duration limit) {
  if (group_id.size() != id_size) return;
  const auto listed = run_program({"dmsetup", "info", "--columns", "--noheadings", "--options", "name",
                                   "--select", fmt::format("uuid=~'^LVM-{}'", group_id)},
                                  limit);
  // If a device remains, the activation fails and names it.
  if (!listed || listed->exit_code != 0) return;
  std::vector<Volume> unfinished;
  for (const auto& line : split(listed->output, '\n'))
    if (const std::string name = trim(line); !name.empty() && name.find(' ') == std::string::npos)
      unfinished.push_back({"", name});
  dmsetup({"remove"}, unfinished, limit, {});
}

Status cut_off_volumes(const std::string& prefix, Duration limit) {
  const Instant until = uptime_now() + limit;
  if (remove_volumes(prefix, std::min(limit, first_try_max))) return {};
  const auto left = active_volumes(prefix);
  const auto rest = [&] { return std::max(until - uptime_now(), Duration::milliseconds(500)); };
  dmsetup_at_once({"wipe_table", "--noflush", "--nolockfs"}, left, rest());
  dmsetup_at_once({"remove", "--deferred"}, left, rest());
  const auto stuck = active_volumes(prefix);
  if (stuck.empty()) return {};
  return fail(ErrorCode::busy, fmt::format("volume /dev/mapper/{} is still in use, and now fails all I/O",
                                           stuck.front().name));
}

}  // namespace holdfast::volumes
