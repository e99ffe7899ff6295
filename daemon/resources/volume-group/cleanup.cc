#include "resources/sdk/cxx/sdk/cleanup.h"
#include "resources/common/mapped/volumes.h"

namespace holdfast::volume_group_cleanup {
namespace {

Status remove_volumes(const LedgerEntry& entry) {
  return volumes::cut_off_volumes(volumes::lvm_prefix(entry.key), Duration::milliseconds(2500));
}

const CleanupRegistration registration([](const CleanupContext&) -> Cleaners {
  return {{"volumes", {CleanupPhase::volumes, remove_volumes}}};
});

}  // namespace

}  // namespace holdfast::volume_group_cleanup
