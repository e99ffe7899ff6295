#include "resources/sdk/cxx/sdk/cleanup.h"
#include <cstdio>
#include "iscsi/block/drain.h"
#include "kmod/user/gate.h"

namespace holdfast::physical_disk_cleanup {
namespace {

constexpr Duration gate_timeout = Duration::milliseconds(1000);
// A gate that is still in use is closed, which fails all writes.
Status remove_gate(const LedgerEntry& entry) {
  if (gates::remove_gate(entry.key, gate_timeout)) return {};
  return gates::close_gate(entry.key, gate_timeout);
}

// Fails the writes in a multipath queue. An error is harmless: the next online of the disk drains it again.
Status remove_device(const LedgerEntry& entry) {
  if (const auto device = disk::find_paths(entry.key); device && !device->multipath.empty())
    if (const Status drained = disk::drain_writes(*device, Duration::milliseconds(300)); !drained)
      fprintf(stderr, "holdfast-monitor: %s, ignoring\n", drained.error().text().c_str());
  return {};
}

const CleanupRegistration registration([](const CleanupContext&) -> Cleaners {
  return {{"gate", {CleanupPhase::gates, remove_gate}}, {"device", {CleanupPhase::devices, remove_device}}};
});

}  // namespace

}  // namespace holdfast::physical_disk_cleanup
