#include "retry.h"

#include "base/time/clock.h"

namespace holdfast::disk {
namespace {

constexpr Duration between = Duration::milliseconds(200);

bool is_transient(ErrorCode code) {
  return code == ErrorCode::timeout || code == ErrorCode::connection_lost || code == ErrorCode::unreachable ||
         code == ErrorCode::busy || code == ErrorCode::io || code == ErrorCode::cancelled;
}

int likelihood(const Error& error) {
  return error.code == ErrorCode::busy ? 2 : is_transient(error.code) ? 1 : 0;
}

}  // namespace

bool is_likelier_to_pass(const Error& one, const Error& other) {
  return likelihood(one) > likelihood(other);
}

Status wait_for_earlier_writes(const std::string& disk, const std::function<Status()>& drain,
                               const KeepWaiting& keep_waiting) {
  for (const Instant until = uptime_now() + Duration::seconds(10);; sleep_for(between)) {
    const Status drained = drain();
    if (drained) return {};
    if (!keep_waiting()) return fail(ErrorCode::cancelled, "The start was cancelled by a forced stop");
    if (uptime_now() >= until)
      return fail(ErrorCode::busy,
                  fmt::format("Cannot reserve disk {}: earlier writes of this node may still be pending: {}",
                              disk, drained.error().text()),
                  0, "Stop the programs that use the disk, and check its paths: multipath -ll");
  }
}

Status take_patiently(const Attempt& attempt, Duration limit, const KeepWaiting& keep_waiting) {
  const Instant until = uptime_now() + limit;
  bool answered = false;
  while (true) {
    const Status taken = attempt(until - uptime_now(), &answered);
    // A controller that takes over from the other one says that it is busy, for up to a minute.
    const bool asks_to_wait =
        !taken && (taken.error().code == ErrorCode::busy || taken.error().code == ErrorCode::unit_attention);
    if (taken || (!asks_to_wait && (!answered || !is_transient(taken.error().code)))) return taken;
    if (uptime_now() >= until) return taken;
    if (!keep_waiting()) return fail(ErrorCode::cancelled, "The start was cancelled by a forced stop");
    sleep_for(between);
  }
}

}  // namespace holdfast::disk
