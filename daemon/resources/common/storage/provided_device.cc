#include "resources/common/storage/provided_device.h"

#include <filesystem>
#include <sstream>
#include <vector>

#include "base/disk_identity.h"
#include "base/io/file_io.h"
#include "base/process/process.h"
#include "base/text/shell_word.h"
#include "fs-hooks/mounts/mounts.h"
#include "iscsi/block/disk_name.h"
#include "iscsi/block/md_array.h"
#include "iscsi/block/partitions.h"
#include "kmod/user/gate.h"
#include "kmod/user/mirror_gate.h"

namespace holdfast::storage {
namespace {

// The values that a physical-disk publishes.
struct ProvidedDisk {
  std::string device, identity;
  disk::Partitions partitions;
};

std::vector<ProvidedDisk> provided_disks(const sdk::Context& context) {
  std::vector<ProvidedDisk> disks;
  for (const std::string prefix : {"", "Indirect"}) {
    const auto values = [&](const char* name) {
      return context.all_provided((prefix + name).c_str(), "physical-disk");
    };
    auto devices = values("Device"), identities = values("Identity"), partitions = values("Partitions");
    identities.resize(devices.size());
    partitions.resize(devices.size());
    for (size_t i = 0; i < devices.size(); ++i)
      disks.push_back({devices[i], identities[i], disk::read_partitions(partitions[i])});
  }
  return disks;
}

// The kernel's names of a disk and of its partitions would bypass the write gate.
std::string published_name(const std::vector<ProvidedDisk>& disks, const std::string& configured) {
  const auto identity = disk::identify(configured);
  for (const auto& provided : disks) {
    const auto partition = provided.partitions.find(disk::partition_meant(configured, provided.identity));
    if (partition != provided.partitions.end()) return partition->second;
    if (identity && same_disk(*identity, provided.identity)) return provided.device;
  }
  // Likewise, the names of an MD array would bypass its mirror gate.
  std::error_code ignored;
  const std::filesystem::path node = std::filesystem::canonical(configured, ignored);
  if (std::string gate = gates::find_mirror_gate(node.filename()); !gate.empty()) return gate;
  // udev can still remove the link of the array's previous start.
  return disk::array_members(node.filename()).empty() ? configured : node.string();
}

// Follows partitions, device mapper and MD down to the disks. `entry` is a block device in /sys.
Status check_stack(const std::string& entry, const std::vector<ProvidedDisk>& disks, bool* bypasses_gate) {
  std::error_code error;
  const std::filesystem::path real = std::filesystem::canonical(entry, error);
  if (error) return fail(ErrorCode::io, "Cannot read " + entry, error.value());
  const std::string name = real.filename(), identity = disk::identity_of("/sys", name);
  for (const auto& provided : disks) {
    if (provided.device == "/dev/" + name) return {};
    if (identity.empty() || !same_disk(identity, provided.identity)) continue;
    *bypasses_gate |= gates::is_gate_name(disk::attribute(disk::block_folder(provided.device) + "/dm/name"));
    return {};
  }
  if (!disk::attribute(real / "partition").empty())
    return check_stack(real.parent_path(), disks, bypasses_gate);
  HOLDFAST_TRY(const auto lower, list_directory(real / "slaves"));
  if (lower.empty())
    return fail(ErrorCode::foreign, "/dev/" + name + " is not a disk that the resource depends on");
  const auto members = disk::array_members(name);
  for (const auto& device : lower)
    if (std::ranges::none_of(members,
                             [&](const auto& member) { return member.name == device && member.faulty; }))
      RETURN_IF_ERROR(check_stack(real / "slaves" / device, disks, bypasses_gate));
  return {};
}

// `entry` is a block device in /sys, and `sector` is an offset in that device.
void add_offsets(const std::string& entry, uint64_t sector, const std::vector<ProvidedDisk>& disks,
                 std::vector<DiskOffset>* offsets) {
  std::error_code error;
  const std::filesystem::path real = std::filesystem::canonical(entry, error);
  if (error) return;
  const std::string name = real.filename();
  for (const auto& provided : disks)
    if (provided.device == "/dev/" + name) return offsets->push_back({provided.identity, sector * 512});
  if (const auto start = to_number<uint64_t>(disk::attribute(real / "start")))
    return add_offsets(real.parent_path(), sector + *start, disks, offsets);
  for (const auto& member : disk::array_members(name))
    if (member.in_sync)
      add_offsets("/sys/class/block/" + member.name, sector + member.offset, disks, offsets);
  const std::string map = disk::attribute(real / "dm/name");
  if (map.empty()) return;
  const auto table = run_program({"dmsetup", "table", map}, Duration::seconds(5));
  std::istringstream words(table ? table->output : "");
  uint64_t first = 0, length = 0, offset = 0;
  std::string target, lower;
  if (words >> first >> length >> target >> lower >> offset && target == "linear" && sector < length)
    add_offsets("/sys/dev/block/" + lower, sector + offset, disks, offsets);
}

}  // namespace

Result<ProvidedDevice> provided_device(const sdk::Context& context, const std::string& configured) {
  const auto disks = provided_disks(context);
  if (disks.empty()) return ProvidedDevice{configured, ""};
  ProvidedDevice found{published_name(disks, configured), ""};
  HOLDFAST_TRY(const dev_t number, fs::block_device_number(found.node));
  bool bypasses_gate = false;
  if (const Status checked =
          check_stack("/sys/dev/block/" + fs::device_number_text(number), disks, &bypasses_gate);
      !checked)
    return fail(checked.error().code,
                fmt::format("Cannot use device {}: {}", configured, checked.error().text()), 0,
                "Use a name in /dev/disk/by-id, or add the disk to Dependencies. Show the disks of the "
                "device: lsblk -s -o NAME,WWN " +
                    shell_word(configured));
  if (bypasses_gate)
    found.warning = "Device " + configured +
                    " bypasses the write gate of its disk, so its writes are not blocked during a regroup";
  else if (disks.size() > 1 && configured.starts_with("/dev/sd"))
    found.warning =
        "Device " + configured + " may be a different disk on the next node. Use a name in /dev/disk/by-id";
  return found;
}

std::vector<std::string> stacked_devices(const sdk::Context& context) {
  return context.all_provided("StackedDevice", nullptr);
}

std::vector<DiskOffset> disk_offsets(const sdk::Context& context, const std::string& device) {
  std::vector<DiskOffset> offsets;
  if (const auto number = fs::block_device_number(device))
    add_offsets("/sys/dev/block/" + fs::device_number_text(*number), 0, provided_disks(context), &offsets);
  return offsets;
}

Result<Choice> choose_volume(const sdk::Context& context, const std::string& property) {
  const auto groups = context.all_provided("Volumes", "volume-group");
  std::optional<Choice> only;
  std::string names;
  for (const auto& group : groups) {
    const auto volumes = split(group, ' ');
    for (const auto& volume : volumes) {
      const size_t equals = volume.find('=');
      const Choice choice{volume.substr(equals + 1), "volume " + volume.substr(0, equals)};
      if (choice.record == context.chosen()) return choice;
      if (volumes.size() == 1 && !only) only = choice;
      append_item(names, ", ", choice.device);
    }
  }
  if (only) return *only;
  // A volume-group that an earlier release has started publishes no list.
  if (const auto device = context.provided("Device", "volume-group")) return Choice{*device, ""};
  return fail(
      ErrorCode::invalid_argument,
      fmt::format("Cannot choose a volume for '{}': the volume group has {}", context.resource(),
                  names.empty() ? "no volume" : names),
      0, fmt::format("Run: holdfast resource set {} {}=/dev/GROUP/VOLUME", context.resource(), property));
}

Status check_same_choice(const sdk::Context& context, const Choice& next) {
  if (next.record.empty() || context.chosen().empty() || next.record == context.chosen()) return {};
  return fail(ErrorCode::not_found, fmt::format("The next start would use {}, because {} is not available",
                                                next.device, context.chosen()));
}

}  // namespace holdfast::storage
