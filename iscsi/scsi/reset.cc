#include "iscsi/scsi/reset.h"

#include "base/time/clock.h"

namespace holdfast::scsi {

Status come_back(Lun& lun, Duration limit) {
  constexpr int attempts_max = 100;
  for (int attempt = 1;; ++attempt) {
    Status back = lun.ensure_open(limit);
    if (back) back = lun.test_unit_ready(limit);
    if (back || attempt == attempts_max) return back;
    sleep_for(Duration::milliseconds(100));
  }
}

Status reset_and_come_back(Lun& lun, Duration limit) {
  RETURN_IF_ERROR(lun.lun_reset(limit));
  return come_back(lun, limit);
}

Result<bool> reset_if_possible(Lun& lun, const Capabilities& can, Duration limit) {
  Status reset = lun.lun_reset(limit);
  if (reset) return come_back(lun, limit).map([] { return true; });
  if (reset.error().code != ErrorCode::unsupported) return fail(std::move(reset.error()));
  if (can.may_abort()) return false;
  return fail(ErrorCode::unsupported,
              fmt::format("the storage cannot stop the writes of a failed node, because it has neither a LUN "
                          "reset nor a usable PREEMPT AND ABORT: {}",
                          reset.error().text()),
              0,
              "Use another host adapter or array, and test it with: holdfast disk probe --exercise DEVICE");
}

Status reserve_idle(Lun& lun, ReservationKey key, ReservationType type, Duration limit) {
  HOLDFAST_TRY(const auto registered, lun.read_keys(limit));
  HOLDFAST_TRY(const auto before, lun.read_reservation(limit));
  if (before.held())
    return fail(ErrorCode::conflict, fmt::format("the LUN is reserved by key {}", to_string(before.key)));
  // REGISTER names the present key of this nexus, so it cannot replace the key of an owner that starts now.
  Status done = lun.register_key({}, key, limit);
  for (const ReservationKey present : registered.keys)
    if (!done && done.error().code == ErrorCode::conflict) done = lun.register_key(present, key, limit);
  RETURN_IF_ERROR(done);
  done = lun.reserve(key, type, limit);
  if (!done && lun.is_open()) RETURN_IF_ERROR(lun.register_key(key, {}, limit));
  return done;
}

}  // namespace holdfast::scsi
