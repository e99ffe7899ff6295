#include "monitor/siblings.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>

#include "monitor/cleanup/sweep_file.h"

namespace holdfast::monitor {
namespace {

bool ended(const std::string& folder) {
  const int fd = open((folder + "/monitor.lock").c_str(), O_RDONLY | O_CLOEXEC);
  const bool held = fd >= 0 && flock(fd, LOCK_SH | LOCK_NB) != 0;
  if (fd >= 0) close(fd);
  if (held) return false;
  const auto entries = read_ledger(folder + "/resources.json");
  return entries && std::all_of(entries->begin(), entries->end(),
                                [](const LedgerEntry& entry) { return entry.kind == "device"; });
}

}  // namespace

bool siblings_ended(const std::string& state_dir) {
  std::error_code ignored;
  for (const auto& folder : std::filesystem::directory_iterator(state_dir + "/monitors", ignored))
    if (!ended(folder.path())) return false;
  return true;
}

}  // namespace holdfast::monitor
