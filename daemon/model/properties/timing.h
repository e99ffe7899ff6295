// The rules for legal combinations of the timing properties. timing_settings.h has the properties, and
// bounds.h has the derived times.
//
// The rules are constexpr, so the compiler verifies the defaults and the extremes (timing_catalog.cc).
// `cluster set` checks all other values.
#pragma once

#include "base/error.h"
#include "model/database/tree.h"
#include "model/properties/bounds.h"
#include "model/properties/fields.h"

namespace holdfast::core {

// All timing properties, with their letters in formulas (docs/reference/TIMING.md).
struct TimingProperty {
  std::string_view letter;
  NumberField field;
  Duration Timing::*member;
  std::string_view name = field.name;
};
inline constexpr TimingProperty timing_properties[] = {
    {"I", cluster::HeartbeatIntervalMs, &Timing::heartbeat_interval},
    {"T", cluster::HeartbeatTimeoutMs, &Timing::heartbeat_timeout},
    {"M", cluster::LeaseMarginMs, &Timing::lease_margin},
    {"Q", cluster::QuorumStallMaxMs, &Timing::quorum_stall_max},
    {"U", cluster::UpdateTimeoutMs, &Timing::update_timeout},
    {"S", cluster::MonitorSilenceMs, &Timing::monitor_silence},
};

// `low` must be at least `least`; that is the same as `high` being at most `most`.
struct TimingRule {
  std::string_view text;  // in the letters of docs/reference/TIMING.md
  Duration Timing::*low;
  Duration (*least)(const Timing&);
  std::string_view need;  // `least` in the names of the properties
  std::string_view why;
  Duration Timing::*high;
  Duration (*most)(const Timing&);
};

inline constexpr TimingRule timing_rules[] = {
    {"T ≥ 3 × I", &Timing::heartbeat_timeout, [](const Timing& t) { return t.heartbeat_interval * 3; },
     "three times HeartbeatIntervalMs", "so that two lost heartbeats do not cause a failover",
     &Timing::heartbeat_interval, [](const Timing& t) { return t.heartbeat_timeout / 3; }},
    {"M ≥ I", &Timing::lease_margin, [](const Timing& t) { return t.heartbeat_interval; },
     "as long as HeartbeatIntervalMs", "so that a regroup can start before leases expire",
     &Timing::heartbeat_interval, [](const Timing& t) { return t.lease_margin; }},
    {"Q ≥ 2 × L", &Timing::quorum_stall_max, [](const Timing& t) { return lease(t) * 2; },
     "twice HeartbeatTimeoutMs + LeaseMarginMs", "so that a regroup is not taken for a lost quorum",
     &Timing::heartbeat_timeout, [](const Timing& t) { return t.quorum_stall_max / 2 - t.lease_margin; }},
    {"Q ≥ 2 × T + 1000", &Timing::quorum_stall_max, [](const Timing& t) { return regroup_max(t); },
     "twice HeartbeatTimeoutMs plus one second for arbitration",
     "so that a regroup survives the failure of another node", &Timing::heartbeat_timeout,
     [](const Timing& t) { return (t.quorum_stall_max - arbitration_allowance) / 2; }},
    {"U ≥ T", &Timing::update_timeout, [](const Timing& t) { return t.heartbeat_timeout; },
     "as long as HeartbeatTimeoutMs", "so that heartbeats detect a failed node before an update times out",
     &Timing::heartbeat_timeout, [](const Timing& t) { return t.update_timeout; }},
    {"S ≥ 6 × I", &Timing::monitor_silence, [](const Timing& t) { return t.heartbeat_interval * 6; },
     "six times HeartbeatIntervalMs", "so that a few late lease renewals do not stop resources",
     &Timing::heartbeat_interval, [](const Timing& t) { return t.monitor_silence / 6; }},
};
static_assert(arbitration_allowance == Duration::seconds(1),
              "the texts above and those of the catalog say 1000");

// The first rule that is broken, or nullptr.
constexpr const TimingRule* broken_rule(const Timing& t) {
  for (const auto& rule : timing_rules)
    if (t.*rule.low < rule.least(t)) return &rule;
  return nullptr;
}

// True if every property is in its range and all rules are satisfied.
constexpr bool is_legal(const Timing& t) {
  for (const auto& p : timing_properties)
    if (t.*p.member < timing_least.*p.member || t.*p.member > timing_most.*p.member) return false;
  return broken_rule(t) == nullptr;
}

// Reads the timing properties, with defaults for absent values.
Timing timing_from(const Tree& tree);
// Fails with `invalid_argument` if a range or rule is violated. The hint suggests legal values.
Status check_timing(const Timing& timing);
// Returns "NAME=VALUE …" for this heartbeat timeout and the values that must change with it, or an empty string.
std::string settings_for_timeout(const Timing& present, Duration timeout);
// Refuses a raw transaction that makes the timing illegal. A legal change gets preconditions on all timing
// properties, because two concurrent legal changes can be illegal together.
Status keep_timing_legal(const Tree& tree, Transaction* transaction);

}  // namespace holdfast::core
