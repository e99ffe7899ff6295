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
  uint64_t offset_bytes = 0, size_bytes = 0;  // size: of the content; whole blocks are used
};

struct FileVersion {
  uint64_t number = 0;
  Extent place;
  uint32_t crc = 0;  // CRC-32C of the content
  uint64_t token = 0;
  NodeId node;  // where they were captured
  uint64_t wall_time_ms = 0;
  uint32_t files = 0;
  std::vector<std::string> paths;  // of which these are all files
  bool restored = false;           // an administrator chose this content, so `node` does not have it
};

// The part of the LUN that is there for them.
Extent file_region(const disk::Superblock& superblock, uint64_t lun_bytes);
// Of one resource, oldest first.
std::vector<FileVersion> versions_of(const Tree& tree, const std::string& resource);
// One of them; 0: the newest.
std::optional<FileVersion> version_of(const Tree& tree, const std::string& resource, uint64_t number);
// "/etc//shop/" is "/etc/shop".
std::string plain_path(const std::string& path);
// The files and folders that follow a resource, as plain paths.
std::vector<std::string> paths_of(const Tree& tree, const std::string& resource);
// Where this version says which files there are, of the paths that follow the resource now. Others may have
// been added or removed since.
std::vector<std::string> paths_covered(const FileVersion& version, const std::vector<std::string>& now);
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
// Returns a warning if that report names a problem, and an empty string otherwise.
std::string unsaved_warning(const Tree& tree, const std::string& resource, uint64_t generation);

// Writes it down as the newest version, and forgets those beyond `keep`.
void add_version(const Tree& tree, const std::string& resource, FileVersion version, uint64_t keep,
                 Edit* edit);

// This version is of that content from now on, wherever it lies.
void name_content(const std::string& resource, const FileVersion& version, const std::string& content,
                  Sequence now, Tree* tree);

// Used when a LUN is formatted with `tree` as its database.
struct Relocation {
  std::string resource;
  FileVersion version;  // with its new place
};
// Leaves in `tree` only the versions that `holds` says are on the LUN, and those of which `has` says that
// their content is known otherwise: they get a new place, which is returned, and have to be written there.
// `gone`: resources without any version now.
std::vector<Relocation> relocate_versions(
    Extent region, const std::function<bool(const FileVersion&)>& holds,
    const std::function<bool(const std::string& resource, const FileVersion&)>& has, Sequence now, Tree* tree,
    std::vector<std::string>* gone);

}  // namespace holdfast::core
