#include "resources/sdk/cxx/sdk/cleanup.h"
#include "resources/md-mirror/linux_array.h"

namespace holdfast::md_mirror_cleanup {
namespace {

Status remove_array(const LedgerEntry& entry) {
  return mirror::make_linux_array()->stop(entry.key, true, {Duration::milliseconds(2500), {}});
}

const CleanupRegistration registration([](const CleanupContext&) -> Cleaners {
  return {{"array", {CleanupPhase::volumes, remove_array}}};
});

}  // namespace

}  // namespace holdfast::md_mirror_cleanup
