#include "core/failover/placement/failover_time.h"

#include <algorithm>
#include <map>

#include "model/fencing/resets.h"
#include "model/properties/bounds.h"
#include "model/relations/relations.h"
#include "model/schema/objects.h"
#include "model/state/facts.h"
#include "model/state/group_state.h"
#include "model/state/storage_stack.h"

namespace holdfast::core {
namespace {

// Computes the longest path through the dependencies.
class Schedule {
 public:
  Schedule(const Tree& tree, const Timing& timing) : tree_(tree), timing_(timing) {}

  bool measured() const { return measured_; }
  // Returns 0 for a resource that is not started.
  Duration online_after(const std::string& name) {
    const auto [known, fresh] = online_after_.try_emplace(name);
    if (!fresh || resource_state(tree_, name) != ResourceState::online) return known->second;
    const Tree::Key& key = tree_.key(resource_path(name));
    measured_ = measured_ && key.find(resource::OnlineMs) != nullptr;
    const auto facts = failover::read_resource(tree_, name);
    Duration begins = begins_after(facts.group);
    if (!failover::guarded(tree_, facts)) begins = std::max(begins, takeover_unguarded_from(timing_));
    if (failover::is_unfenced_mount(tree_, name))
      begins = std::max(begins, takeover_unguarded_from(timing_) + terminate_max);
    for (const auto& provider : facts.dependencies) begins = std::max(begins, online_after(provider));
    return known->second =
               begins + Duration::milliseconds(static_cast<uint32_t>(key.get(resource::OnlineMs)));
  }
  Duration begins_after(const std::string& group) {
    return std::max(
        detection_max(timing_) + failover::read_group(tree_, group).start_delay + reset_wait_of(tree_, group),
        awaited_until(group));
  }

 private:
  // A group waits for its leader to get an owner, and for the required groups that fail together with it.
  Duration awaited_until(const std::string& group) {
    const auto [known, fresh] = awaited_until_.try_emplace(group);
    if (!fresh) return known->second;
    const Tree::Key& key = tree_.key(group_path(group));
    Duration until;
    if (!key.get(group::SameNodeAs).empty())
      until = detection_max(timing_) + reset_wait_of(tree_, failover::leader_of(tree_, group));
    for (const auto& field : {group::Dependencies, group::Requires})
      for (const auto& other : key.get(field))
        if (tree_.get(group_path(other), group::Owner) == key.get(group::Owner))
          for (const auto& resource : tree_.resources_of(other))
            until = std::max(until, online_after(resource));
    return known->second = until;
  }

  const Tree& tree_;
  const Timing& timing_;
  std::map<std::string, Duration> online_after_, awaited_until_;
  bool measured_ = true;
};

}  // namespace

std::optional<Duration> expected_failover(const Tree& tree, const Timing& timing,
                                          const std::vector<std::string>& resources) {
  Schedule schedule(tree, timing);
  Duration last;
  for (const auto& name : resources) {
    if (resource_state(tree, name) != ResourceState::online && objects::wanted_online(tree, name) &&
        !failover::is_missing_half(tree, name))
      return std::nullopt;
    last = std::max(last, schedule.online_after(name));
  }
  if (last.ns == 0 || !schedule.measured()) return std::nullopt;
  return last;
}

Duration expected_wait(const Tree& tree, const Timing& timing, const std::string& group) {
  return Schedule(tree, timing).begins_after(group) - detection_max(timing);
}

}  // namespace holdfast::core
