// Allocates space for checkpointed files on the quorum LUN, after the log. Each version is contiguous. Only
// the database records which space is in use, so an uncommitted write is free space again. See
// docs/internals/formats/quorum-lun.md.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "model/database/tree.h"
#include "proto/disk.pb.h"

namespace holdfast::core {

struct Extent {
  uint64_t offset_bytes = 0, size_bytes = 0;  // the size of the content, which occupies whole blocks
};

struct FileVersion {
  uint64_t number = 0;
  Extent place;
  uint32_t crc = 0;  // CRC-32C of the content
  uint64_t token = 0;
  NodeId node;  // the node that captured the files
  uint64_t wall_time_ms = 0;
  uint32_t files = 0;
  std::vector<std::string> paths;  // the version contains all files at or below these paths
  bool restored = false;           // an administrator chose this content, so `node` does not have it
  // Shared by the versions of one resource, until a path is removed. A later resource with the same name has
  // another lineage. Releases before 0.4.0 stored none, which reads as 0.
  uint64_t lineage = 0;
};

// Returns the part of the LUN that stores checkpointed files.
Extent file_region(const disk::Superblock& superblock, uint64_t lun_bytes);
// Returns the versions of a resource, oldest first.
std::vector<FileVersion> versions_of(const Tree& tree, const std::string& resource);
// Returns version `number`, or the newest version for 0.
std::optional<FileVersion> version_of(const Tree& tree, const std::string& resource, uint64_t number);
// Normalizes "/etc//shop/" to "/etc/shop".
std::string plain_path(const std::string& path);
// Returns the normalized CheckpointFiles of a resource.
std::vector<std::string> paths_of(const Tree& tree, const std::string& resource);
// Returns the parts of the current paths `now` that the version covers. Paths may have been added or removed
// since the capture.
std::vector<std::string> paths_covered(const FileVersion& version, const std::vector<std::string>& now);
// Call this when `edit` changes CheckpointFiles to `next`. The stored versions then stop describing the
// removed paths, and a version without any other path is dropped.
void forget_removed_paths(const Tree& tree, const std::string& resource, std::vector<std::string> next,
                          Edit* edit);
// The same for each resource whose CheckpointFiles a valid raw transaction changes.
void forget_removed_paths(const Tree& tree, Transaction* transaction);
// Finds contiguous free space outside the recorded versions and `taken`. Returns nothing if there is not
// enough.
std::optional<uint64_t> find_space(const Tree& tree, const std::vector<Extent>& taken, Extent region,
                                   uint64_t size_bytes);
// Space for a new version, and the older versions that must be dropped first.
struct Room {
  uint64_t offset_bytes = 0;
  std::vector<std::string> dropped_keys;
};
// Prefers free space, then older versions of `resource`, then those of other resources, oldest first. Never
// drops the newest version of a resource. Returns none if the version cannot fit.
std::optional<Room> find_room(const Tree& tree, std::vector<Extent> taken, Extent region,
                              const std::string& resource, uint64_t size_bytes);
std::string version_key(const std::string& resource, uint64_t number);

// Returns the report of the owner in `generation` on the current paths: why changes are not stored, or an
// empty string. Returns none if there is no such report.
std::optional<std::string> capture_report(const Tree& tree, const std::string& resource, uint64_t generation);
// Returns a warning if that report names a problem, or if the resource runs without any stored version.
// Otherwise returns an empty string.
std::string unsaved_warning(const Tree& tree, const std::string& resource, uint64_t generation);

// Records `version` as the newest version, and removes the oldest versions beyond `keep`.
void add_version(const Tree& tree, const std::string& resource, FileVersion version, uint64_t keep,
                 Edit* edit);

// Sets the size and checksum of the version to those of `content`. The offset does not change.
void name_content(const std::string& resource, const FileVersion& version, const std::string& content,
                  Sequence now, Tree* tree);

// Used when a LUN is formatted with `tree` as its database.
struct Relocation {
  std::string resource;
  FileVersion version;  // with its new place
};
// Prepares `tree` for a rebuilt LUN. Keeps the versions that are still on the LUN (`holds`). Allocates new
// space for the versions that are available elsewhere (`has`), and returns them for the caller to write.
// Removes all other versions, and lists the resources that lose their newest version in `gone`.
std::vector<Relocation> relocate_versions(
    Extent region, const std::function<bool(const FileVersion&)>& holds,
    const std::function<bool(const std::string& resource, const FileVersion&)>& has, Sequence now, Tree* tree,
    std::vector<std::string>* gone);

}  // namespace holdfast::core
