#include "service/quorum_disk/shared_host_guard.h"

#include <utility>

#include "iscsi/nvme/keys.h"
#include "model/lun/layout.h"

namespace holdfast {

PendingWrites::Flag PendingWrites::of(const std::string& device) {
  const std::lock_guard lock(mutex_);
  return flags_.try_emplace(device, std::make_shared<std::atomic<bool>>(true)).first->second;
}

// Returns no key unless this host has the reservation.
Result<ReservationKey> SharedHostGuard::key_if_holder(scsi::Lun& lun, Duration limit) const {
  HOLDFAST_TRY(const auto hosts, lun.read_full_status(limit));
  for (const auto& host : hosts)
    if (host.holder && host.transport_id == host_id_) return host.key;
  return ReservationKey{};
}

Status SharedHostGuard::admit(scsi::Lun& lun, const scsi::Capabilities& can, Duration limit) {
  host_id_ = can.nvme.has_own_host_id ? "" : can.nvme.host_id;
  generation_ = 0;
  if (host_id_.empty() || !*may_have_writes_) return {};
  HOLDFAST_TRY(const ReservationKey key, key_if_holder(lun, limit));
  // Nothing is written under an idle key, or after the mark of an orderly shutdown.
  if (key.counter() != 0) {
    std::string bytes(core::head_bytes, '\0');
    RETURN_IF_ERROR(lun.read(0, bytes.data(), bytes.size(), limit));
    const core::HeadView head = core::decode_superblocks(bytes);
    if (!head.valid || !head.superblock.orderly_shutdown() || head.superblock.epoch() != key.counter())
      return fail(
          ErrorCode::unreachable,
          fmt::format(
              "node {} has reserved the NVMe quorum LUN with the host id of this node. Its write may be "
              "pending, and only another node can end it",
              nvme::owner_key(key).node().value),
          0,
          "If two nodes share the host id, change it. Otherwise start another node. If there is none, wait "
          "until no write is pending on the array, and run: "
          "holdfast disk reserve DEVICE");
  }
  *may_have_writes_ = false;
  return {};
}

Status SharedHostGuard::check_reservation(scsi::Lun& lun, Duration limit) {
  HOLDFAST_TRY(const scsi::Reservation now, lun.read_reservation(limit));
  // A target that restarts counts from 0 again, and may bring back an outdated reservation.
  if (now.generation < std::exchange(generation_, now.generation)) {
    lun.close();
    return fail(ErrorCode::unreachable, "the NVMe target of the quorum LUN has restarted");
  }
  if (now.key != own_key_) {
    HOLDFAST_TRY(own_key_, key_if_holder(lun, limit));
  }
  if (now.held() && now.key == own_key_) return {};
  return fail(ErrorCode::conflict, "this node has lost the reservation of the quorum LUN");
}

Status SharedHostGuard::write(scsi::Lun& lun, uint64_t offset_bytes, const std::string& data,
                              Duration limit) {
  if (!host_id_.empty()) RETURN_IF_ERROR(check_reservation(lun, limit));
  const bool had_writes = may_have_writes_->exchange(true);
  Status written = lun.write(offset_bytes, data.data(), data.size(), limit);
  *may_have_writes_ = had_writes || (!written && written.error().uncertain());
  return written;
}

}  // namespace holdfast
