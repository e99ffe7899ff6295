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

// Reads and changes the stored outage of a group. The readers do not see the changes in `edit`.
class Outage {
 public:
  Outage(const Tree& tree, const std::string& group) : path_(group_path(group)), key_(tree.key(path_)) {}

  bool is_open() const { return key_.find(group::FailedResources) != nullptr; }
  NodeSet tried() const { return NodeSet(key_.get(group::TriedOn)); }
  NodeSet retried() const { return NodeSet(key_.get(group::RetriedOn)); }
  NodeSet awaited() const { return NodeSet(key_.get(group::RetryAwaits)); }
  uint64_t timed_retries() const { return key_.get(group::Retries); }

  // These add no change if the value stays the same.
  void set_tried(NodeSet nodes, Edit* edit) const { set(group::TriedOn, nodes, edit); }
  void set_awaited(NodeSet nodes, Edit* edit) const { set(group::RetryAwaits, nodes, edit); }
  // The node counts as tried even if another group of the unit fails there first.
  void add_retry_on(NodeId node, Edit* edit) const;
  // Each node may cause a retry again.
  void add_timed_retry(NodeSet all_nodes, Edit* edit) const;
  void end(Edit* edit) const;

 private:
  void set(const NumberField& field, NodeSet nodes, Edit* edit) const;

  const std::string path_;
  const Tree::Key& key_;
};

}  // namespace holdfast::core::failover
