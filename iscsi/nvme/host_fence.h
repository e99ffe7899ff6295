// Takes a reserved NVMe namespace from its holder, for a data disk or the quorum. NVMe has no reset, so only
// a completed Preempt and Abort proves that the writes of a host have ended. See
// docs/internals/protocols/nvme.md.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "iscsi/nvme/victims.h"
#include "iscsi/scsi/lun.h"

namespace holdfast::nvme {

// One object serves all attempts on one namespace. Not thread-safe.
class HostFence {
 public:
  // Opens another connection to the namespace, as the given host. An empty host id selects a new one.
  using Connect = std::function<Result<std::unique_ptr<scsi::Lun>>(const std::string& host_id)>;
  // `disk` names the namespace in messages and in `records`. With the command `confirmation`, an
  // administrator confirms that no write is pending.
  explicit HostFence(std::string disk = "DEVICE", Connect connect = {}, Records records = {},
                     const char* confirmation = "disk reserve")
      : disk_(std::move(disk)),
        confirmation_(confirmation),
        connect_(std::move(connect)),
        victims_(disk_, std::move(records)) {}

  struct Order {
    std::string host_id;    // of `lun`
    ReservationKey holder;  // which the caller has accepted as a previous owner
    ReservationKey own;
    Duration command_limit;
    bool is_holder_idle = false;  // The holder never writes, although its key does not say so.
    bool may_mark = true;         // Without the mark, only this node knows that a takeover is unfinished.
  };
  // After success, `own` has held the reservation while no earlier write was in flight. A preempt can take
  // more than a minute. Errors: unsupported if another node or an administrator must act, and those of
  // scsi::Lun.
  Status take(scsi::Lun& lun, const Order& order);

  // True if `key` belongs to a takeover that has not proved the end of the earlier writes.
  bool is_unfinished(ReservationKey key);
  // Call this when an administrator has confirmed that `key` has no earlier write to wait for.
  void forget(ReservationKey key);

 private:
  using Hosts = std::vector<scsi::FullStatusEntry>;

  Status try_take(scsi::Lun& lun, const Order& order);
  Status preempt_holder(scsi::Lun& lun, const Order& order, const Hosts& hosts, ReservationKey key);
  Status drain(scsi::Lun& lun, const Order& order, ReservationKey holder, ReservationKey key);
  Status preempt_through(scsi::Lun& second, scsi::Lun& lun, const Order& order, ReservationKey holder,
                         ReservationKey key);
  Status finish(scsi::Lun& lun, const Order& order, ReservationKey key);
  Result<std::unique_ptr<scsi::Lun>> connect(const std::string& host_id) const;
  std::string how_to_confirm() const;

  std::string disk_;
  const char* confirmation_;
  Connect connect_;
  Victims victims_;
  ReservationKey answered_;  // The target has answered every preempt with this key.
  ReservationKey proved_;    // This key holds the reservation, and only needs to lose its mark.
};

// Records that the stopped owner of a data disk has no write in flight, which the caller must have proved.
Status mark_drained(scsi::Lun& lun, ReservationKey own, Duration limit);

// The error for a holder that has this node's host id, but the key of another node.
std::unexpected<Error> refuse_shared_host_id(NodeId other, const std::string& host_id);

// Returns no key if the host is not registered.
ReservationKey key_of_host(const std::vector<scsi::FullStatusEntry>& hosts, const std::string& host_id);

}  // namespace holdfast::nvme
