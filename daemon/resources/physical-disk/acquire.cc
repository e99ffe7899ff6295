#include "acquire.h"

#include <strings.h>

#include <algorithm>

#include "base/text/shell_word.h"
#include "iscsi/nvme/keys.h"
#include "iscsi/scsi/reset.h"
#include "retry.h"

namespace holdfast::disk {
namespace {

using scsi::ReservationType;
constexpr auto scsi_type = ReservationType::write_exclusive_registrants_only;

bool is_older_of_ours(ReservationKey key, ReservationKey own) {
  // An NVMe key with a record is from before this start, even in the same generation.
  const bool has_record = key != nvme::owner_key(key);
  return key.tag() == own.tag() && key.counter() < own.counter() + (has_record ? 1 : 0);
}

// Judges who holds or could write before anything is changed.
Status judge(const scsi::Reservation& now, const std::vector<ReservationKey>& keys, const Claim& claim,
             ReservationType type) {
  auto refuse = [&](ReservationKey key, const char* what) {
    return fail(
        ErrorCode::conflict,
        fmt::format("Cannot reserve the disk: it is {} {}, which is not a previous owner in this cluster",
                    what, describe_key(key, claim.own.tag())),
        0, "Check whether another cluster uses the disk. If not, run: holdfast disk release --force DEVICE");
  };
  if (now.held() && now.key != claim.own) {
    if (now.type != type)
      return fail(
          ErrorCode::conflict,
          fmt::format("Cannot reserve the disk: it has a reservation of type '{}' by {}",
                      std::string(scsi::to_string(now.type)), describe_key(now.key, claim.own.tag())),
          0,
          "Check whether another cluster uses the disk. If not, run: holdfast disk release --force DEVICE");
    if (now.key != claim.victim && !is_older_of_ours(now.key, claim.own))
      return refuse(now.key, "reserved by");
  }
  for (auto key : keys)
    if (key != claim.own && key != claim.victim && !is_older_of_ours(key, claim.own))
      return refuse(key, "registered by");
  return {};
}

// After an unknown outcome only the reservation itself tells.
Result<bool> holds(scsi::Lun& lun, ReservationKey own, ReservationType type, Duration limit) {
  RETURN_IF_ERROR(lun.ensure_open(limit));
  HOLDFAST_TRY(auto now, lun.read_reservation(limit));
  return now.key == own && now.type == type;
}

// Takes the reservation from `holder`. Sets `reset` when commands of the old owner may still be in flight.
Status preempt(scsi::Lun& lun, ReservationKey own, ReservationKey holder, bool can_abort, Duration limit,
               bool* reset) {
  Status done =
      can_abort ? lun.preempt(own, holder, scsi_type, true, limit) : fail(ErrorCode::unsupported, "");
  if (done) return {};
  *reset = true;
  if (done.error().code == ErrorCode::unsupported) done = lun.preempt(own, holder, scsi_type, false, limit);
  if (done) return {};
  HOLDFAST_TRY(bool ours, holds(lun, own, scsi_type, limit));
  if (ours) return {};
  return fail(done.error());
}

Status join(scsi::Lun& lun, const Claim& claim) {
  if (!claim.is_registered) return lun.register_ignore(claim.own, claim.command_limit);
  Status kept = lun.register_key(claim.own, claim.own, claim.command_limit);
  if (kept || kept.error().code != ErrorCode::conflict) return kept;
  return lun.register_key({}, claim.own, claim.command_limit);  // end_writes() unregisters the other paths
}

// PREEMPT AND ABORT cannot end the writes of a node that has lost its registration. Without a reset the disk
// must stay unreserved, because the next owner would trust the reservation. Returns true if only a reset can
// follow the RESERVE.
Result<bool> check_may_reserve(scsi::Lun& lun, const Claim& claim, const scsi::Capabilities& can,
                               std::string* warning) {
  if (claim.is_first_use || !can.may_abort()) return false;
  // Releases up to 0.4.0 start such a disk by themselves, and clusters rely on that.
  if (lun.reset_route() == scsi::ResetRoute::swallowed) {
    *warning =
        "The disk had lost its reservation, and its emulated adapter does not pass a LUN reset to the "
        "target. "
        "If the last owner had a pending write, check the data. The next start clears this warning";
    return false;
  }
  HOLDFAST_TRY(const bool reset,
               scsi::reset_if_possible(lun, can, claim.command_limit, claim.keep_waiting_for_reset));
  if (reset) return true;
  return fail(
      ErrorCode::unsupported,
      "Cannot reserve the disk: it has lost its reservation, and the storage has no LUN reset to stop "
      "the writes of the last owner",
      0,
      fmt::format("When the last owner has stopped writing, run: holdfast disk reserve {}",
                  shell_word(claim.identity)));
}

// Ends the writes in flight on a disk that only `own` is registered on. Without a reset, all of them belong
// to a path with that key: docs/internals/protocols/reservations.md, "Storage without a reset".
Status end_writes(scsi::Lun& lun, const Claim& claim, const scsi::Capabilities& can, bool only_reset) {
  HOLDFAST_TRY(const bool reset,
               scsi::reset_if_possible(lun, can, claim.command_limit, claim.keep_waiting_for_reset));
  if (reset) return {};
  if (only_reset) {
    RETURN_IF_ERROR(lun.register_key(claim.own, {}, claim.command_limit));
    return fail(ErrorCode::io, "Cannot fence the disk: the LUN reset failed", 0,
                "Check the paths with: multipath -ll");
  }
  return lun.preempt(claim.own, claim.own, scsi_type, true, claim.command_limit);
}

// Refuses a new disk whose paths keep separate reservations. `lun` must be registered.
Status check_paths_share(Luns& luns, const scsi::Lun& lun, const Claim& claim) {
  for (const auto& other : luns) {
    if (other.get() == &lun || !other->is_open()) continue;
    if (const auto seen = other->read_keys(claim.command_limit); seen && !is_in(claim.own, seen->keys))
      return fail(
          ErrorCode::unsupported,
          "Cannot use the disk: its paths do not share reservations, so the storage cannot fence a node", 0,
          fmt::format("Find the path with: holdfast disk probe --exercise {}", shell_word(claim.identity)));
  }
  return {};
}

// Tests what the next takeover needs from an NVMe target. `lun` must hold the disk. Errors: unsupported if
// the target cannot fence. After any other error, the test has no result.
Status test_nvme_target(scsi::Lun& lun, const Claim& claim, bool has_preempted) {
  // A portal that has just failed must not delay a failover for long.
  const Duration open_limit = claim.is_first_use ? claim.command_limit : Duration::milliseconds(250);
  Status untested;
  if (!claim.unconnected_portal.empty())
    untested =
        fail(ErrorCode::unreachable, fmt::format("portal {} is not connected", claim.unconnected_portal));
  for (const auto& portal : claim.nvme_portals ? claim.nvme_portals() : Luns()) {
    const auto seen =
        portal->open(open_limit).and_then([&] { return portal->read_keys(claim.command_limit); });
    if (!seen) untested = fail(ErrorCode::unreachable, seen.error().message);
    if (seen && !is_in(claim.own, seen->keys))
      return fail(ErrorCode::unsupported,
                  "the portals do not share reservations, so the storage cannot fence a node", 0,
                  "Connect all nodes to the same single portal, or use other storage");
  }
  if (!has_preempted)
    RETURN_IF_ERROR(
        lun.preempt(claim.own, claim.own, ReservationType::write_exclusive, true, claim.command_limit));
  return untested;
}

// Refuses a new disk on a target that cannot fence. A disk that is in use only gets a warning.
Status confirm_nvme_disk(scsi::Lun& lun, const Claim& claim, ReservationKey previous, std::string* warning) {
  *claim.nvme_taken_from = previous;
  const bool has_preempted = !previous.is_none() && nvme::owner_key(previous).node() != claim.own.node();
  const Status tested = test_nvme_target(lun, claim, has_preempted);
  // A portal also lacks the key if another node has just taken the disk.
  RETURN_IF_ERROR(verify(lun, claim.own, ReservationType::write_exclusive, claim.command_limit));
  if (tested) return {};
  const bool is_flaw = tested.error().code == ErrorCode::unsupported;
  // Later starts only warn, so a new disk must not start before the test has a result.
  if (claim.is_first_use && !is_flaw && tested.error().code != ErrorCode::unreachable) return tested;
  // `disk reserve` gives a new disk a key without a generation.
  if (is_flaw && previous.counter() == 0 && claim.is_first_use) {
    RETURN_IF_ERROR(lun.register_key(claim.own, {}, claim.command_limit));
    return fail("Cannot use the disk", Error(tested.error()));
  }
  *warning = fmt::format("{}: {}",
                         is_flaw ? "The disk cannot fail over safely" : "Cannot test the fencing of the disk",
                         tested.error().text());
  return {};
}

Status take(Luns& luns, scsi::Lun& lun, const Claim& claim, const scsi::Capabilities& can,
            std::string* warning) {
  Duration limit = claim.command_limit;
  HOLDFAST_TRY(auto now, lun.read_reservation(limit));
  HOLDFAST_TRY(auto registered, lun.read_keys(limit));
  RETURN_IF_ERROR(judge(now, registered.keys, claim, can.data_disk_type()));
  if (claim.answered) *claim.answered = true;
  if (now.held() && can.is_nvme()) {
    if (const auto previous = *claim.nvme_taken_from; previous && now.key == claim.own)
      return confirm_nvme_disk(lun, claim, *previous, warning);
    RETURN_IF_ERROR(
        claim.nvme_fence->take(lun, {can.nvme.host_id, now.key, claim.own, limit, now.key.counter() == 0}));
    return confirm_nvme_disk(lun, claim, now.key, warning);
  }
  HOLDFAST_TRY(const bool only_reset,
               now.held() ? Result<bool>(false) : check_may_reserve(lun, claim, can, warning));
  RETURN_IF_ERROR(join(lun, claim));
  // Held by us already: an earlier attempt may have ended before its reset.
  bool reset = now.held() && now.key == claim.own;
  if (!now.held()) {
    if (claim.is_first_use) RETURN_IF_ERROR(check_paths_share(luns, lun, claim));
    if (auto done = lun.reserve(claim.own, can.data_disk_type(), limit); !done) {
      HOLDFAST_TRY(bool ours, holds(lun, claim.own, can.data_disk_type(), limit));
      if (!ours) return done;
    }
    // A new NVMe disk can be written only by its holder.
    if (can.is_nvme()) return confirm_nvme_disk(lun, claim, {}, warning);
    reset = true;  // whoever held it before may have commands in flight
  } else if (now.key != claim.own) {
    RETURN_IF_ERROR(preempt(lun, claim.own, now.key, can.may_abort(), limit, &reset));
  }
  // With this type every registrant may write: old registrations go too.
  std::vector<ReservationKey> others = registered.keys;
  std::sort(others.begin(), others.end());
  others.erase(std::unique(others.begin(), others.end()), others.end());
  for (auto key : others) {
    if (key == claim.own || (now.held() && key == now.key)) continue;
    RETURN_IF_ERROR(preempt(lun, claim.own, key, can.may_abort(), limit, &reset));
  }
  if (reset) RETURN_IF_ERROR(end_writes(lun, claim, can, only_reset));
  RETURN_IF_ERROR(verify(lun, claim.own, can.data_disk_type(), limit));
  HOLDFAST_TRY(auto left, lun.read_keys(limit));
  for (auto key : left.keys)
    if (key != claim.own)
      return fail(ErrorCode::conflict,
                  fmt::format("Cannot fence the disk: after the takeover it is still registered by {}",
                              describe_key(key, claim.own.tag())),
                  0, "Test the storage on an unused LUN with: holdfast disk probe --exercise DEVICE");
  return {};
}

// After a failure: a registrant may write, and a disk that is not ours is none of our business. One that is
// ours stays reserved; a disk that does not answer is left as it is. Only the first path was registered then,
// unless it is ours.
void withdraw(scsi::Lun& lun, ReservationKey own, Duration limit) {
  if (!lun.ensure_open(limit)) return;
  auto now = lun.read_reservation(limit);
  if (now && now->key != own) (void)lun.register_key(own, ReservationKey{}, limit);
}

// What /sys says about a path may be older than what is behind it.
Status confirm_identity(const scsi::Capabilities& can, const std::string& identity) {
  if (!identity.starts_with("naa.") && !identity.starts_with("eui.") && !identity.starts_with("uuid."))
    return {};
  for (const auto& told : can.identities)
    if (strcasecmp(told.c_str(), identity.c_str()) == 0) return {};
  return fail(ErrorCode::foreign,
              fmt::format("Cannot use the disk: expected the identity {}, but found {}", identity,
                          can.identities.empty() ? "none" : can.identities.front()),
              0, "Check the LUN mapping on the array, and the property Device");
}

// Reservations can be made by a path that stands by; what the disk holds is read and written by another one.
Result<scsi::Lun*> first_that_serves(Luns& luns, Duration limit) {
  scsi::Lun* first = nullptr;
  bool one_stands_by = false;
  Status broken;
  for (auto& lun : luns) {
    if (const Status opened = lun->ensure_open(limit); !opened) {
      if (broken || is_likelier_to_pass(opened.error(), broken.error())) broken = opened;
    } else if (lun->stands_by()) {
      one_stands_by = true;
    } else if (first == nullptr) {
      first = lun.get();
    }
  }
  if (first != nullptr) return first;
  if (!one_stands_by) return fail(broken.error());
  return fail(ErrorCode::busy, "Cannot use the disk: all working paths are in standby", 0,
              "Make one path active on the array");
}

}  // namespace

std::string describe_key(ReservationKey key, uint16_t tag) {
  if (key.tag() != tag) return fmt::format("a key of another cluster ({})", to_string(key));
  return fmt::format("node {}, ownership generation {} (key {})", nvme::owner_key(key).node().value,
                     key.counter(), to_string(key));
}

Status verify(scsi::Lun& lun, ReservationKey own, ReservationType type, Duration limit) {
  RETURN_IF_ERROR(lun.ensure_open(limit));
  HOLDFAST_TRY(auto now, lun.read_reservation(limit));
  if (now.key == own && now.type == type) return {};
  if (!now.held())
    return fail(ErrorCode::conflict, "the disk has lost its reservation, and no node has reserved it");
  return fail(ErrorCode::conflict,
              fmt::format("the reservation of the disk was lost to {}", describe_key(now.key, own.tag())));
}

Status acquire(Luns& luns, const Claim& claim, Taken* paths) {
  HOLDFAST_TRY(scsi::Lun * first, first_that_serves(luns, claim.command_limit));
  HOLDFAST_TRY(auto can, first->capabilities(claim.command_limit));
  if (!can.persistent_reservations || !can.supports(can.data_disk_type()))
    return fail(ErrorCode::unsupported,
                fmt::format("Cannot reserve the disk: {} {} has no persistent reservations of type {} ({})",
                            can.vendor, can.product, static_cast<int>(can.data_disk_type()),
                            scsi::to_string(can.data_disk_type())),
                0, "Use storage that supports SCSI-3 or NVMe reservations");
  RETURN_IF_ERROR(confirm_identity(can, claim.identity));
  if (Status taken = take(luns, *first, claim, can, &paths->warning); !taken) {
    if (!can.is_nvme()) withdraw(*first, claim.own, claim.command_limit);
    return taken;
  }
  paths->registered.assign(luns.size(), false);
  paths->unshared.clear();
  paths->type = can.data_disk_type();
  paths->may_abort = can.may_abort();
  for (size_t i = 0; i < luns.size(); ++i) {
    if (luns[i].get() == first) {
      paths->serving = i;
      paths->registered[i] = true;
    } else if (luns[i]->is_open()) {
      const auto shown = holds(*luns[i], claim.own, can.data_disk_type(), claim.command_limit);
      if (shown && !*shown) paths->unshared.push_back(i);
      paths->registered[i] = shown.value_or(false) && (can.is_nvme() || join(*luns[i], claim));
    }
  }
  // A path also shows another holder if another node has just taken the disk.
  return paths->unshared.empty() ? Status{}
                                 : verify(*first, claim.own, can.data_disk_type(), claim.command_limit);
}

}  // namespace holdfast::disk
