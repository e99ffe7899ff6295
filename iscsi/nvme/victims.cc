#include "iscsi/nvme/victims.h"

#include <algorithm>
#include <sstream>
#include <utility>

#include "base/strings.h"

namespace holdfast::nvme {

Victims::Victims(const std::string& disk, Records records)
    : name_(base_name(disk) + ".victims"), records_(std::move(records)) {}

// Each line has a key in hexadecimal digits, and a host id.
void Victims::load_once() {
  if (std::exchange(is_loaded_, true)) return;
  const auto text = records_.load(name_);
  if (!text) return records_.warn(fmt::format("{}, ignoring", text.error().text()));
  std::istringstream lines(*text);
  ReservationKey key;
  for (std::string host_id; lines >> std::hex >> key.value >> host_id;) by_key_[key].insert(host_id);
}

std::set<std::string> Victims::of(ReservationKey key) {
  load_once();
  const auto found = by_key_.find(key);
  return found == by_key_.end() ? std::set<std::string>() : found->second;
}

Status Victims::add(ReservationKey key, const std::string& host_id,
                    const std::vector<scsi::FullStatusEntry>& registered) {
  auto hosts = of(key);
  if (!hosts.insert(host_id).second) return {};
  auto wanted = by_key_;
  std::erase_if(wanted, [&](const auto& entry) {
    return std::ranges::count(registered, entry.first, &scsi::FullStatusEntry::key) == 0;
  });
  wanted[key] = hosts;
  std::string text;
  for (const auto& [preempting, victims] : wanted)
    for (const auto& victim : victims) text += fmt::format("{:x} {}\n", preempting.value, victim);
  if (const Status saved = records_.save(name_, text); !saved) {
    // After a restart, a missing record leads to a refusal. An incomplete record would lead to a false proof.
    if (hosts.size() > 1) return saved;
    records_.warn(
        fmt::format("{}. If this node fails during the takeover, you must run: holdfast disk reserve DEVICE",
                    saved.error().text()));
  }
  by_key_ = std::move(wanted);
  return {};
}

void Victims::clear() {
  by_key_.clear();
  if (const Status removed = records_.save(name_, ""); !removed)
    records_.warn(fmt::format("{}, ignoring", removed.error().text()));
}

}  // namespace holdfast::nvme
