#include "core/cluster/maintenance.h"

#include <algorithm>
#include <utility>

#include "model/properties/bounds.h"
#include "model/properties/fields.h"
#include "model/state/node_maintenance.h"
#include "model/state/storage_stack.h"

namespace holdfast::core {
namespace {

// The stored value may be out of range.
Duration length_of(uint64_t seconds) {
  return Duration::seconds(static_cast<int64_t>(std::min<uint64_t>(seconds, maintenance_max.ms() / 1000)));
}

}  // namespace

void Maintenance::look(Instant now) {
  look_at_ = Instant::infinite();
  for (const auto& node : all_nodes(host_.database()))
    if (node.id != host_.self()) look_at_other(node, now);
  if (host_.ready()) look_at_own(now);
}

void Maintenance::look_at_own(Instant now) {
  const Tree& tree = host_.database();
  const std::string own = node_path(host_.self());
  const bool recorded = in_maintenance(tree, host_.self());
  // An administrator has declared the machine off, or its clock was paused.
  if (!recorded && now < lease_enforcement_.prolonged_until()) lease_enforcement_.prolong({});
  const bool prolonged = now < lease_enforcement_.prolonged_until();
  if (prolonged) look_at_ = std::min(look_at_, lease_enforcement_.prolonged_until());
  if (proposing_ || !tree.exists(own)) return;
  std::optional<uint64_t> asked;
  if (tree.find_value(own, node::MaintenanceAsked)) asked = tree.get(own, node::MaintenanceAsked);
  if (served_ != asked) served_.reset();
  if (tree.get(own, node::Stopping)) {
    if (recorded || asked) change_own(0, now);
  } else if (asked && !served_) {
    change_own(*asked, now);
  } else if (recorded && !prolonged) {
    change_own(0, now);
  } else if (asked &&
             lease_enforcement_.confirmed()) {  // The administrator may restart holdfastd from now on.
    propose(Edit().require_equal(own, node::MaintenanceAsked, *asked).unset(own, node::MaintenanceAsked),
            fmt::format("confirm the maintenance of node '{}'", node_name(tree, host_.self())));
  }
}

// A duration of 0 leaves maintenance.
void Maintenance::change_own(uint64_t seconds, Instant now) {
  const Duration length = length_of(seconds);
  const Instant until = now + length;  // MNT1
  if (until < lease_enforcement_.prolonged_until()) {
    // A node that has just rejoined has no lease yet, so its resources still depend on the prolongation.
    if (now >= membership_.lease_until()) {
      look_at_ = std::min(look_at_, now + membership_.timing().heartbeat_interval);
      return;
    }
    lease_enforcement_.prolong(until);
  }
  if (!lease_enforcement_.confirmed()) return;  // MNT2
  const Tree& tree = host_.database();
  const std::string own = node_path(host_.self()), name = "node '" + node_name(tree, host_.self()) + "'";
  Edit edit;
  if (const Value* asked = tree.find_value(own, node::MaintenanceAsked))
    edit.require_equal(own, node::MaintenanceAsked, *asked);
  else
    edit.require_unset(own, node::MaintenanceAsked);
  if (seconds == 0) {
    end_maintenance(tree, host_.self(), &edit);
    return propose(edit, fmt::format("the maintenance of {} is over", name));
  }
  begin_maintenance(tree, host_.self(), length, host_.wall_time_ms(), &edit);
  propose(edit, fmt::format("{} is in maintenance for {} s", name, length.ms() / 1000),
          [this, until, seconds] {
            if (membership_.phase() != Phase::leaving) lease_enforcement_.prolong(until);
            served_ = seconds;
          });
}

// Every node tracks the time, because any of them may become the locker.
void Maintenance::look_at_other(const NodeRecord& node, Instant now) {
  const Tree::Key& key = host_.database().key(node.key);
  const bool may_propose = host_.ready() && host_.is_locker() && !proposing_;
  const bool member = host_.members().contains(node.id);
  if (in_maintenance(host_.database(), node.id)) {
    const Duration length = with_drift(length_of(key.get(node::MaintenanceSeconds)));
    Seen& seen = seen_[node.id];
    if (seen.changes != key.get(node::MaintenanceChanges) || seen.until_ms != key.get(node::MaintenanceUntil))
      seen = {key.get(node::MaintenanceChanges), key.get(node::MaintenanceUntil), now + length};
    Instant over_at = seen.over_at;
    // A node shortens its prolongation before it proposes the shorter length. A heartbeat with more time than
    // the recorded length is therefore outdated.
    if (const auto peer = membership_.peers().find(node.id); peer != membership_.peers().end())
      over_at = std::max(over_at, std::min(peer->second.prolonged_until, peer->second.received_at + length));
    if (!member) over_at = over_at + failover::time_to_suspend(host_.database(), node.id);
    if (now < over_at) {
      look_at_ = std::min(look_at_, over_at);
    } else if (may_propose && !member) {  // MNT2. A member removes the update itself.
      Edit edit;
      end_maintenance(host_.database(), node.id, &edit);
      return propose(edit, fmt::format("node '{}' has not come back within its maintenance", node.name));
    }
  }
  // Otherwise the maintenance would start whenever the node returns.
  if (may_propose && !member && key.find(node::MaintenanceAsked))
    propose(Edit().require_key(node.key).unset(node.key, node::MaintenanceAsked),
            fmt::format("node '{}' left before it confirmed its maintenance", node.name));
}

void Maintenance::propose(Edit& edit, std::string cause, std::function<void()> committed) {
  proposing_ = true;
  host_.propose(edit.done(), std::move(cause),
                [this, committed = std::move(committed)](const Status& status) {
                  proposing_ = false;
                  if (status && committed) committed();
                  look_again();
                });
}

}  // namespace holdfast::core
