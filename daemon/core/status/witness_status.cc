#include "core/status/witness_status.h"

#include <algorithm>

#include "base/strings.h"
#include "base/text/shell_word.h"
#include "base/witness_name.h"
#include "build_config.h"
#include "model/codes/codes.h"
#include "model/lun/survival.h"
#include "model/properties/bounds.h"
#include "model/quorum/witnesses.h"

namespace holdfast::core {
namespace {

void warn_of_witness(const api::WitnessStatus& witness, api::Status* status) {
  constexpr int32_t down = 1;
  const std::string& device = witness.device();
  const WarningSubject subject{.node = std::string(node_of_witness(device))};
  const auto node =
      std::ranges::find_if(status->nodes(), [&](const auto& n) { return n.name() == subject.node; });
  const bool is_on_node = node != status->nodes().end();
  if (!subject.node.empty() && !is_on_node)
    return warn(status, warning::witness_lost, subject,
                fmt::format("witness {} is on an evicted node", device),
                fmt::format("Replace it with: {}", recommended_set_command(*status)));
  if (witness.diverged())
    return warn(
        status, warning::witness_lost, subject,
        fmt::format("witness {} has updates that the cluster lacks, because the other witnesses were rolled "
                    "back. It keeps its data, and no longer counts",
                    device),
        "See " HOLDFAST_DOC_DIR "/troubleshooting/quorum-rolled-back.md");
  const auto& all = status->quorum().witnesses();
  const auto is_lost = [](const api::WitnessStatus& other) { return other.state() == "lost"; };
  if (is_lost(witness) && 2 * std::count_if(all.begin(), all.end(), is_lost) > all.size())
    return warn(status, warning::witness_lost, subject,
                fmt::format("witness {} has lost its data, and no majority is left", device),
                "Read: holdfast quorum rebuild --help");
  if (is_lost(witness))
    return warn(status, warning::witness_lost, subject,
                fmt::format("witness {} has lost its data, and no longer counts", device),
                fmt::format("Format it again with: {}", quorum_set_command(witness_devices_in(*status))));
  if (is_on_node && node->state() == down) return;  // The node has its own warning.
  if (witness.state() == "unreachable" && witness.is_missing() && !is_file_witness(device))
    warn(
        status, warning::witness_failed, subject, fmt::format("the LUN of witness {} is missing", device),
        "Map the LUN to all nodes again, or run: holdfast quorum replace DEVICE --old " + shell_word(device));
  else if (witness.state() == "unreachable")
    warn(status, warning::witness_failed, subject, fmt::format("witness {} does not answer", device),
         is_on_node ? "Run on that node: systemctl status holdfast-witness"
                    : "Repair it, or run: holdfast quorum replace DEVICE --old " + shell_word(device));
  else if (!witness.unreachable_from().empty())
    warn(status, warning::witness_failed, subject,
         fmt::format("witness {} is unreachable from {}", device, join(witness.unreachable_from())),
         fmt::format("Show the cause with: holdfast --node {} quorum status", witness.unreachable_from(0)));
  else if (witness.state() == "behind")
    warn(status, warning::witness_failed, subject, fmt::format("witness {} lacks the latest updates", device),
         "If this lasts, check it with: holdfast quorum verify");
}

// True if the other members can replace some member, but only with the help of `slow` or another slow witness.
bool is_needed_by_failover(const api::WitnessStatus& slow, const api::Status& status) {
  constexpr int32_t up = 0, paused = 2;
  const auto is_member = [](const api::NodeStatus& node) {
    return node.state() == up || node.state() == paused;
  };
  const auto& all = status.quorum().witnesses();
  if (std::ranges::count_if(status.nodes(), is_member) < 2) return false;
  return std::ranges::any_of(status.nodes(), [&](const api::NodeStatus& failed) {
    const auto remains = [&](const api::WitnessStatus& witness) {
      return (witness.state() == "current" || witness.state() == "behind") &&
             node_of_witness(witness.device()) != failed.name();
    };
    const auto is_quick = [&](const api::WitnessStatus& witness) {
      return remains(witness) && witness.needed_lease_margin_ms() == 0;
    };
    return is_member(failed) && remains(slow) && 2 * std::ranges::count_if(all, remains) > all.size() &&
           2 * std::ranges::count_if(all, is_quick) <= all.size();
  });
}

void warn_of_latency(const api::WitnessStatus& witness, api::Status* status) {
  if (witness.needed_lease_margin_ms() == 0 || !is_needed_by_failover(witness, *status)) return;
  std::string next = "Move the witness to a faster disk or network";
  if (witness.needed_lease_margin_ms() <= timing_most.lease_margin.ms())
    next += fmt::format(", or run: holdfast cluster set LeaseMarginMs={}", witness.needed_lease_margin_ms());
  warn(status, warning::witness_slow, {.node = std::string(node_of_witness(witness.device()))},
       fmt::format("witness {} needs {} ms for a read and {} ms for a write, so a failover would suspend the "
                   "services on the other nodes",
                   witness.device(), witness.read_latency_us() / 1000, witness.write_latency_us() / 1000),
       next);
}

}  // namespace

void describe_latency(const WitnessLatency& latency, const Timing& timing, api::WitnessStatus* witness) {
  witness->set_read_latency_us(static_cast<uint32_t>(latency.read.us()));
  witness->set_write_latency_us(static_cast<uint32_t>(latency.write.us()));
  // The leases are renewed after the promise and the vote, which may follow a disk heartbeat. The other
  // commands of an arbitration need no sync.
  constexpr int writes = 3, other_commands = 8;
  const Duration arbitration = latency.write * writes + latency.read * other_commands;
  const Duration regroup = timing.heartbeat_interval + regroup_tick * 3;
  // A margin that is too short for any arbitration is not the fault of the witness.
  if (arbitration <= std::max(timing.lease_margin - regroup, arbitration_delay_step)) return;
  // The reserve keeps the warning away when the latency varies.
  constexpr int64_t step_ms = 100;
  const int64_t needed_ms = (regroup + arbitration * 5 / 4).ms();
  witness->set_needed_lease_margin_ms(static_cast<uint32_t>((needed_ms / step_ms + 1) * step_ms));
}

void describe_witnesses(api::Status* status) {
  if (status->nodes().empty() || (status->phase() != "member" && status->phase() != "regroup")) return;
  const auto witnesses = witnesses_in(*status);
  const Survival survival = survival_of(*status, witnesses);
  status->mutable_quorum()->set_survives(survival.text);
  status->mutable_quorum()->set_spare_witnesses(survival.spare_witnesses);
  if (witnesses.size() > 1 || witnesses.front().state() == "lost")
    for (const auto& witness : witnesses) warn_of_witness(witness, status);
  else if (!survival.needed_nodes.empty())
    warn(status, warning::witnesses_shared, {.node = survival.needed_nodes.front()},
         fmt::format("the only witness is on node '{}', so the loss of that node stops all groups",
                     survival.needed_nodes.front()),
         fmt::format("Add witnesses with: {}", recommended_set_command(*status)));
  for (const auto& witness : witnesses) warn_of_latency(witness, status);
  for (const auto& shared : survival.shared)
    warn(status, warning::witnesses_shared, {}, shared,
         "Move one with: holdfast quorum replace DEVICE --old WITNESS");
}

}  // namespace holdfast::core
