#include "resources/sdk/cxx/sdk/cleanup.h"
#include "resources/iscsi-target/lio.h"

namespace holdfast::iscsi_target_cleanup {
namespace {

Status remove_target(const LedgerEntry& entry) {
  return lio::end_target(entry.key, Duration::seconds(5));
}

const CleanupRegistration registration([](const CleanupContext&) -> Cleaners {
  return {{"target", {CleanupPhase::services, remove_target}}};
});

}  // namespace

}  // namespace holdfast::iscsi_target_cleanup
