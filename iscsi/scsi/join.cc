#include "iscsi/scsi/join.h"

namespace holdfast::scsi {

Result<bool> join_own(Lun& lun, uint16_t tag, NodeId node, Duration limit) {
  RETURN_IF_ERROR(lun.ensure_open(limit));
  HOLDFAST_TRY(const auto before, lun.read_reservation(limit));
  const ReservationKey own = before.key;
  if (!before.held() || own.tag() != tag || own.node() != node) return false;
  if (before.type == ReservationType::write_exclusive) {
    HOLDFAST_TRY(const auto can, lun.capabilities(limit));
    if (can.is_nvme()) return true;  // The registration of a host covers all its paths.
  }
  RETURN_IF_ERROR(lun.register_ignore(own, limit));
  HOLDFAST_TRY(const auto after, lun.read_reservation(limit));
  if (after.key == own) return true;
  RETURN_IF_ERROR(lun.register_key(own, ReservationKey{}, limit));
  return false;
}

}  // namespace holdfast::scsi
