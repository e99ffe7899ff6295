#include <cstdlib>
#include <map>
#include <utility>

#include "check/host/check_host.h"
#include "check/report/most_frequent.h"

namespace holdfast::ops {
namespace {

struct OtherHosts {
  std::string release;
  int64_t clock_ahead_ms = 0;  // the median
  bool module = false;
  std::map<std::string, std::string> initiators;  // and who has each first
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
    report->add(host.name, "service", "it is a node of cluster '" + facts.cluster + "' already",
                "there: holdfast cluster check; or, to take it out: holdfast cluster destroy");
  else if (!facts.port_error.empty())
    report->add(host.name, "service", facts.port_error + ": another program has it",
                "find it there: ss -lnptu sport = :7420; or choose another --port");
  if (facts.release != others.release)
    report->add(host.name, "release", fmt::format("it has {}, most have {}", facts.release, others.release),
                mend_release);
  validate_clock(host.name, host.clock_ahead_ms - others.clock_ahead_ms, facts.clock_synchronized, report);
  if (facts.free_bytes < free_bytes_min)
    report->add(host.name, "space", fmt::format("{} MiB are free below /var/lib", facts.free_bytes >> 20),
                "make room there: df -h");
  validate_module(host.name, facts.module, others.module, report);
  const auto& same = others.initiators.at(facts.initiator);
  if (!facts.initiator.empty() && same != host.name)
    report->add(
        host.name, "disks", fmt::format("it has the same iSCSI name as {}: {}", same, facts.initiator),
        "there: echo \"InitiatorName=$(iscsi-iname)\" >/etc/iscsi/initiatorname.iscsi; systemctl restart "
        "iscsid");
}

}  // namespace

CheckReport judge_hosts(const std::vector<CheckedHost>& hosts) {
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
  judge_host_networks(hosts, &out);
  judge_host_disks(hosts, &out);
  out.sort();
  return out;
}

}  // namespace holdfast::ops
