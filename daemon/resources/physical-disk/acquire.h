// Taking and checking a disk by its persistent reservation, of the type Capabilities::data_disk_type().
//
// Nothing here gives a reservation back: a disk that nobody has reserved can be written by a machine that was
// removed and does not know it yet. The next owner preempts the last one, however that one ended
// (docs/internals/decisions/0004).
//
// The victim comes from the committed ownership update, in the order. An older key of this cluster may hold
// instead (an order that was overtaken); anybody else is named, and nothing is touched. See
// docs/reference/resource-types.md.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "iscsi/nvme/host_fence.h"
#include "iscsi/scsi/reset.h"
#include "lun_worker.h"

namespace holdfast::disk {

struct Claim {
  ReservationKey own;
  ReservationKey victim;  // none = the order names no previous owner
  std::string identity;  // "naa.…", "eui.…" or "uuid.…": the disk itself must say so too; anything else is
                         // not compared
  Duration command_limit = Duration::milliseconds(2000);
  std::shared_ptr<std::atomic<bool>> answered;  // set when the disk has told who holds it; may be null
  bool is_registered = false;  // with `own`, by every path: another key of this node's must not be replaced
  bool is_first_use = false;   // no node has had the disk online, so no earlier owner has writes in flight
  std::shared_ptr<nvme::HostFence> nvme_fence = std::make_shared<nvme::HostFence>();
  // Returns a closed connection for each portal that NVMe's native multipath hides. May be empty.
  std::function<Luns()> nvme_portals;
  std::string unconnected_portal;  // which `nvme_portals` lacks; may be empty
  // Set when an attempt has fenced an NVMe disk. The next attempt has no write to wait for.
  std::shared_ptr<std::optional<ReservationKey>> nvme_taken_from =
      std::make_shared<std::optional<ReservationKey>>();
  scsi::KeepWaitingForReset keep_waiting_for_reset;  // may be empty
};

struct Taken {
  size_t serving = 0;            // the path that reads and writes; others may stand by
  std::vector<bool> registered;  // by which paths this node may write; one that does not answer is left out
  std::vector<size_t> unshared;  // paths that do not show the reservation, and are therefore left out
  scsi::ReservationType type{};  // for verify()
  bool may_abort = false;        // the target has a usable PREEMPT AND ABORT
  std::string warning;           // about storage that may be unable to fence; may be empty
};

// After ok the reservation was read back as ours, on a LUN that no older command can change any more.
// Errors: conflict names the holder; unsupported; those of Lun. After an error nothing of ours stays
// registered, unless the reservation is ours already. On NVMe a key may stay, because it cannot write.
Status acquire(Luns& luns, const Claim& claim, Taken* taken);

// Ok while the reservation is ours. conflict = lost, says to whom; others: the disk does not answer.
Status verify(scsi::Lun& lun, ReservationKey own, scsi::ReservationType type, Duration limit);

// "node 3, ownership generation 17 (key 0x…)", or "a key that is not of this cluster (0x…)".
std::string describe_key(ReservationKey key, uint16_t tag);

}  // namespace holdfast::disk
