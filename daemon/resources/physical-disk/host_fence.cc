#include "host_fence.h"

#include <algorithm>

#include "base/text/shell_word.h"
#include "iscsi/block/nvme_controllers.h"
#include "iscsi/nvme/keys.h"

namespace holdfast::disk {
namespace {

using nvme::Writes;

constexpr auto holder_only = scsi::ReservationType::write_exclusive;
// The target waits for the keep-alive timer of a dead victim, and then for its own slowest write.
constexpr Duration abort_limit = nvme_keep_alive_max * 2 + Duration::seconds(10);

std::string how_to_confirm(const HostFence::Order& order) {
  return fmt::format("When no write is pending on the array, run: holdfast disk reserve {}",
                     shell_word(order.identity));
}

}  // namespace

Result<std::unique_ptr<scsi::Lun>> HostFence::connect(const std::string& host_id, const Order& order) const {
  auto lun = connect_ ? connect_(host_id) : fail(ErrorCode::unsupported, "no second host id is available");
  if (lun) return lun;
  return fail(lun.error().code,
              fmt::format("Cannot prove that the writes of an earlier connection have ended: {}",
                          lun.error().message),
              lun.error().os_errno, how_to_confirm(order));
}

// A host cannot wait for its own commands. So a second host takes the reservation and gives it back. Its
// preempt covers every host that has the marked key: this host, and the victim, for which a stand-in
// registers.
Status HostFence::drain(scsi::Lun& lun, scsi::Lun& second, const Order& order) {
  const ReservationKey marked = nvme::with_writes(order.own, Writes::unknown);
  if (!victim_.empty()) {
    HOLDFAST_TRY(const auto stand_in, connect(victim_, order));
    RETURN_IF_ERROR(stand_in->register_key({}, marked, order.command_limit));
  }
  RETURN_IF_ERROR(second.register_key({}, marked, order.command_limit));
  RETURN_IF_ERROR(second.preempt(marked, marked, holder_only, true, abort_limit));
  RETURN_IF_ERROR(lun.register_key({}, marked, order.command_limit));
  return lun.preempt(marked, marked, holder_only, true, abort_limit);
}

Status HostFence::take(scsi::Lun& lun, const Order& order) {
  Status taken = try_take(lun, order);
  // A delayed command of an earlier attempt can cause a conflict. The next attempt checks the holder again.
  if (!taken && taken.error().code == ErrorCode::conflict) taken.error().code = ErrorCode::busy;
  return taken;
}

Status HostFence::try_take(scsi::Lun& lun, const Order& order) {
  const Duration limit = order.command_limit;
  HOLDFAST_TRY(const auto hosts, lun.read_full_status(limit));
  const auto holder = std::ranges::find(hosts, true, &scsi::FullStatusEntry::holder);
  if (holder == hosts.end() || holder->key != order.holder)
    return fail(ErrorCode::busy, "Cannot reserve the disk: its reservation changed during the attempt");
  const auto self = std::ranges::find(hosts, order.host_id, &scsi::FullStatusEntry::transport_id);
  // Naming the present key keeps a delayed command from replacing a later key.
  const auto register_as = [&](ReservationKey key) {
    return lun.register_key(self == hosts.end() ? ReservationKey{} : self->key, key, limit);
  };
  const ReservationKey marked = nvme::with_writes(order.own, Writes::unknown);
  const Writes writes = nvme::writes_in_flight(order.holder);

  if (writes == Writes::unknown && !(order.holder == marked && has_marked_))
    return fail(
        ErrorCode::unsupported,
        fmt::format("Cannot reserve the disk: a takeover by node {} was interrupted, so writes of the "
                    "owner before it may be pending",
                    nvme::owner_key(order.holder).node().value),
        0, how_to_confirm(order));
  if (holder == self && nvme::owner_key(order.holder).node() != order.own.node())
    return fail(ErrorCode::unsupported,
                fmt::format("Cannot reserve the disk: this node has the same NVMe host id as node {}, {}",
                            nvme::owner_key(order.holder).node().value, order.host_id),
                0, how_to_set_host_id);

  if (writes == Writes::none) {
    RETURN_IF_ERROR(register_as(order.own));
    return holder == self ? Status{} : lun.preempt(order.own, order.holder, holder_only, true, abort_limit);
  }
  if (writes == Writes::of_holder && holder != self) {
    victim_ = holder->transport_id;
    has_marked_ = true;
    RETURN_IF_ERROR(register_as(marked));
    RETURN_IF_ERROR(lun.preempt(marked, order.holder, holder_only, true, abort_limit));
  } else {
    // Without a second host the key stays unmarked, so that another node can take the disk.
    HOLDFAST_TRY(const auto second, connect("", order));
    if (writes == Writes::of_holder) victim_.clear();
    has_marked_ = true;
    RETURN_IF_ERROR(register_as(marked));
    RETURN_IF_ERROR(drain(lun, *second, order));
  }
  victim_.clear();
  return lun.register_key(marked, order.own, limit);
}

Status mark_drained(scsi::Lun& lun, ReservationKey own, Duration limit) {
  return lun.register_key(own, nvme::with_writes(own, Writes::none), limit);
}

}  // namespace holdfast::disk
