#include <algorithm>
#include <cstdlib>
#include <utility>

#include "base/system/distribution.h"
#include "base/text/utf8.h"
#include "build_config.h"
#include "check/cluster/check_node.h"
#include "check/report/most_frequent.h"
#include "model/codes/released_text.h"
#include "model/lun/survival.h"
#include "ops/nodes/preflight.h"

namespace holdfast::ops {
namespace {

core::Protection protection_of(const CheckedNode& node) {
  for (const auto& n : node.status.nodes())
    if (n.id() == node.status.node_id()) return core::protection_of(n);
  return {};
}

bool has_gate(const CheckedNode& node) {
  return protection_of(node).contains(core::protection::write_gate);
}

// The values of the majority.
struct Others {
  std::string software;
  int64_t clock_ahead_ms = 0;  // the median
  bool gate = false;
  bool has_disks = false;
};

Others look_at_all(const std::vector<CheckedNode>& nodes) {
  Others out;
  std::vector<std::string> releases;
  std::vector<int64_t> clocks;
  for (const CheckedNode& node : nodes) {
    if (!node.trouble.empty()) continue;
    releases.push_back(node.status.software());
    clocks.push_back(node.clock_ahead_ms);
    out.gate = out.gate || has_gate(node);
    out.has_disks = out.has_disks || !node.looked_closely() || node.node_preflight.disks_size() > 0;
  }
  out.software = most_frequent(releases);
  out.clock_ahead_ms = median(std::move(clocks));
  return out;
}

void validate_quorum(const CheckedNode& node, CheckReport* report) {
  const auto& quorum = node.status.quorum();
  if (quorum.state() == "unreachable" || quorum.state() == "degraded")
    report->add(node.name, "quorum", fmt::format("Cannot reach the quorum: {}", quorum.reason()),
                fmt::format("Show the paths with: holdfast --node {} quorum status", node.name));
  for (const auto& witness : quorum.witnesses())
    if (witness.state() == "lost" || witness.state() == "unreachable" ||
        is_in(node.name, witness.unreachable_from()))
      report->add(node.name, "quorum",
                  fmt::format("Cannot use witness {}: {}", witness.device(),
                              witness.reason().empty() ? witness.state() : witness.reason()),
                  "Show the next step with: holdfast cluster status");
  for (const auto& path : quorum.paths())
    if (!path.error().empty())
      report->add(node.name, "quorum",
                  fmt::format("The quorum path {} does not work: {}", path.name(), path.error()),
                  "Check the cable, switch, firewall and quorum device. Run on that node: ip -br link; " +
                      distribution_value("show-firewall"));
}

void recommend_witnesses(const api::Status& status, CheckReport* report) {
  if (status.nodes_size() > 1 && status.quorum().witnesses_size() <= 1 && !status.quorum().survives().empty())
    report->remarks.push_back(fmt::format("The quorum is on a single device. To survive its loss, run: {}",
                                          core::recommended_set_command(status)));
}

void validate_protection(const CheckedNode& node, const Others& others, CheckReport* report) {
  if (others.has_disks || others.gate || protection_of(node).contains(core::protection::module_lost))
    validate_module(node.name, has_gate(node), others.gate, report);
  for (const auto& note : node.node_preflight.notes())
    if (note.resource().empty()) report->warn(node.name, "protection", in_one_line(note.why()));
  if (protection_of(node).contains(core::protection::module_outdated))
    report->add(node.name, "protection",
                "The loaded kernel module is older than 0.3.0 and lacks safety fixes",
                "Drain the node, then run there: systemctl stop holdfastd && rmmod holdfast && systemctl "
                "start holdfastd");
  if (protection_of(node).contains(core::protection::watchdog_missing))
    report->add(node.name, "protection",
                "The watchdog device set in holdfast.toml does not exist, or may never reset the node",
                "Correct [watchdog] in /etc/holdfast/holdfast.toml, or load the driver, for example: "
                "modprobe ipmi_watchdog");
  else if (!protection_of(node).contains(core::protection::watchdog))
    report->warn(node.name, "protection",
                 "No watchdog resets the node if it hangs. Set [watchdog] in /etc/holdfast/holdfast.toml");
}

void report_readiness_problem(const CheckedNode& node, api::ReadinessProblem readiness_problem,
                              CheckReport* report) {
  const auto [why, hint] = core::split_hint(readiness_problem.why());
  readiness_problem.set_why(why);
  std::string remedy = readiness_problem.resource().empty()
                           ? "Read the log on that node: journalctl -u holdfastd"
                           : "Fix this on that node, then run: holdfast group drill";
  if (!hint.empty()) remedy = fmt::format("Log in to {}. {}", node.name, hint);
  report->add(node.name, "takeover", text_of(readiness_problem), remedy);
}

void judge_one(const CheckedNode& node, const Others& others, CheckReport* report) {
  if (node.status.software() != others.software)
    report->add(
        node.name, "release",
        fmt::format("The node runs {}, but most nodes run {}", node.status.software(), others.software),
        fmt::format("{}; see " HOLDFAST_DOC_DIR "/guides/upgrade.md", release_hint()));
  validate_clock(node.name, node.clock_ahead_ms - others.clock_ahead_ms,
                 !node.node_preflight.clock_unsynchronized(), report);
  validate_quorum(node, report);
  validate_protection(node, others, report);
  for (const auto& readiness_problem : node.node_preflight.readiness_problems())
    report_readiness_problem(node, readiness_problem, report);
  for (const char* item : {"service", "release", "clock", "quorum", "protection", "takeover"})
    report->looked(node.name, item);
  for (const auto& path : node.node_preflight.file_copies())
    report->remarks.push_back(
        fmt::format("{} has a copy from before a restore: {}", node.name, in_one_line(path)));
  if (!node.looked_closely()) return;
  report->looked(node.name, "space");
  if (node.node_preflight.free_bytes() < free_bytes_min)
    report->add(node.name, "space",
                fmt::format("Only {} MiB are free for the replica of the database",
                            node.node_preflight.free_bytes() >> 20),
                "Free some space on that node: df -h /var/lib/holdfast; journalctl --vacuum-size=200M");
}

}  // namespace

CheckReport validate_nodes(const std::vector<CheckedNode>& nodes) {
  CheckReport out;
  out.items = {"service", "release", "networks",   "clock",   "quorum",
               "disks",   "space",   "protection", "takeover"};
  const Others others = look_at_all(nodes);
  for (const CheckedNode& node : nodes) {
    out.nodes.push_back(node.name);
    if (!node.trouble.empty())
      out.add(node.name, "service", node.trouble, node.remedy);
    else if (!node.takes_part())
      out.add(node.name, "service",
              fmt::format("The node is not in the cluster: {}", node.status.phase_reason()),
              "Read the log on that node: journalctl -u holdfastd");
    else
      judge_one(node, others, &out);
  }
  if (const auto member = std::ranges::find_if(nodes, &CheckedNode::takes_part); member != nodes.end())
    recommend_witnesses(member->status, &out);
  advise_on_timeout(nodes, &out);
  validate_networks(nodes, &out);
  validate_disks(nodes, &out);
  validate_fence_devices(nodes, &out);
  out.sort();
  return out;
}

}  // namespace holdfast::ops
