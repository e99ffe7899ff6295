// The stored state of reset promises and of power fencing. See docs/internals/protocols/node-fencing.md.
//
// A node's *reset promise* for a group says that its watchdog resets the machine if its lease expires.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/time/time.h"
#include "model/database/tree.h"

namespace holdfast::core {

// The values of a node's FenceState.
namespace fence_state {
inline constexpr const char* requested = "requested";
inline constexpr const char* failed = "failed";
inline constexpr const char* off = "off";              // the fence agent has confirmed the power-off
inline constexpr const char* confirmed = "confirmed";  // an administrator has confirmed the power-off
}  // namespace fence_state

// Returns the FenceState of the node's last recorded incarnation, or an empty string.
std::string fence_state_of(const Tree& tree, NodeId node);
bool is_recorded_as_off(const Tree& tree, NodeId node);
// True while the node stops all its groups, because holdfastd stops or the node is about to be powered off.
bool stops_its_groups(const Tree& tree, NodeId node);

// True if the group has AwaitReset, and the node has published no armed watchdog.
bool lacks_watchdog_for(const Tree& tree, std::string_view group, NodeId node);
// Returns the watchdog timeout in the owner's promise for the group, or zero without a promise.
Duration promised_timeout(const Tree& tree, std::string_view group);
std::vector<std::string> groups_promised_by(const Tree& tree, NodeId node);
// Returns how long the group would wait after the removal of its owner, or zero.
Duration reset_wait_of(const Tree& tree, std::string_view group);
// Explains the wait of a group whose owner has left. Returns an empty string if the group need not wait.
std::string reset_wait_text(const Tree& tree, std::string_view group);

// These add changes to `edit`, with the precondition that the node has not joined again since `tree`.
void require_same_incarnation(const Tree& tree, NodeId node, Edit* edit);
// Releases the groups for which the node has promised a reset.
void record_reset(const Tree& tree, NodeId node, Edit* edit);
// Also forgets all failed stops of the node. `state` is fence_state::off or fence_state::confirmed.
void record_power_off(const Tree& tree, NodeId node, const char* state, Edit* edit);
// Ends the drain that a request to fence a member has begun.
void end_fence_drain(const Tree& tree, NodeId node, Edit* edit);

}  // namespace holdfast::core
