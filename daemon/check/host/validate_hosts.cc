#include <cstdlib>
#include <map>
#include <utility>

#include "check/host/check_host.h"
#include "check/report/most_frequent.h"
#include "iscsi/block/nvme_controllers.h"

namespace holdfast::ops {
namespace {

struct OtherHosts {
  std::string release;
  int64_t clock_ahead_ms = 0;  // the median
  bool module = false;
  std::map<std::string, std::string> initiators, nvme_host_ids;  // Maps each name to its first machine.
};

OtherHosts look_at_all(const std::vector<CheckedHost>& hosts) {
  OtherHosts out;
  std::vector<std::string> releases;
  std::vector<int64_t> clocks;
  for (const CheckedHost& host : hosts) {
    if (!host.trouble.empty()) continue;
    releases.push_back(host.facts.release);
    clocks.push_back(host.clock_ahead_ms);
    out.module = out.module || host.facts.module;
    out.initiators.emplace(host.facts.initiator, host.name);
    out.nvme_host_ids.emplace(host.facts.nvme_host_id, host.name);
  }
  out.release = most_frequent(releases);
  out.clock_ahead_ms = median(std::move(clocks));
  return out;
}

void judge_one(const CheckedHost& host, const OtherHosts& others, CheckReport* report) {
  const HostFacts& facts = host.facts;
  for (const char* item : {"service", "release", "clock", "space", "protection"})
    report->looked(host.name, item);
  if (!facts.cluster.empty())
    report->add(host.name, "service",
                fmt::format("The machine is already a node of cluster '{}'", facts.cluster),
                "Check that cluster with 'holdfast cluster check', or remove it from the machine with: "
                "holdfast cluster destroy");
  else if (!facts.port_error.empty())
    report->add(host.name, "service", fmt::format("{}: another program uses the port", facts.port_error),
                "Choose another --port, or find the program with: ss -lnptu sport = :7420");
  if (facts.release != others.release)
    report->add(host.name, "release",
                fmt::format("The machine has release {}, but most have {}", facts.release, others.release),
                release_hint());
  validate_clock(host.name, host.clock_ahead_ms - others.clock_ahead_ms, facts.clock_synchronized, report);
  if (facts.free_bytes < free_bytes_min)
    report->add(host.name, "space", fmt::format("Only {} MiB are free in /var/lib", facts.free_bytes >> 20),
                "Free some space on that machine: df -h");
  validate_module(host.name, facts.module, others.module, report);
  const auto& same = others.initiators.at(facts.initiator);
  if (!facts.initiator.empty() && same != host.name)
    report->add(host.name, "disks",
                fmt::format("The machine has the same iSCSI name as {}: {}", same, facts.initiator),
                "Run on that machine: echo \"InitiatorName=$(iscsi-iname)\" >/etc/iscsi/initiatorname.iscsi; "
                "systemctl restart iscsid");
  const auto& same_id = others.nvme_host_ids.at(facts.nvme_host_id);
  if (!facts.nvme_host_id.empty() && same_id != host.name)
    report->add(host.name, "disks",
                fmt::format("The machine has the same NVMe host id as {}: {}", same_id, facts.nvme_host_id),
                disk::how_to_set_host_id);
}

}  // namespace

CheckReport validate_hosts(const std::vector<CheckedHost>& hosts) {
  CheckReport out;
  out.items = {"service", "release", "networks", "clock", "disks", "space", "protection"};
  const OtherHosts others = look_at_all(hosts);
  for (const CheckedHost& host : hosts) {
    out.nodes.push_back(host.name);
    if (host.trouble.empty())
      judge_one(host, others, &out);
    else
      out.add(host.name, "service", host.trouble, host.remedy);
  }
  validate_host_networks(hosts, &out);
  validate_host_disks(hosts, &out);
  out.sort();
  return out;
}

}  // namespace holdfast::ops
