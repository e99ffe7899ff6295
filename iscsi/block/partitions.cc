#include "iscsi/block/partitions.h"

#include <stdlib.h>

#include <fcntl.h>
#include <unistd.h>
#include <filesystem>
#include <optional>
#include <sstream>

#include "base/disk_identity.h"
#include "base/process/process.h"
#include "base/system/distribution.h"
#include "iscsi/block/disk_name.h"
#include "iscsi/block/disk_size.h"
#include "iscsi/block/nvme_controllers.h"
#include "kmod/user/gate.h"
#include "kmod/user/maps.h"

namespace holdfast::disk {
namespace {

constexpr std::string_view link_mark = "-part";
constexpr Duration settle_limit = Duration::seconds(6);

std::optional<int> number_in(std::string_view text) {
  const auto number = to_number<int>(text);
  return number > 0 ? number : std::nullopt;
}

// The kernel's name of a whole disk and its partition: "sdb1" lies in /sys/block/sdb.
struct KernelPartition {
  std::string disk;
  int number = 0;
};
std::optional<KernelPartition> kernel_partition(const std::string& name, const std::string& sys) {
  const std::string entry = sys + "/class/block/" + name;
  const auto number = number_in(attribute(entry + "/partition"));
  if (!number) return std::nullopt;
  std::error_code error;
  const auto real = std::filesystem::canonical(entry, error);
  if (error) return std::nullopt;
  return KernelPartition{real.parent_path().filename(), *number};
}

std::string partition_text(int number) {
  return "partition " + std::to_string(number);
}

constexpr uint64_t sector_bytes = 512;

uint64_t bytes_of(const Extent& extent) {
  return extent.sectors * sector_bytes;
}

}  // namespace

Result<std::map<int, Extent>> read_table(const std::string& device, Duration limit) {
  HOLDFAST_TRY(
      const auto listed,
      run_program({"partx", "--raw", "--noheadings", "--output", "NR,START,SECTORS", device}, limit));
  std::map<int, Extent> out;
  if (listed.exit_code != 0) return out;
  std::istringstream lines(listed.output);
  int number = 0;
  for (Extent extent; lines >> number >> extent.start >> extent.sectors;) {
    constexpr uint64_t extended_sectors = 2;  // a container of others, which cannot be used itself
    if (number > 0 && extent.sectors > extended_sectors) out[number] = extent;
  }
  return out;
}

Result<Extent> grow_in_table(const std::string& device, uint64_t bytes, int number, Duration limit) {
  HOLDFAST_TRY(const auto table, read_table(device, limit));
  const auto own = table.find(number);
  if (own == table.end())
    return fail(ErrorCode::not_found, fmt::format("{} has no {}", device, partition_text(number)));
  for (const auto& [other, extent] : table)
    if (extent.start > own->second.start)
      return fail(ErrorCode::conflict, fmt::format("{} cannot grow, because {} follows it on the disk",
                                                   partition_text(number), partition_text(other)));
  // sfdisk lets partitions end where the disk likes it best. Without new room that could be before their end.
  constexpr uint64_t alignment = 4 << 20;
  const uint64_t end = (own->second.start + own->second.sectors) * sector_bytes;
  if (bytes < end + alignment) return own->second;
  // Nothing but the table is changed: what lies on the disk is never taken for something to wipe.
  HOLDFAST_TRY(const auto written,
               run_program({"sh", "-c", "echo ', +' | sfdisk \"$@\"", "sh", "--quiet", "--no-reread",
                            "--no-tell-kernel", "--wipe", "never", "--wipe-partitions", "never", "-N",
                            std::to_string(number), device},
                           limit));
  constexpr int no_program = 127;
  if (written.exit_code == no_program)
    return fail(ErrorCode::not_found, "sfdisk, which enlarges partitions, is not installed on this node", 0,
                "Run: " + install_command("sfdisk"));
  if (written.exit_code != 0)
    return fail(ErrorCode::io, fmt::format("sfdisk cannot enlarge {} of {}: {}", partition_text(number),
                                           device, written.output.substr(0, 300)));
  HOLDFAST_TRY(const auto now, read_table(device, limit));
  const auto grown = now.find(number);
  if (grown == now.end() || grown->second.start != own->second.start)
    return fail(ErrorCode::internal, fmt::format("sfdisk has moved {} of {}", partition_text(number), device),
                0, "Stop using the disk, and check its partition table with: sfdisk --dump DEVICE");
  if (grown->second.sectors == own->second.sectors)
    return fail(
        ErrorCode::conflict,
        fmt::format("{} cannot grow: the partition table has no more space. An MBR table ends at 2 TiB",
                    partition_text(number)));
  return grown->second;
}

Status grow_partition(const std::string& device, int number, const std::string& part, Duration limit) {
  HOLDFAST_TRY(const Extent extent, grow_in_table(device, bytes_of(device), number, limit));
  if (bytes_of(part) >= bytes_of(extent)) return {};
  if (const std::string map = attribute(block_folder(part) + "/dm/name"); !map.empty())
    return gates::grow_part(map, device, extent.start, extent.sectors, limit);
  HOLDFAST_TRY(const auto told,
               run_program({"partx", "--update", "--nr", std::to_string(number), device}, limit));
  if (told.exit_code == 0) return {};
  return fail(ErrorCode::io,
              fmt::format("Cannot enlarge {} in the kernel: {}", part, told.output.substr(0, 300)));
}

Result<Partitions> open_partitions(const std::string& device, const std::string& name, Duration limit) {
  HOLDFAST_TRY(const auto table, read_table(device, limit));
  Partitions out;
  bool all_known = true;
  for (const auto& [number, extent] : table) {
    if (name.empty()) {
      out[number] = fmt::format("{}{}{}", device, is_nvme(device) ? "p" : "", number);
      all_known &= bytes_of(out[number]) == bytes_of(extent);
      continue;
    }
    const std::string part = gates::part_name(name, number);
    RETURN_IF_ERROR(gates::remove_map(part, limit));  // of an attempt that ended half way
    HOLDFAST_TRY(out[number], gates::make_part(part, device, extent.start, extent.sectors, limit));
  }
  if (!all_known) {  // another node made or enlarged them since this one found the disk
    (void)run_program({"blockdev", "--rereadpt", device}, limit);
    (void)run_program({"udevadm", "settle", "--timeout=5"}, settle_limit);
  }
  return out;
}

std::string to_text(const Partitions& partitions) {
  std::string out;
  for (const auto& [number, device] : partitions)
    append_item(out, " ", std::to_string(number) + "=" + device);
  return out;
}

Partitions read_partitions(const std::string& text) {
  Partitions out;
  std::istringstream items(text);
  for (std::string item; items >> item;) {
    const size_t equals = item.find('=');
    if (equals == std::string::npos) continue;
    if (const auto number = number_in(item.substr(0, equals))) out[*number] = item.substr(equals + 1);
  }
  return out;
}

int partition_meant(const std::string& text, const std::string& identity, const std::string& sys,
                    const std::string& dev) {
  const auto leads_here = [&](const std::string& disk) {
    const auto found = identify(disk, sys, dev);
    return found && same_disk(*found, identity);
  };
  if (char* real = realpath(text.c_str(), nullptr); real != nullptr) {
    const std::string name = std::filesystem::path(real).filename();
    free(real);
    if (const auto found = kernel_partition(name, sys))
      return leads_here(dev + "/" + found->disk) ? found->number : 0;
  }
  // udev has no link to what a write gate covers, and the kernel does not know a partition that another node
  // has created.
  const size_t digits = text.find_last_not_of("0123456789") + 1;
  const auto number = number_in(std::string_view(text).substr(digits));
  const std::string stem = text.substr(0, digits);
  for (const std::string_view mark : {link_mark, std::string_view("p"), std::string_view()})
    if (number && stem.ends_with(mark) && leads_here(stem.substr(0, stem.size() - mark.size())))
      return *number;
  return 0;
}

std::string describe_content(const std::string& device, Duration limit) {
  const auto told = run_program({"blkid", "--probe", "--output", "export", device}, limit);
  if (!told) return {};
  std::string out;
  for (auto& line : split(told->output, '\n')) {
    if (line.starts_with("TYPE=")) out = line.substr(5);
    if (line.starts_with("PTTYPE=")) out = fmt::format("a partition table ({})", line.substr(7));
  }
  return out;
}

bool is_blank(const std::string& node, Duration limit) {
  constexpr int blank = 0, used = 1;
  const auto found = run_in_helper(
      [&] {
        constexpr off_t examined = 1 << 20, piece = 4096;
        const int device = open(node.c_str(), O_RDONLY | O_CLOEXEC);
        const off_t size = lseek(device, 0, SEEK_END);
        for (const off_t start : {off_t{0}, std::max<off_t>(0, size - examined)})
          for (off_t at = start; at < std::min(size, start + examined); at += piece) {
            char bytes[piece];
            const ssize_t got = pread(device, bytes, sizeof bytes, at);
            if (got <= 0) return used;
            for (ssize_t i = 0; i < got; ++i)
              if (bytes[i] != 0) return used;
          }
        return size > 0 ? blank : used;
      },
      limit, "reading " + node);
  return found && *found == blank;
}

}  // namespace holdfast::disk
