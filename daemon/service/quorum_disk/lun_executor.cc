#include "service/quorum_disk/lun_executor.h"

#include <utility>

#include "base/time/clock.h"
#include "model/properties/bounds.h"
#include "witness/client/witness_lun.h"

namespace holdfast {
namespace {

using core::LunOp;
using core::LunResult;
using scsi::ReservationType;

}  // namespace

// The Linux target replaces a deleted LUN 0 with a disk of zeros, and keeps the session. Only a new session
// can tell that disk from an erased LUN.
Status LunExecutor::check_not_erased(const std::string& start) {
  const bool has_data = start.find_first_not_of('\0') != std::string::npos;
  if (!std::exchange(has_read_data_, has_data) || has_data) return {};
  return fail(ErrorCode::not_found, "the device was deleted or erased");
}

LunResult LunExecutor::execute(const LunOp& op, const scsi::KeepWaitingForReset& keep_waiting) {
  scsi::Lun& lun = *lun_;
  LunResult r;
  r.token = op.token;
  auto take = [&](const Status& status) {
    if (!status) {
      r.code = status.error().code;
      r.message = status.error().text();
    }
  };
  if (op.kind != LunOp::Kind::open && op.kind != LunOp::Kind::close && !lun.is_open()) {
    r.code = ErrorCode::connection_lost;
    r.message = "the session to the quorum device is closed";
    return r;
  }
  auto read_reservation = [&] {
    auto held = lun.read_reservation(op.deadline);
    if (!held) return take(fail(held.error()));
    r.holder = held->held() ? fence_.without_mark(held->key) : ReservationKey{};
    r.write_exclusive = held->type == ReservationType::write_exclusive;
    r.holder_known = true;
  };
  switch (op.kind) {
    case LunOp::Kind::open: {
      lun.close();
      has_read_data_ = false;
      auto opened = lun.open(op.deadline);
      take(opened);
      if (!opened) break;
      r.lun_bytes = lun.size_bytes();
      auto capabilities = lun.capabilities(op.deadline);
      if (capabilities) {
        r.preempt_and_abort = capabilities->may_abort();
        r.swallows_reset = lun.reset_route() == scsi::ResetRoute::swallowed;
        abort_replaces_reset_ = r.swallows_reset && r.preempt_and_abort;
        is_linux_target_ = capabilities->is_linux_target();
        r.write_protected = capabilities->write_protected;
        r.identities = capabilities->identities;
        take(fence_.admit(lun, *capabilities, op.deadline));
        if (r.ok()) take(guard_.admit(lun, *capabilities, op.deadline));
        if (!r.ok()) lun.close();
      } else {
        take(fail(capabilities.error()));
      }
      if (!lun.is_open() && r.ok()) r.code = ErrorCode::connection_lost;
      break;
    }
    case LunOp::Kind::close:
      lun.close();
      break;
    case LunOp::Kind::register_key:
      take(fence_.register_key(lun, op));
      break;
    case LunOp::Kind::register_ignore:
      take(fence_.register_ignore(lun, op));
      break;
    case LunOp::Kind::reserve:
      take(lun.reserve(op.own, ReservationType::write_exclusive, op.deadline));
      break;
    case LunOp::Kind::preempt:
      take(fence_.preempt(lun, op));
      break;
    case LunOp::Kind::read_keys: {
      auto keys = lun.read_keys(op.deadline);
      if (keys)
        r.keys = std::move(keys->keys);
      else
        take(fail(keys.error()));
      break;
    }
    case LunOp::Kind::read_reservation:
      read_reservation();
      break;
    case LunOp::Kind::lun_reset:
      take(scsi::reset_and_wait(lun, is_linux_target_, op.deadline, keep_waiting));
      if (r.ok() && abort_replaces_reset_)
        take(fail(ErrorCode::unsupported, "the emulated adapter does not pass a LUN reset to the target"));
      break;
    case LunOp::Kind::read:
      r.data.resize(op.size_bytes);
      take(lun.read(op.offset_bytes, r.data.data(), r.data.size(), op.deadline));
      r.open_count = witness::open_count(lun);
      if (r.ok() && op.offset_bytes == 0) take(check_not_erased(r.data));
      break;
    case LunOp::Kind::write: {
      const uint64_t attentions = lun.unit_attention_count();
      take(guard_.write(lun, op.offset_bytes, op.data, op.deadline));
      if (!op.then_read_reservation || r.session_lost() || !lun.is_open()) break;
      if (const auto holder = witness::last_holder(lun); holder && r.ok()) {  // saves a round trip
        r.holder = *holder;
        r.write_exclusive = r.holder_known = true;
        break;
      }
      read_reservation();
      // The target may have restarted between the two, with the reservations of long ago.
      if (r.ok() && lun.unit_attention_count() != attentions)
        take(fail(ErrorCode::unit_attention, "the storage target reported a unit attention after the write"));
      break;
    }
  }
  // The next open reports the missing LUN, also for each of its paths.
  if (r.code == ErrorCode::not_found && op.kind != LunOp::Kind::open) lun.close();
  // Whatever closed the session, the core must learn that it is closed.
  if (!r.ok() && op.kind != LunOp::Kind::open && op.kind != LunOp::Kind::close && !lun.is_open() &&
      !r.session_lost())
    r.code = ErrorCode::connection_lost;
  return r;
}

LunResult LunExecutor::run(const LunOp& op, const scsi::KeepWaitingForReset& keep_waiting) {
  Status status;
  if (op.kind == LunOp::Kind::open && !op.device.empty() && op.device != device_) {
    auto other =
        find_ ? find_(op.device) : fail(ErrorCode::unsupported, "this node cannot switch to another witness");
    if (other) {
      if (lun_) lun_->close();
      lun_ = std::move(*other);
      device_ = op.device;
      fence_ = new_fence();
      guard_ = SharedHostGuard(pending_->of(device_));
      read_only_until_ = {};
    } else {
      status = fail(other.error());
    }
  }
  if (status && !lun_)
    status = fail(ErrorCode::connection_lost, "this node has no session to the quorum LUN");
  if (status && (read_only_until_.is_never() || uptime_now() >= read_only_until_)) {
    LunResult done = execute(op, keep_waiting);
    if (!done.write_protected && !(op.kind == LunOp::Kind::write && done.code == ErrorCode::permission))
      return done;
    // A node that cannot write cannot own the quorum. Some targets show the protection only by refusing a
    // write, so the LUN stays closed until another node has had time to take the quorum.
    lun_->close();
    read_only_until_ = uptime_now() + core::forming_timeout * 2;
  }
  if (status)
    status = fail(ErrorCode::unreachable, "the LUN is write protected", 0,
                  "Allow this node to write to the quorum LUN on the array");
  LunResult result;
  result.token = op.token;
  result.code = status.error().code;
  result.message = status.error().text();
  return result;
}

}  // namespace holdfast
