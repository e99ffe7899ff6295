#include "iscsi/block/signatures.h"
#include "base/io/local_socket.h"

#include <blkid.h>
#include <sys/mman.h>
#include <algorithm>
#include <cstring>
#include <map>
#include <memory>

namespace holdfast::scsi {
namespace {

using Bytes = std::vector<uint8_t>;

bool has(const Bytes& data, size_t offset, std::string_view magic) {
  return offset + magic.size() <= data.size() && memcmp(&data[offset], magic.data(), magic.size()) == 0;
}

// Returns the printable beginning of a value.
std::string probed(blkid_probe probe, const char* name) {
  const char* value = "";
  blkid_probe_lookup_value(probe, name, &value, nullptr);
  return {value, std::find_if(value, value + strlen(value), [](char c) { return c < ' ' || c > '~'; })};
}

// These names appear in the JSON of `holdfast disk probe`.
std::string kind_of(const std::string& type, const std::string& usage) {
  static const std::map<std::string, std::string> names = {{"gpt", "GPT partition table"},
                                                           {"PMBR", "GPT partition table"},
                                                           {"dos", "MBR partition table"},
                                                           {"swap", "swap space"},
                                                           {"LVM2_member", "LVM2 physical volume"},
                                                           {"crypto_LUKS", "LUKS volume"},
                                                           {"linux_raid_member", "md RAID member"},
                                                           {"zfs_member", "ZFS member"},
                                                           {"bcache", "bcache device"},
                                                           {"jbd", "ext journal device"},
                                                           {"vfat", "FAT file system"},
                                                           {"ntfs", "NTFS file system"},
                                                           {"exfat", "exFAT file system"},
                                                           {"gfs2", "GFS2 file system"},
                                                           {"ocfs2", "OCFS2 file system"},
                                                           {"jfs", "JFS file system"},
                                                           {"reiserfs", "ReiserFS file system"},
                                                           {"iso9660", "ISO 9660 file system"}};
  if (names.contains(type)) return names.at(type);
  return type + (usage.starts_with("file") ? " file system" : " signature");
}

// libblkid reads a sparse copy in memory. If that fails, the caller reports unrecognised data.
void add_blkid_findings(const Bytes& head, const Bytes& tail, off_t size, std::vector<Content>* out) {
  const Descriptor copy(memfd_create("disk", MFD_CLOEXEC));
  const std::unique_ptr<blkid_struct_probe, void (*)(blkid_probe)> owner(blkid_new_probe(), blkid_free_probe);
  blkid_probe probe = owner.get();
  if (probe == nullptr || ftruncate(copy.get(), size) != 0 ||
      pwrite(copy.get(), tail.data(), tail.size(), size - std::ssize(tail)) < 0 ||
      pwrite(copy.get(), head.data(), head.size(), 0) < 0 ||
      blkid_probe_set_device(probe, copy.get(), 0, 0) != 0)
    return;
  if (has(head, 4096, "EFI PART")) blkid_probe_set_sectorsize(probe, 4096);
  blkid_probe_set_superblocks_flags(
      probe, BLKID_SUBLKS_DEFAULT | BLKID_SUBLKS_USAGE | BLKID_SUBLKS_MAGIC | BLKID_SUBLKS_BADCSUM);
  blkid_probe_enable_partitions(probe, 1);
  blkid_probe_set_partitions_flags(probe, BLKID_PARTS_MAGIC | BLKID_PARTS_FORCE_GPT);
  while (blkid_do_probe(probe) == 0) {
    const bool is_table = blkid_probe_has_value(probe, "PTTYPE") != 0;
    const std::string type = probed(probe, is_table ? "PTTYPE" : "TYPE");
    const uint64_t offset =
        strtoull(probed(probe, is_table ? "PTMAGIC_OFFSET" : "SBMAGIC_OFFSET").c_str(), nullptr, 10);
    const std::string kind = kind_of(type, probed(probe, "USAGE"));
    if (!out->empty() && out->back().kind.starts_with(kind)) continue;  // a protective MBR, or a second copy
    out->push_back({type == "gpt" && offset > 4096 ? kind + " (backup)" : kind, probed(probe, "LABEL"),
                    probed(probe, "UUID"), offset, type});
  }
}

}  // namespace

std::string Content::text() const {
  std::string out = kind;
  if (!label.empty()) out += " \"" + label + "\"";
  if (!uuid.empty()) out += " (UUID " + uuid + ")";
  return fmt::format("{} at byte {}", out, offset_bytes);
}

std::vector<Content> recognise(const std::vector<uint8_t>& head, const std::vector<uint8_t>& tail,
                               uint64_t size_bytes) {
  std::vector<Content> out;
  // libblkid does not know these formats.
  for (const size_t copy : {0, 4096})
    if (out.empty() && has(head, copy, "HOLDFAST"))
      out.push_back({"Holdfast quorum log", "", "", copy, "holdfast"});
  if (has(head, 0, "\x10\x20\x21\x12")) out.push_back({"sanlock lockspace"});
  if (has(head, 0, "\x10\x20\x15\x06")) out.push_back({"sanlock lease"});
  add_blkid_findings(head, tail, static_cast<off_t>(size_bytes), &out);
  if (!out.empty()) return out;
  auto nonzero = [](uint8_t byte) { return byte != 0; };
  if (auto it = std::find_if(head.begin(), head.end(), nonzero); it != head.end())
    out.push_back({"unrecognised data", "", "", static_cast<uint64_t>(it - head.begin())});
  else if (auto last = std::find_if(tail.begin(), tail.end(), nonzero); last != tail.end())
    out.push_back(
        {"unrecognised data", "", "", size_bytes - tail.size() + static_cast<uint64_t>(last - tail.begin())});
  return out;
}

}  // namespace holdfast::scsi
