// The cleanup record on disk. It is valid JSON whenever its writer is killed. Adding or removing an entry
// takes one small write, which swaps the entry with blanks.
#pragma once

#include <sys/types.h>

#include <map>
#include <string>
#include <vector>

#include "monitor/cleanup/ledger.h"

namespace holdfast::monitor {

// Returns no entries if the file is missing or is from an earlier boot.
Result<std::vector<LedgerEntry>> read_ledger(const std::string& path);

// Implements Ledger::Keep. A reader without the monitor's lock may see a partial write.
class SweepFile {
 public:
  explicit SweepFile(std::string path) : path_(std::move(path)) {}
  Status operator()(const std::vector<LedgerEntry>& entries, LedgerChange change);

 private:
  Status replace(const std::vector<LedgerEntry>& entries);
  // Returns false if the whole file must be rewritten.
  bool patch(LedgerChange change);
  bool add(int fd, const LedgerEntry& entry);
  bool blank(int fd, size_t at);
  size_t place(const LedgerEntry& entry, size_t bytes);

  std::string path_;
  ino_t inode_ = 0;  // If 0, the other members do not describe the file.
  size_t used_ = 0, size_ = 0;
  std::map<std::string, size_t> places_;  // by resource, kind and key
  std::map<size_t, size_t> lengths_;      // by place
};

}  // namespace holdfast::monitor
