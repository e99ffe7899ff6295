#include "model/configuration/backup.h"

#include "base/bytes.h"
#include "base/crc32c.h"
#include "model/lun/store.h"
#include "model/properties/fields.h"
#include "model/schema/schema.h"

namespace holdfast::core {
namespace {

constexpr char backup_magic[] = "HFBACKUP";  // 8 bytes
constexpr uint16_t format_without_files = 1, format_with_files = 2;
constexpr size_t backup_header_bytes =
    24;  // backup_magic 8 | version 2 | zero 2 | CRC-32C of the payload 4 | its length 8

std::string group_of(const Settings& resource) {
  auto it = resource.find(resource::Group.name);
  return it == resource.end() ? std::string() : display(it->second);
}

}  // namespace

std::string encode_backup(const disk::Backup& backup) {
  const std::string payload = backup.SerializeAsString();
  std::string out(backup_header_bytes, '\0');
  out.replace(0, 8, backup_magic, 8);
  // Use the old format if possible. An older release must reject a backup whose files it would lose.
  put_le(as_u8(out) + 8, backup.files().empty() ? format_without_files : format_with_files, 2);
  put_le(as_u8(out) + 12, crc32c(payload.data(), payload.size()), 4);
  put_le(as_u8(out) + 16, payload.size(), 8);
  return out + payload;
}

Status check_backup_header(std::string_view head) {
  const std::string header(head.substr(0, backup_header_bytes));
  if (header.size() < backup_header_bytes || !header.starts_with(backup_magic))
    return fail(ErrorCode::corrupt, "the file is not a Holdfast backup", 0,
                "Create a backup: holdfast backup create FILE");
  const uint64_t version = get_le(as_u8(header) + 8, 2);
  if (version < format_without_files || version > format_with_files)
    return fail(
        ErrorCode::version,
        fmt::format("the backup has format {}, this release reads up to {}", version, format_with_files), 0,
        "Upgrade Holdfast on this node");
  return {};
}

Result<disk::Backup> decode_backup(const std::string& bytes) {
  RETURN_IF_ERROR(check_backup_header(bytes));
  const uint64_t size = get_le(as_u8(bytes) + 16, 8);
  if (size != bytes.size() - backup_header_bytes)
    return fail(ErrorCode::corrupt,
                fmt::format("the backup is incomplete: found {} of {} bytes", bytes.size(),
                            size + backup_header_bytes),
                0, "Use another copy. Each node keeps daily backups in /var/backups/holdfast");
  if (crc32c(bytes.data() + backup_header_bytes, size) != get_le(as_u8(bytes) + 12, 4))
    return fail(ErrorCode::corrupt, "the backup has a wrong checksum", 0,
                "Use another copy. Each node keeps daily backups in /var/backups/holdfast");
  disk::Backup backup;
  if (!backup.ParseFromArray(bytes.data() + backup_header_bytes, static_cast<int>(size)))
    return fail(ErrorCode::corrupt, "the backup cannot be decoded", 0,
                "Use another copy. Each node keeps daily backups in /var/backups/holdfast");
  Tree tree;
  RETURN_IF_ERROR(tree.load(backup.state().tree()));
  RETURN_IF_ERROR(check_schema(tree));
  for (const auto& files : backup.files()) {
    const auto version = version_of(tree, files.resource(), files.version());
    if (!version || crc32c(files.data().data(), files.data().size()) != version->crc)
      return fail(
          ErrorCode::corrupt,
          fmt::format("the checkpointed files of resource '{}' do not match the database in the backup",
                      files.resource()),
          0, "Use another copy. Each node keeps daily backups in /var/backups/holdfast");
  }
  return backup;
}

Result<Configuration> with_group_of(const Configuration& then, const std::string& group,
                                    Configuration present) {
  auto found = then.groups.find(group);
  if (found == then.groups.end())
    return fail(ErrorCode::not_found, fmt::format("the backup has no group '{}'", group));
  present.groups[group] = found->second;
  std::erase_if(present.resources, [&](const auto& entry) { return group_of(entry.second) == group; });
  for (const auto& [name, resource] : then.resources) {
    if (group_of(resource) != group) continue;
    auto [there, fresh] = present.resources.emplace(name, resource);
    if (!fresh)
      return fail(ErrorCode::already_exists,
                  fmt::format("resource '{}' belongs to group '{}' now", name, group_of(there->second)), 0,
                  "Move the resource back, or delete it from its current group");
  }
  return present;
}

}  // namespace holdfast::core
