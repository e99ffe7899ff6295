// The severity, the meaning and the usual next step of each warning and finding.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace holdfast::core {

// A finding is shown like a warning, but causes an alert only if it keeps a service down.
namespace finding {
inline constexpr const char* alert_test_failed = "alert-test-failed";
inline constexpr const char* alert_untested = "alert-untested";
inline constexpr const char* being_checked = "being-checked";
inline constexpr const char* failover_untested = "failover-untested";
inline constexpr const char* fencing_test_failed = "fencing-test-failed";
inline constexpr const char* fencing_untested = "fencing-untested";
inline constexpr const char* lease_wait = "lease-wait";
inline constexpr const char* network_down = "network-down";
inline constexpr const char* never_started = "never-started";
inline constexpr const char* no_alert_recipient = "no-alert-recipient";
inline constexpr const char* no_standby = "no-standby";
inline constexpr const char* not_member = "not-member";
inline constexpr const char* old_monitor = "old-monitor";
inline constexpr const char* patch_unfinished = "patch-unfinished";
inline constexpr const char* resource_note = "resource-note";
inline constexpr const char* service_blocked = "service-blocked";
inline constexpr const char* service_failing = "service-failing";
inline constexpr const char* start_pending = "start-pending";
}  // namespace finding

enum class Severity : uint8_t { critical, warning, note, ok };
const char* code_of(Severity severity);

struct ProblemKind {
  const char* code;
  Severity severity;
  const char* meaning;
  const char* next = "Check all nodes with: holdfast cluster check";  // for a warning without its own step
};

// A code of a later release gets the kind `unknown`.
const ProblemKind& problem_kind(std::string_view code);
// Returns docs/reference/warnings.md.
std::string warnings_markdown();

}  // namespace holdfast::core
