#include "monitor/siblings.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>

#include "base/io/read_file.h"
#include "base/process/unkillable.h"
#include "monitor/cleanup/sweep_file.h"

namespace holdfast::monitor {
namespace {

bool ended(const std::string& folder) {
  if (is_locked(folder + "/monitor.lock")) return false;
  const auto entries = read_ledger(folder + "/resources.json");
  return entries && std::all_of(entries->begin(), entries->end(),
                                [](const LedgerEntry& entry) { return entry.kind == "device"; });
}

}  // namespace

bool siblings_ended(const std::string& state_dir) {
  for (const auto& folder : entries_of(state_dir + "/monitors"))
    if (!ended(folder)) return false;
  return true;
}

}  // namespace holdfast::monitor
