#include <algorithm>
#include <map>

#include "base/disk_identity.h"
#include "check/host/check_host.h"
#include "check/report/most_frequent.h"

namespace holdfast::ops {
namespace {

struct SeenHostDisk {
  std::string host;
  const HostDisk* disk;
};
using Disks = std::map<std::string, std::vector<SeenHostDisk>>;  // by identity

std::string size_text(const HostDisk& disk) {
  return std::to_string(disk.size_bytes >> 20) + " MiB";
}

// Local disks of virtual machines can have equal identities. A disk that all machines use is taken to be
// local.
bool is_shared(const std::vector<SeenHostDisk>& all) {
  return all.size() > 1 && std::any_of(all.begin(), all.end(),
                                       [](const SeenHostDisk& seen) { return seen.disk->in_use.empty(); });
}

void validate_disk(const std::string& identity, const std::vector<SeenHostDisk>& all, CheckReport* report) {
  std::vector<uint64_t> sizes;
  uint32_t paths = 0;
  for (const SeenHostDisk& seen : all) {
    sizes.push_back(seen.disk->size_bytes);
    paths = std::max(paths, seen.disk->working_paths);
  }
  const uint64_t usual = most_frequent(sizes);
  for (const auto& [host, disk] : all) {
    const std::string what = fmt::format("Disk {} ({} on this machine) ", identity, disk->device);
    const auto add = [&, &host = host](const std::string& text, std::string remedy) {
      report->add(host, "disks", what + text, std::move(remedy));
    };
    const std::string name = disk->identity.starts_with("naa.")
                                 ? "/dev/disk/by-id/wwn-0x" + to_lower_ascii(disk->identity.substr(4))
                                 : disk->device;
    if (!disk->in_use.empty())
      add(fmt::format("is in use: {}", disk->in_use),
          fmt::format(
              "Unmount the disk, and remove it from /etc/fstab, LVM and MD. Find its mounts with: findmnt {}",
              name));
    else if (!disk->reservations)
      add("does not support persistent reservations",
          fmt::format("Run on that machine: holdfast disk probe {}", name));
    if (disk->size_bytes != usual)
      add(fmt::format("has {}, but {} MiB on the other machines", size_text(*disk), usual >> 20),
          "Run on that node: iscsiadm -m session --rescan");
    if (disk->working_paths < paths)
      add(fmt::format("has {} working paths, but {} on the other machines", disk->working_paths, paths),
          "Run on that node: iscsiadm -m node --login; multipath -ll. For NVMe, run: nvme connect-all");
  }
}

}  // namespace

void validate_host_disks(const std::vector<CheckedHost>& hosts, CheckReport* report) {
  Disks disks;
  std::vector<std::string> answering;
  for (const CheckedHost& host : hosts) {
    if (!host.trouble.empty()) continue;
    answering.push_back(host.name);
    for (const HostDisk& disk : host.facts.disks)
      disks[to_lower_ascii(disk.identity)].push_back({host.name, &disk});
  }
  if (answering.size() < 2) return;
  bool one_for_all = false;
  for (const auto& [identity, all] : disks) {
    if (all.size() == 1 && all.front().disk->reservations)
      report->remarks.push_back(
          fmt::format("Only {} has disk {} ({}, {}). To share it, map it to the other machines on the array",
                      all.front().host, identity, all.front().disk->device, size_text(*all.front().disk)));
    if (!is_shared(all)) continue;
    validate_disk(identity, all, report);
    one_for_all = one_for_all || all.size() == answering.size();
    for (const auto& host : answering)
      if (std::none_of(all.begin(), all.end(), [&](const SeenHostDisk& seen) { return seen.host == host; }))
        report->add(host, "disks",
                    fmt::format("The machine does not see disk {}, which the others have", identity),
                    "Map the LUN to that node on the array, then run there: iscsiadm -m node --login; "
                    "iscsiadm -m session --rescan. For NVMe, run: nvme connect-all");
  }
  for (const auto& host : answering) report->looked(host, "disks");
  if (!one_for_all)
    report->add(answering.front(), "disks", "No disk is shared by all machines",
                "Log in to the storage on each: iscsiadm -m discovery -t sendtargets -p PORTAL; iscsiadm -m "
                "node --login. For NVMe, run: nvme connect-all");
}

}  // namespace holdfast::ops
