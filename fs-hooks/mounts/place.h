// Which file system something lies on, also when that answers nothing but errors.
#pragma once

#include <fcntl.h>
#include <sys/types.h>

#include <cstdint>
#include <set>
#include <string>

namespace holdfast::fs {

constexpr uint64_t no_mount = UINT64_MAX;
// Returns the Mount::id of an open file, or no_mount. Makes system calls only.
uint64_t mount_id_of(int descriptor);

// An overlay gives a file the device of the layer on which it lies, and an XFS that has shut itself down
// refuses even stat(): in both cases its mount tells where it was opened.
class Place {
 public:
  explicit Place(dev_t device);

  // The links in /proc lead to the object itself, without a walk over path names.
  bool has(const std::string& path, int directory = AT_FDCWD) const {
    return has(directory, path.c_str(), 0);
  }
  bool has(int descriptor) const { return has(descriptor, "", AT_EMPTY_PATH); }
  dev_t device() const { return device_; }

 private:
  bool has(int directory, const char* path, int flags) const;

  dev_t device_;
  std::set<uint64_t> mounts_;
};

}  // namespace holdfast::fs
