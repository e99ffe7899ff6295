// An outage lasts from the first failure of a group until the group has run for `outage_ends_after`. These
// values of the group describe the outage, and end with it:
//   - FailedResources: the resources of the last failure. They stay down while the group is Failed.
//   - FailedEarlier: all resources that have failed, except those that ran at a timed retry with no node left
//   to try.
//   - TriedOn: the nodes that were tried for these resources. A retry never moves the group to them.
//     The owner removes itself when the group has run for `proven_after`.
//   - RetryAwaits: the nodes that cause a retry as soon as they are available.
//   - RetriedOn: the nodes to which a retry has moved the group since the last timed retry.
//   - Retries: the number of timed retries.
#pragma once

#include <optional>
#include <string>

#include "model/state/facts.h"

namespace holdfast::core::failover {

// The pause that follows `retries` earlier retries. Returns nothing if the resource is never retried.
std::optional<Duration> retry_pause(const ResourceFacts& resource, uint64_t retries);

// True if the failure of the group keeps the resource from running. Its dependents are not considered.
bool is_kept_down(const Tree& tree, const GroupFacts& group, const std::string& resource);

// Removes the values of the outage.
void end_outage(const Tree& tree, const std::string& group, Edit* edit);

}  // namespace holdfast::core::failover
