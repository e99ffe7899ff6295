// Error and Result: how Holdfast reports failures.
// An Error carries a code (its class tells whether to retry and whether the action may have happened), the
// errno of the system call if there was one, and a sentence for people: what failed, on which object, why. No
// exceptions. Library code returns errors and never logs; the caller that drops one logs it once, with ",
// ignoring".
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <string_view>

#include "base/strings.h"  // IWYU pragma: export

namespace holdfast {

enum class ErrorCode : uint16_t {
  ok = 0,
  invalid_argument = 1,  // the request is invalid
  not_found = 2,
  already_exists = 3,
  conflict = 4,         // reservation conflict, or a precondition of a transaction does not hold
  unreachable = 5,      // device or peer does not answer; nothing was executed
  timeout = 6,          // the deadline passed; the action MAY have happened
  connection_lost = 7,  // the session broke during the action, which MAY have happened
  unit_attention = 8,   // the target reports a change; the command was not executed
  unsupported = 9,
  corrupt = 10,  // data failed validation
  foreign = 11,  // a device contains data that does not belong to this cluster
  permission = 12,
  version = 13,  // the two sides have no version in common
  busy = 14,
  not_member = 15,  // this node is not (or no longer) in the cluster
  no_quorum = 16,
  full = 17,
  io = 18,
  internal = 19,
  cancelled = 20,
};

enum class ErrorClass : uint8_t { retryable, uncertain, permanent, corrupt, fatal };

// After an `uncertain` error the action may have happened, so read the state back before continuing.
ErrorClass error_class(ErrorCode code);
std::string_view to_string(ErrorCode code);
// Converts the error number of a message. Returns `internal` for 0 and for numbers that this release does not
// know.
ErrorCode error_code_from(uint64_t number);

struct Error {
  ErrorCode code = ErrorCode::internal;
  int os_errno = 0;     // 0 when no system call failed
  std::string message;  // names the action, the object and the cause
  std::string hint;     // the next step for the user; may be empty

  bool uncertain() const { return error_class(code) == ErrorClass::uncertain; }
  // "message: strerror (hint)".
  std::string text() const;
};

template <typename T>
using Result = std::expected<T, Error>;
using Status = Result<void>;

// Marked cold to keep error paths small, because the programs are locked in memory.
[[gnu::cold, gnu::noinline]] inline std::unexpected<Error> fail(ErrorCode code, std::string message,
                                                                int os_errno = 0, std::string hint = {}) {
  return std::unexpected<Error>(Error{code, os_errno, std::move(message), std::move(hint)});
}
[[gnu::cold, gnu::noinline]] inline std::unexpected<Error> fail(Error error) {
  return std::unexpected<Error>(std::move(error));
}

// Returns the error with "CONTEXT: " before its message. Use it where the callee cannot know the subject.
[[gnu::cold]] std::unexpected<Error> fail(std::string_view context, Error cause);

}  // namespace holdfast

#define HOLDFAST_CONCAT_(a, b) a##b
#define HOLDFAST_CONCAT(a, b) HOLDFAST_CONCAT_(a, b)
// HOLDFAST_TRY(auto x, f()): x = value of f(), or return its error from this function.
#define HOLDFAST_TRY(decl, expr)                                                 \
  auto HOLDFAST_CONCAT(try_, __LINE__) = (expr);                                 \
  if (!HOLDFAST_CONCAT(try_, __LINE__))                                          \
    return ::holdfast::fail(std::move(HOLDFAST_CONCAT(try_, __LINE__).error())); \
  decl = std::move(*HOLDFAST_CONCAT(try_, __LINE__))
// Returns from this function if the Status `expr` is an error.
#define RETURN_IF_ERROR(expr)                                                          \
  if (auto HOLDFAST_CONCAT(chk_, __LINE__) = (expr); !HOLDFAST_CONCAT(chk_, __LINE__)) \
  return ::holdfast::fail(std::move(HOLDFAST_CONCAT(chk_, __LINE__).error()))
