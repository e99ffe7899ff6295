#include "resources/md-mirror/linux_array.h"

#include "base/text/utf8.h"
#include "base/time/clock.h"
#include "iscsi/block/disk_name.h"
#include "iscsi/block/partitions.h"
#include "iscsi/block/storage_system.h"

namespace holdfast::mirror {
namespace {

constexpr Duration gate_timeout = Duration::seconds(2);
constexpr Duration table_timeout = Duration::seconds(10);

// All commands name their devices, so that mdadm never scans for disks.
Status mdadm(std::vector<std::string> arguments, const Limits& limits) {
  // With this setting, mdadm does not wait for udev, which can hang on a lost disk.
  arguments.insert(arguments.begin(), {"env", "MDADM_NO_UDEV=1", "MDADM_NO_SYSTEMCTL=1", "mdadm"});
  HOLDFAST_TRY(const auto outcome, run_program(arguments, limits.timeout, limits.keep_waiting));
  if (outcome.exit_code == 0) return {};
  return fail(ErrorCode::io, fmt::format("mdadm exited with status {}: {}", outcome.exit_code,
                                         in_one_line(trim(outcome.output).substr(0, 400))));
}

class LinuxArray final : public Array {
 public:
  Result<std::optional<Superblock>> examine(const std::string& device, const Limits& limits) override {
    HOLDFAST_TRY(const auto examined,
                 run_program({"mdadm", "--examine", device}, limits.timeout, limits.keep_waiting));
    if (auto superblock = parse_superblock(examined.output)) return superblock;
    // mdadm reports a read error as a missing superblock.
    HOLDFAST_TRY(const auto read,
                 run_program({"dd", "if=" + device, "of=/dev/null", "iflag=direct", "bs=8192", "count=1"},
                             limits.timeout, limits.keep_waiting));
    if (read.exit_code != 0) return fail(ErrorCode::io, "Cannot read " + device);
    return std::nullopt;
  }

  bool is_blank(const std::string& device, const Limits& limits) override {
    return disk::is_blank(device, limits.timeout);
  }

  std::optional<gates::Errors> errors(const std::string& device) override { return gates::errors_of(device); }

  std::set<std::string> storage_system(const std::string& name) override {
    const auto device =
        disk::identify(name).and_then([](const auto& identity) { return disk::find_paths(identity); });
    return device ? disk::storage_system_names(*device) : std::set<std::string>();
  }

  std::vector<std::string> disks_of(const std::string& uuid) override {
    std::vector<std::string> disks;
    for (const auto& member : disk::array_members(disk::find_array(uuid)))
      if (const auto identity = disk::identify("/dev/" + member.name)) disks.push_back(*identity);
    return disks;
  }

  Status stop(const std::string& uuid, bool by_force, const Limits& limits) override {
    const Instant deadline = uptime_now() + limits.timeout;
    Status stopped;
    // udev opens the array for a moment after each change.
    for (std::string array; !(array = disk::find_array(uuid)).empty();
         sleep_for(Duration::milliseconds(20))) {
      if (limits.keep_waiting && !limits.keep_waiting())
        return fail(ErrorCode::cancelled, "The stop was cancelled");
      const Duration left = deadline - uptime_now();
      if (const std::string gate = gates::find_mirror_gate(array); left.ns <= 0)
        return fail(ErrorCode::busy,
                    with_reason("Cannot stop the array /dev/" + array, stopped ? "" : stopped.error().text()),
                    0,
                    "List its users with: holdfast disk dismount --explain " +
                        (gate.empty() ? "/dev/" + array : gate));
      stopped = by_force ? gates::close_mirror_gate(array) : Status();
      if (stopped) stopped = gates::remove_mirror_gate(array, std::min(left, gate_timeout));
      if (stopped) stopped = mdadm({"--stop", "/dev/" + array}, {left, limits.keep_waiting});
    }
    return {};
  }

  Result<std::string> assemble(const std::vector<Half>& halves, const Limits& limits) override {
    uuid_ = halves.front().superblock->uuid;
    has_gate_ = false;
    std::vector<std::string> command = {"--assemble", "--config=none", "--run", "--uuid=" + uuid_,
                                        "/dev/md/holdfast-" + uuid_.substr(0, 8)};
    for (const Half& half : halves) command.push_back(half.device);
    RETURN_IF_ERROR(mdadm(command, limits));
    array_ = disk::find_array(uuid_);
    if (array_.empty()) return fail(ErrorCode::io, "Cannot find the array that mdadm has assembled");
    // Debian starts arrays read-only until their first write, which would postpone a resync.
    if (attribute("array_state") == "read-auto") RETURN_IF_ERROR(mdadm({"--readwrite", node()}, limits));
    return node();
  }

  std::optional<ArrayState> state() override {
    ArrayState state{.members = disk::array_members(array_)};
    state.is_broken =
        attribute("array_state") == "broken" || (has_gate_ && gates::is_mirror_gate_closed(array_));
    state.is_resyncing = attribute("resync_start") != "none";
    state.has_write_mostly = std::ranges::any_of(state.members, &disk::ArrayMember::write_mostly);
    if (const auto parts = split(attribute("sync_completed"), '/'); parts.size() == 2) {
      const auto sectors = [&](size_t i) { return to_number<uint64_t>(trim(parts[i])).value_or(0); };
      state.copied_percent = static_cast<int>(sectors(0) * 100 / std::max<uint64_t>(sectors(1), 1));
    }
    if (disk::find_array(uuid_) != array_) return std::nullopt;
    return state;
  }

  Status remove(const std::string& device, bool is_faulty, const Limits& limits) override {
    if (!is_faulty) RETURN_IF_ERROR(mdadm({node(), "--fail", base_name(device)}, limits));
    return mdadm({node(), "--remove", base_name(device)}, limits);
  }

  Status add(const std::string& device, bool copies_all, const Limits& limits) override {
    return mdadm({node(), copies_all ? "--add-spare" : "--add", device}, limits);
  }

  Result<std::string> make_gate() override {
    HOLDFAST_TRY(const auto partitions, disk::read_table(node(), table_timeout));
    if (!partitions.empty()) return std::string();
    has_gate_ = true;
    return gates::make_mirror_gate(array_, hold_timeout, gate_timeout);
  }

  Status watch(const gates::Watch& watch) override { return gates::set_watch(array_, watch); }
  Result<bool> grow_gate() override { return gates::grow_mirror_gate(array_, hold_timeout, gate_timeout); }
  Status close_gate() override { return gates::close_mirror_gate(array_); }

 private:
  std::string node() const { return "/dev/" + array_; }
  std::string attribute(const char* name) const {
    return disk::attribute(fmt::format("/sys/block/{}/md/{}", array_, name));
  }

  std::string uuid_;
  std::string array_;  // "md127"
  bool has_gate_ = false;
};

}  // namespace

std::unique_ptr<Array> make_linux_array() {
  return std::make_unique<LinuxArray>();
}

}  // namespace holdfast::mirror
