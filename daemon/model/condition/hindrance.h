// The reasons why a group does not run, or may not start.
#pragma once

#include <cstdint>
#include <string>

namespace holdfast::core::failover {

struct Hindrance {
  enum class Kind : uint8_t {
    not_wanted,       // The group has no resource that should run.
    failed,           // The group is Failed. `detail` is the stored reason, if it is known.
    failed_in_place,  // The resource `detail` has failed, and does not move the group.
    no_owner,         // `detail` is the stored reason, if it is known.
    no_instance,      // No instance of the parallel group will run.
    cluster_maintenance,
    group_maintenance,
    resource_maintenance,  // of the resource `detail`
    owner_away,            // `node` is down in maintenance. `detail` says until when.
    owner_leaves,          // `node` stops.
    moving,                // to `node`
    no_auto_start,         // Priority=0
    cold_start,            // The group waits for a preferred owner. `detail` is the stored reason.
    leader_cold_start,
    banned,      // `detail` is a predicate of `node`.
    retired,     // The node of the instance is no longer a possible owner.
    leader,      // SameNodeAs
    rival,       // The group has `node` (ApartFrom).
    required,    // `detail` is a predicate of the required group.
    dependency,  // The group is listed in Dependencies, and has the state `detail`.
  };
  Kind kind;
  std::string group;  // The group at fault, which may be another than the hindered group.
  std::string detail = {}, node = {};
  bool needs_command = false;  // Waiting does not help, unless a node returns or a retry succeeds.

  // These are the only wordings of a hindrance.
  std::string text() const;
  // For `required` and `dependency`, returns a predicate of the hindered group: "would wait for …".
  std::string wait_text() const;
};

}  // namespace holdfast::core::failover
