#include "resources/sdk/cxx/sdk/cleanup.h"
#include "fs-hooks/dismount/dismount.h"
#include "fs-hooks/mounts/mounts.h"

namespace holdfast::filesystem_cleanup {
namespace {

constexpr Duration unmount_timeout = Duration::milliseconds(3000);
Status remove_mount(const LedgerEntry& entry) {
  HOLDFAST_TRY(auto device, fs::parse_device_number(entry.detail));
  return fs::dismount_at_once(device, unmount_timeout);
}

const CleanupRegistration registration([](const CleanupContext&) -> Cleaners {
  return {{"mount", {CleanupPhase::mounts, remove_mount}}};
});

}  // namespace

}  // namespace holdfast::filesystem_cleanup
