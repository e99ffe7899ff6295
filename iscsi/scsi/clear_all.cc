#include "iscsi/scsi/clear_all.h"

namespace holdfast::scsi {
namespace {
// Tag 0, which no cluster has.
constexpr ReservationKey clearing_key{0x0000'5d1e'77aa'0006};
}  // namespace

Status clear_all(Lun& lun, Duration deadline) {
  RETURN_IF_ERROR(lun.register_ignore(clearing_key, deadline));
  Status cleared = lun.clear(clearing_key, deadline);
  if (!cleared && lun.is_open()) (void)lun.register_key(clearing_key, {}, deadline);
  return cleared;
}

}  // namespace holdfast::scsi
