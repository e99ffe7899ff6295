#include "resources/sdk/cxx/sdk/cleanup.h"
#include <cstdio>
#include "fs-hooks/nfs/exports.h"

namespace holdfast::nfs_export_cleanup {
namespace {

constexpr Duration export_timeout = Duration::milliseconds(2500);
Status remove_export(const LedgerEntry& entry) {
  return fs::end_exports_of(entry.key, entry.detail, export_timeout);
}

const CleanupRegistration registration([](const CleanupContext&) -> Cleaners {
  if (auto ended = fs::end_exports_of_earlier_boots(export_timeout); !ended)
    fprintf(stderr, "holdfast-monitor: Cannot remove the NFS exports of an earlier boot, ignoring: %s\n",
            ended.error().text().c_str());
  return {{"export", {CleanupPhase::services, remove_export}}};
});

}  // namespace

}  // namespace holdfast::nfs_export_cleanup
