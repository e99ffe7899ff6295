#include "iscsi/scsi/reset.h"

#include "base/time/clock.h"

namespace holdfast::scsi {

Status come_back(Lun& lun, Duration limit) {
  constexpr int attempts_max = 100;
  for (int attempt = 1;; ++attempt) {
    Status back = lun.is_open() ? Status{} : lun.open(limit);
    if (back) back = lun.test_unit_ready(limit);
    if (back || attempt == attempts_max) return back;
    sleep_for(Duration::milliseconds(100));
  }
}

Status reset_and_come_back(Lun& lun, Duration limit) {
  RETURN_IF_ERROR(lun.lun_reset(limit));
  return come_back(lun, limit);
}

}  // namespace holdfast::scsi
