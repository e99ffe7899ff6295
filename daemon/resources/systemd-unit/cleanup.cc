#include "resources/sdk/cxx/sdk/cleanup.h"
#include <cstdio>
#include "resources/common/containers/control_group.h"
#include "resources/common/containers/freezer.h"
#include "resources/common/systemd/end.h"

namespace holdfast::systemd_unit_cleanup {
namespace {

constexpr Duration unit_timeout = Duration::milliseconds(3000);
// Stopping the units one by one could outlast the lease, and Restart= would revive a killed unit. All units
// are therefore frozen first.
void freeze_units(const std::vector<LedgerEntry>& entries) {
  for (const auto& entry : entries) {
    if (entry.kind != "unit") continue;
    const Status frozen = entry.key.ends_with(".service") ? units::Freezer(entry.detail).freeze()
                                                          : units::ControlGroup(entry.detail).freeze(true);
    if (!frozen && frozen.error().code != ErrorCode::not_found)
      fprintf(stderr, "holdfast-monitor: %s, ignoring\n", frozen.error().text().c_str());
  }
}

Status remove_unit(const LedgerEntry& entry) {
  return units::end_at_once(entry.key, entry.detail, unit_timeout);
}

const CleanupRegistration registration([](const CleanupContext& context) -> Cleaners {
  freeze_units(context.entries);
  return {{"unit", {CleanupPhase::control_groups, remove_unit}}};
});

}  // namespace

}  // namespace holdfast::systemd_unit_cleanup
