#include "resources/sdk/cxx/sdk/cleanup.h"
#include "resources/common/mapped/volumes.h"

namespace holdfast::luks_cleanup {
namespace {

Status close_volume(const LedgerEntry& entry) {
  return volumes::cut_off_volumes(entry.key, Duration::milliseconds(2500));
}

const CleanupRegistration registration([](const CleanupContext&) -> Cleaners {
  return {{"luks", {CleanupPhase::volumes, close_volume}}};
});

}  // namespace

}  // namespace holdfast::luks_cleanup
