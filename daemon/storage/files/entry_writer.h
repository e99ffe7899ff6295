// Writes archive entries to the disk with checked system calls. libarchive's own writer reports a failed
// write as a warning, and ignores errors on directories.
#pragma once

#include <string>

#include "storage/files/archive_entries.h"

namespace holdfast {

class EntryWriter {
 public:
  EntryWriter();

  // Creates the file, link or directory `name`, which must not exist. Does not sync it.
  Status create(const std::string& name, archive_entry* entry, std::string_view content);
  // Applies the metadata of `entry` to `name`, which must be a directory or a file that create() made.
  Status apply_metadata(const std::string& name, archive_entry* entry);

  // Describes an attribute that the file system or a security policy refused, or is empty.
  const std::string& remark() const { return remark_; }

 private:
  Status set_attribute(const std::string& file, archive_entry* entry, const char* name,
                       std::string_view value);
  std::string encode_acl(archive_entry* entry, int type);

  Archive names_{archive_write_disk_new()};  // only looks up users and groups
  std::string remark_;
};

}  // namespace holdfast
