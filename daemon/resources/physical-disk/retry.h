// Taking a disk whose target keeps everybody waiting. It may wait itself: for data that the last owner still
// owes it, until it notices that this machine is dead (LIO: 45 s). Until then it ends neither PREEMPT AND
// ABORT nor a reset, and without one of them the disk is not safe to use.
#pragma once

#include <functional>

#include "base/error.h"
#include "base/process/process.h"
#include "base/time/time.h"

namespace holdfast::disk {

// One attempt; sets `answered` as soon as the disk has told who holds it.
using Attempt = std::function<Status(Duration limit, bool* answered)>;

// Tries again, for at most `limit`, as long as the disk says that it is busy, or answers and then goes
// silent or aborts a command. Each attempt must start by reading the reservation. `keep_waiting` is asked
// between attempts. Any other error is returned at once: a disk that never answers may do so on another node.
Status take_patiently(const Attempt& attempt, Duration limit, const KeepWaiting& keep_waiting);

// Calls `drain` until it reports that this node has no pending write for the disk, for at most 10 s. The node
// must not register before this succeeds (invariant D1 of docs/internals/protocols/reservations.md).
Status wait_for_earlier_writes(const std::string& disk, const std::function<Status()>& drain,
                               const KeepWaiting& keep_waiting);

// Of two paths to one disk that both fail: true when `one` is likelier to pass by itself than `other`.
// Whoever tells one error for all paths tells the likeliest, or nobody waits for a path that only needs time.
bool is_likelier_to_pass(const Error& one, const Error& other);

}  // namespace holdfast::disk
