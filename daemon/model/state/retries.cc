#include "model/state/retries.h"

#include <algorithm>

#include "model/properties/bounds.h"

namespace holdfast::core::failover {

std::optional<Duration> retry_pause(const ResourceFacts& resource, uint64_t retries) {
  if (resource.restart_action == RestartAction::none || resource.retry_period_ms == infinite)
    return std::nullopt;
  const Duration period = Duration::milliseconds(
      static_cast<int64_t>(resource.retry_period_ms.value_or(resource::RetryPeriodOnFailure.fallback)));
  if (resource.retry_period_ms) return period;
  constexpr uint64_t doublings_max = 16;
  return std::min(period, first_retry_after * (int64_t{1} << std::min(retries, doublings_max)));
}

bool is_kept_down(const Tree& tree, const GroupFacts& group, const std::string& resource) {
  if (!group.failed) return false;
  if (!group.repair.empty()) return !is_in(resource, group.repair);
  // A failed stop, or a scheduler of an earlier release, names no resource.
  return group.failed_resources.empty() ||
         std::ranges::any_of(group.failed_resources, [&](const std::string& failed) {
           return failed == resource || is_storage(tree.get(resource_path(failed), resource::Type));
         });
}

void Outage::set(const NumberField& field, NodeSet nodes, Edit* edit) const {
  if (nodes.bits() != key_.get(field)) edit->set(path_, field, nodes.bits());
}

void Outage::add_retry_on(NodeId node, Edit* edit) const {
  set_tried(tried() | NodeSet::of(node), edit);
  set(group::RetriedOn, retried() | NodeSet::of(node), edit);
}

void Outage::add_timed_retry(NodeSet all_nodes, Edit* edit) const {
  edit->set(path_, group::Retries, timed_retries() + 1);
  set_awaited(all_nodes, edit);
  if (key_.find(group::RetriedOn) != nullptr) edit->unset(path_, group::RetriedOn);
}

void Outage::end(Edit* edit) const {
  for (const auto name : Names{group::TriedOn, group::RetriedOn, group::RetryAwaits, group::Retries,
                               group::FailedResources, group::FailedResourcesOf, group::FailedEarlier})
    if (key_.find(name) != nullptr) edit->unset(path_, name);
}

}  // namespace holdfast::core::failover
