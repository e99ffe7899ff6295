// Decides whether a file system is low on space or full. Each change costs a database update, so a state ends
// only when clearly more is free than at its beginning.
#pragma once

#include <sys/statvfs.h>

#include <cstdint>
#include <string>

namespace holdfast::files {

class SpaceWatch {
 public:
  // Returns true if the threshold has changed.
  bool set_threshold(uint64_t percent);
  void update(const struct statvfs& space);

  // "SIZE-BYTES FREE-BYTES INODES FREE-INODES". The blocks that are reserved for root count in neither.
  std::string measurement() const;
  // These return "space", "inodes" or an empty string.
  std::string low() const { return bytes_.is_low ? "space" : inodes_.is_low ? "inodes" : ""; }
  std::string full() const { return bytes_.is_full ? "space" : inodes_.is_full ? "inodes" : ""; }

 private:
  struct Supply {
    uint64_t total = 0, free = 0;
    bool is_low = false, is_full = false;
  };
  void classify(Supply* supply, uint64_t full_below) const;

  uint64_t percent_ = 0;
  Supply bytes_, inodes_;
};

}  // namespace holdfast::files
