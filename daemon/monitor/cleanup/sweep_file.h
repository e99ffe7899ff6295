// The file of a ledger. It is valid JSON at whatever moment its writer is killed, and one entry more or less
// costs one small write: the entry takes the place of blanks, or blanks take its place.
#pragma once

#include <sys/types.h>

#include <map>
#include <string>
#include <vector>

#include "monitor/cleanup/ledger.h"

namespace holdfast::monitor {

// The entries of a file; empty when there is none or it was written before the last boot (nothing survived
// that).
Result<std::vector<LedgerEntry>> read_ledger(const std::string& path);
Status write_ledger(const std::string& path, const std::vector<LedgerEntry>& entries);

// A Ledger::Keep. Who reads the file without the monitor's lock may see half of a write.
class SweepFile {
 public:
  explicit SweepFile(std::string path) : path_(std::move(path)) {}
  Status operator()(const std::vector<LedgerEntry>& entries, LedgerChange change);

 private:
  Status replace(const std::vector<LedgerEntry>& entries);
  // False: the file has to be replaced.
  bool patch(LedgerChange change);
  bool add(int fd, const LedgerEntry& entry);
  bool blank(int fd, size_t at);
  size_t place(const LedgerEntry& entry, size_t bytes);

  std::string path_;
  ino_t inode_ = 0;  // 0: the rest does not describe the file
  size_t used_ = 0, size_ = 0;
  std::map<std::string, size_t> places_;  // by resource, kind and key
  std::map<size_t, size_t> lengths_;      // by place
};

}  // namespace holdfast::monitor
