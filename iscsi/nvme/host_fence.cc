#include "iscsi/nvme/host_fence.h"

#include <algorithm>

#include "base/text/shell_word.h"
#include "iscsi/block/nvme_controllers.h"
#include "iscsi/nvme/keys.h"
#include "iscsi/nvme/tcp_paths.h"

namespace holdfast::nvme {
namespace {

// The target waits for the keep-alive timer of a dead victim, and then for its own slowest write.
constexpr Duration abort_limit = disk::nvme_keep_alive_max * 2 + Duration::seconds(10);

Status preempt_and_wait(scsi::Lun& lun, ReservationKey own, ReservationKey victim) {
  return lun.preempt(own, victim, scsi::ReservationType::write_exclusive, true, abort_limit);
}

// Returns the host id of the holder, which must have `key`.
Result<std::string> holder_with(const std::vector<scsi::FullStatusEntry>& hosts, ReservationKey key) {
  const auto holder = std::ranges::find(hosts, true, &scsi::FullStatusEntry::holder);
  if (holder != hosts.end() && holder->key == key) return holder->transport_id;
  return fail(ErrorCode::busy, "Cannot reserve the disk: its reservation changed during the attempt");
}

// The holder stays, because the namespace would lose its reservation.
Status leave_unless_holder(scsi::Lun& lun, ReservationKey key, Duration limit) {
  HOLDFAST_TRY(const auto can, lun.capabilities(limit));
  HOLDFAST_TRY(const auto hosts, lun.read_full_status(limit));
  const auto self = std::ranges::find(hosts, can.nvme.host_id, &scsi::FullStatusEntry::transport_id);
  return self == hosts.end() || self->holder ? Status{} : lun.register_key(key, {}, limit);
}

// A key that returns to a new session has moved to another host. A challenger may have saved the old host as
// its victim, so its preempt must fail. Some targets ignore a preempt by the holder, so a second host sends
// it.
Status remove_challengers(scsi::Lun& lun, ReservationKey marked, Duration limit,
                          const std::function<Result<std::unique_ptr<scsi::Lun>>()>& connect) {
  HOLDFAST_TRY(const auto can, lun.capabilities(limit));
  if (!can.nvme.has_own_host_id) return {};
  HOLDFAST_TRY(const auto registered, lun.read_keys(limit));
  std::set<ReservationKey> challengers;
  for (const ReservationKey key : registered.keys)
    if (key != marked && writes_in_flight(key) == Writes::unknown) challengers.insert(key);
  if (challengers.empty()) return {};
  HOLDFAST_TRY(const auto second, connect());
  RETURN_IF_ERROR(second->register_key({}, marked, limit));
  Status preempted;
  for (const ReservationKey key : challengers)
    if (preempted) preempted = preempt_and_wait(*second, marked, key);
  const Status left = leave_unless_holder(*second, marked, limit);
  return preempted ? left : preempted;
}

}  // namespace

std::unexpected<Error> refuse_shared_host_id(NodeId other, const std::string& host_id) {
  return fail(ErrorCode::unsupported,
              fmt::format("Cannot reserve the disk: this node has the same NVMe host id as node {}, {}",
                          other.value, host_id),
              0,
              fmt::format("{}. If this node has replaced that node, run: holdfast disk reserve DEVICE",
                          disk::how_to_set_host_id));
}

ReservationKey key_of_host(const std::vector<scsi::FullStatusEntry>& hosts, const std::string& host_id) {
  const auto host = std::ranges::find(hosts, host_id, &scsi::FullStatusEntry::transport_id);
  return host == hosts.end() ? ReservationKey{} : host->key;
}

std::string HostFence::how_to_confirm() const {
  return fmt::format("When no write is pending on the array, run: holdfast {} {}", confirmation_,
                     shell_word(disk_));
}

Result<std::unique_ptr<scsi::Lun>> HostFence::connect(const std::string& host_id) const {
  auto lun = connect_ ? connect_(host_id) : fail(ErrorCode::unsupported, "no second host id is available");
  if (lun) return lun;
  return fail(is_refusal(lun.error()) ? ErrorCode::unsupported : lun.error().code,
              fmt::format("Cannot prove that the writes of an earlier connection have ended: {}",
                          lun.error().message),
              lun.error().os_errno, how_to_confirm());
}

bool HostFence::is_unfinished(ReservationKey key) {
  return writes_in_flight(key) == Writes::unknown || !victims_.of(key).empty();
}

void HostFence::forget(ReservationKey key) {
  if (!victims_.of(key).empty()) victims_.clear();
}

Status HostFence::take(scsi::Lun& lun, const Order& order) {
  Status taken = try_take(lun, order);
  // A delayed command of an earlier attempt can cause a conflict. The next attempt checks the holder again.
  if (!taken && taken.error().code == ErrorCode::conflict) taken.error().code = ErrorCode::busy;
  return taken;
}

// Every registration names the present key, which keeps a delayed command from replacing a later key.
Status HostFence::try_take(scsi::Lun& lun, const Order& order) {
  HOLDFAST_TRY(const Hosts hosts, lun.read_full_status(order.command_limit));
  HOLDFAST_TRY(const std::string holder, holder_with(hosts, order.holder));
  const bool is_self = holder == order.host_id;
  const NodeId node = owner_key(order.holder).node();
  if (is_unfinished(order.holder)) {
    if (order.holder.counter() == 0)
      return fail(ErrorCode::unsupported,
                  "Cannot reserve the disk: a write of an interrupted test may be pending", 0,
                  how_to_confirm());
    if (victims_.of(order.holder).empty())
      return fail(
          ErrorCode::unsupported,
          fmt::format("Cannot reserve the disk: a takeover by node {} was interrupted, so writes of the "
                      "owner before it may be pending",
                      node.value),
          0, how_to_confirm());
    if (!is_self || proved_ != order.holder) RETURN_IF_ERROR(drain(lun, order, order.holder, order.holder));
    return finish(lun, order, order.holder);
  }
  if (is_self && node != order.own.node()) return refuse_shared_host_id(node, order.host_id);

  proved_ = {};
  if (order.is_holder_idle || writes_in_flight(order.holder) == Writes::none) {
    RETURN_IF_ERROR(lun.register_key(key_of_host(hosts, order.host_id), order.own, order.command_limit));
    return is_self ? Status{} : preempt_and_wait(lun, order.own, order.holder);
  }
  const ReservationKey key = order.may_mark ? with_writes(order.own, Writes::unknown) : order.own;
  if (is_self) {
    RETURN_IF_ERROR(victims_.add(key, holder, hosts));
    RETURN_IF_ERROR(drain(lun, order, order.holder, key));
  } else {
    RETURN_IF_ERROR(preempt_holder(lun, order, hosts, key));
  }
  return finish(lun, order, key);
}

Status HostFence::preempt_holder(scsi::Lun& lun, const Order& order, const Hosts& hosts, ReservationKey key) {
  const ReservationKey present = key_of_host(hosts, order.host_id);
  // An unanswered preempt with the same host and key may still run first. This one then waits for nothing.
  const bool has_rival = present == key && !victims_.of(key).empty() && answered_ != key;
  RETURN_IF_ERROR(lun.register_key(present, key, order.command_limit));
  // Only a report that follows the registration names the victim for certain: see remove_challengers().
  HOLDFAST_TRY(const Hosts registered, lun.read_full_status(order.command_limit));
  HOLDFAST_TRY(const std::string victim, holder_with(registered, order.holder));
  RETURN_IF_ERROR(victims_.add(key, victim, registered));
  const Status taken = preempt_and_wait(lun, key, order.holder);
  answered_ = !has_rival && (taken || !taken.error().uncertain()) ? key : ReservationKey{};
  return taken && has_rival ? drain(lun, order, key, key) : taken;
}

// A preempt waits only for the hosts that it removes, and never for its sender. So this host and a stand-in
// for each victim register `key`. A second host then takes the reservation from them, and gives it back.
Status HostFence::drain(scsi::Lun& lun, const Order& order, ReservationKey holder, ReservationKey key) {
  const Duration limit = order.command_limit;
  // Without a second host the key stays as it is, so that another node can take an unmarked disk.
  HOLDFAST_TRY(const auto second, connect(""));
  // The second host registers first. If a late preempt removes a stand-in, it also removes the second host.
  RETURN_IF_ERROR(second->register_key({}, key, limit));
  if (Status taken = preempt_through(*second, lun, order, holder, key); !taken) {
    // Each attempt has a new second host, so its keys would fill the table of the target. After an unknown
    // outcome, the second host may still get the reservation, and must stay.
    if (!taken.error().uncertain() && !leave_unless_holder(*second, key, limit))
      taken.error().message += ". A temporary key is still registered";
    return taken;
  }
  RETURN_IF_ERROR(lun.register_key({}, key, limit));
  return preempt_and_wait(lun, key, key);
}

Status HostFence::preempt_through(scsi::Lun& second, scsi::Lun& lun, const Order& order,
                                  ReservationKey holder, ReservationKey key) {
  const Duration limit = order.command_limit;
  HOLDFAST_TRY(const Hosts hosts, second.read_full_status(limit));
  RETURN_IF_ERROR(holder_with(hosts, holder));
  RETURN_IF_ERROR(lun.register_key(key_of_host(hosts, order.host_id), key, limit));
  // They stay connected, because Linux can crash if it preempts a host whose last controller is closing.
  std::vector<std::unique_ptr<scsi::Lun>> stand_ins;
  for (const std::string& victim : victims_.of(key)) {
    if (victim == order.host_id) continue;
    if (const auto present = key_of_host(hosts, victim); !present.is_none() && present != key)
      RETURN_IF_ERROR(preempt_and_wait(second, key, present));
    HOLDFAST_TRY(stand_ins.emplace_back(), connect(victim));
    RETURN_IF_ERROR(stand_ins.back()->register_key({}, key, limit));
  }
  return preempt_and_wait(second, key, key);
}

Status HostFence::finish(scsi::Lun& lun, const Order& order, ReservationKey key) {
  proved_ = key;
  if (order.may_mark && owner_key(order.holder) == order.own)
    RETURN_IF_ERROR(remove_challengers(lun, key, order.command_limit, [this] { return connect(""); }));
  RETURN_IF_ERROR(lun.register_key(key, order.own, order.command_limit));
  proved_ = {};
  victims_.clear();
  return {};
}

Status mark_drained(scsi::Lun& lun, ReservationKey own, Duration limit) {
  return lun.register_key(own, with_writes(own, Writes::none), limit);
}

}  // namespace holdfast::nvme
