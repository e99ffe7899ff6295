#include "core/status/witness_status.h"

#include <algorithm>

#include "base/strings.h"
#include "base/text/shell_word.h"
#include "base/witness_name.h"
#include "model/codes/codes.h"
#include "model/lun/survival.h"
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

}  // namespace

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
  for (const auto& shared : survival.shared)
    warn(status, warning::witnesses_shared, {}, shared,
         "Move one with: holdfast quorum replace DEVICE --old WITNESS");
}

}  // namespace holdfast::core
