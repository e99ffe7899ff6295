#include "resources/sdk/cxx/sdk/cleanup.h"
#include "resources/md-mirror/mdadm.h"

namespace holdfast::md_mirror_cleanup {
namespace {

Status remove_array(const LedgerEntry& entry) {
  return mirror::stop_mirror(entry.key, Duration::milliseconds(2500));
}

const CleanupRegistration registration([](const CleanupContext&) -> Cleaners {
  return {{"array", {CleanupPhase::volumes, remove_array}}};
});

}  // namespace

}  // namespace holdfast::md_mirror_cleanup
