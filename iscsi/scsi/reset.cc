#include "iscsi/scsi/reset.h"

#include <algorithm>

#include "build_config.h"
#include "iscsi/scsi/deadline.h"

namespace holdfast::scsi {
namespace {

// LIO's default pings end the session of a failed node within 45 s.
constexpr Duration reset_wait_max = Duration::seconds(60);
constexpr Duration reset_poll = Duration::milliseconds(100);
// A blind attempt is made without a sign that the target has finished the previous attempt.
constexpr Duration blind_attempt_max = Duration::milliseconds(500);
constexpr Duration blind_attempt_pause = Duration::seconds(8);

}  // namespace

Status come_back(Lun& lun, Duration limit) {
  constexpr int attempts_max = 100;
  for (int attempt = 1;; ++attempt) {
    Status back = lun.ensure_open(limit);
    if (back) back = lun.test_unit_ready(limit);
    if (back || attempt == attempts_max) return back;
    sleep_for(Duration::milliseconds(100));
  }
}

Status reset_and_wait(Lun& lun, bool is_linux_target, Duration limit,
                      const KeepWaitingForReset& keep_waiting) {
  const Deadline end(reset_wait_max);
  // The kernel blocks all disks of the adapter during an attempt. LIO reports the end of an abandoned reset,
  // so a short attempt loses nothing.
  const Duration blind_limit = is_linux_target ? std::min(limit, blind_attempt_max) : limit;
  bool is_pending = false, may_have_finished = false;
  while (true) {
    Status reset = lun.lun_reset(may_have_finished ? limit : blind_limit);
    if (reset || !lun.is_open()) return reset;
    const bool is_unanswered = reset.error().code == ErrorCode::timeout;
    if (!is_unanswered && reset.error().code != ErrorCode::busy) return reset;
    // A reset by another node also raises the unit attention, and can abort this reset without an answer.
    if (is_unanswered && (may_have_finished || end.passed())) {
      lun.close();
      return reset;
    }
    is_pending = is_pending || is_unanswered;
    // A finished reset raises a unit attention. It is only a hint, because other programs can consume it.
    const uint64_t attentions = lun.unit_attention_count();
    const Deadline pause(is_unanswered ? blind_attempt_pause : Duration{});
    do {
      if (const Status ready = lun.test_unit_ready(limit); !ready && !lun.is_open()) return ready;
      // A call without any time sends nothing, and succeeds if the pending reset has been answered.
      if (is_unanswered && lun.lun_reset(Duration{})) return {};
      if (is_unanswered) may_have_finished = lun.unit_attention_count() != attentions;
      if (keep_waiting && !keep_waiting(is_pending)) return reset;
      if (!is_unanswered && end.passed()) return reset;
      if (is_unanswered && may_have_finished) break;
      sleep_for(reset_poll);
    } while (!pause.passed());
  }
}

Status reset_and_come_back(Lun& lun, Duration limit) {
  RETURN_IF_ERROR(reset_and_wait(lun, false, limit));
  return come_back(lun, limit);
}

Result<bool> reset_if_possible(Lun& lun, const Capabilities& can, Duration limit,
                               const KeepWaitingForReset& keep_waiting) {
  Status reset = reset_and_wait(lun, can.is_linux_target(), limit, keep_waiting);
  const bool needs_abort = lun.reset_route() == ResetRoute::swallowed && can.may_abort();
  if (reset) return come_back(lun, limit).transform([&] { return !needs_abort; });
  if (reset.error().code != ErrorCode::unsupported) return fail(std::move(reset.error()));
  if (can.may_abort()) return false;
  return fail(ErrorCode::unsupported,
              fmt::format("the storage cannot stop the writes of a failed node, because it has neither a LUN "
                          "reset nor a usable PREEMPT AND ABORT: {}",
                          reset.error().text()),
              0,
              "Use another host adapter or array, and test it with: holdfast disk probe --exercise DEVICE");
}

Error swallowed_reset_error(const std::string& adapter) {
  return {ErrorCode::unsupported, 0,
          fmt::format("{} does not pass a LUN reset to the target, which has no usable PREEMPT AND ABORT. A "
                      "write of a failed node can reach the disk after a takeover",
                      adapter),
          "Attach the LUN with iSCSI from inside the node. See " HOLDFAST_DOC_DIR "/guides/virtual-nodes.md"};
}

Status check_reset_arrives(Lun& lun, const Capabilities& can, Duration limit) {
  if (can.may_abort() || lun.reset_route() == ResetRoute::direct) return {};
  if (lun.reset_route() == ResetRoute::swallowed) return fail(swallowed_reset_error("the emulated adapter"));
  // Only LIO is known to confirm each reset to its sender. Another program can consume the confirmation.
  if (!can.is_named_linux_target()) return {};
  constexpr int attempts_max = 4;
  for (int attempt = 0; attempt < attempts_max; ++attempt) {
    const uint64_t before = lun.reset_attention_count();
    if (const auto reset = reset_if_possible(lun, can, limit); !reset)
      return reset.error().code == ErrorCode::unsupported ? Status{} : fail(reset.error());
    if (lun.reset_attention_count() > before) return {};
  }
  Error error = swallowed_reset_error("the host adapter");
  error.message = fmt::format("the target confirmed none of {} resets, so {}", attempts_max, error.message);
  return fail(std::move(error));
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
