#include "service/quorum_disk/quorum_fence.h"

#include <algorithm>

#include "iscsi/nvme/keys.h"

namespace holdfast {

ReservationKey QuorumFence::without_mark(ReservationKey key) const {
  return !host_id_.empty() && nvme::writes_in_flight(key) == nvme::Writes::unknown ? nvme::owner_key(key)
                                                                                   : key;
}

Status QuorumFence::admit(scsi::Lun& lun, const scsi::Capabilities& can, Duration limit) {
  host_id_ = can.nvme.host_id;
  if (blocking_key_.is_none()) return {};
  HOLDFAST_TRY(const scsi::Reservation now, lun.read_reservation(limit));
  if (now.key == blocking_key_) return fail(ErrorCode::unreachable, blocking_reason_);
  blocking_key_ = {};
  return {};
}

Status QuorumFence::register_key(scsi::Lun& lun, const core::LunOp& op) {
  if (!host_id_.empty() && fence_.is_unfinished(op.own))
    return fail(ErrorCode::conflict, "the takeover of the quorum LUN is unfinished");
  return lun.register_key(op.own, op.other, op.deadline);
}

// The key of an unfinished takeover must stay. It may get the reservation from a late preempt, or be the key
// of another node's stand-in. preempt() replaces it when that is safe.
Status QuorumFence::register_ignore(scsi::Lun& lun, const core::LunOp& op) {
  if (host_id_.empty()) return lun.register_ignore(op.own, op.deadline);
  HOLDFAST_TRY(const auto hosts, lun.read_full_status(op.deadline));
  const ReservationKey present = nvme::key_of_host(hosts, host_id_);
  if (const auto holder = std::ranges::find(hosts, true, &scsi::FullStatusEntry::holder);
      holder != hosts.end()) {
    const NodeId node = nvme::owner_key(holder->key).node();
    // An idle key follows `disk reserve`. Without the mark, the next takeover can have the same key as the
    // last.
    if (holder->key.counter() == 0)
      fence_.forget(op.own);
    else if (holder->transport_id == host_id_ && node != op.own.node() && !fence_.is_unfinished(present))
      return block(lun, holder->key, nvme::refuse_shared_host_id(node, host_id_).error());
  }
  return fence_.is_unfinished(present) ? Status{} : lun.register_key(present, op.own, op.deadline);
}

Status QuorumFence::preempt(scsi::Lun& lun, const core::LunOp& op) {
  const auto pass_on = [&] {
    return lun.preempt(op.own, op.other, scsi::ReservationType::write_exclusive, op.abort, op.deadline);
  };
  if (host_id_.empty()) return pass_on();
  HOLDFAST_TRY(const auto hosts, lun.read_full_status(op.deadline));
  const auto holder = std::ranges::find(hosts, true, &scsi::FullStatusEntry::holder);
  if (holder == hosts.end()) return fail(ErrorCode::conflict, "the quorum LUN has lost its reservation");
  const bool is_finished = !fence_.is_unfinished(holder->key);
  if (is_finished && holder->transport_id == host_id_) return pass_on();  // It only removes registrations.
  if (without_mark(holder->key) != op.other)
    return fail(ErrorCode::conflict, fmt::format("key {} holds the quorum LUN", to_string(holder->key)));

  Status taken = fence_.take(lun, {.host_id = host_id_,
                                   .holder = holder->key,
                                   .own = op.own,
                                   .command_limit = op.deadline,
                                   .is_holder_idle = holder->key.counter() == 0,
                                   .may_mark = op.may_mark});
  if (taken || taken.error().code != ErrorCode::unsupported || is_finished) return taken;
  return block(lun, holder->key, taken.error());
}

Status QuorumFence::block(scsi::Lun& lun, ReservationKey holder, const Error& cause) {
  blocking_key_ = holder;
  blocking_reason_ = cause.text();
  lun.close();
  return fail(cause);
}

}  // namespace holdfast
