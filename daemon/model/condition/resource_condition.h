// The condition of a resource, as every decision about its group sees it.
#pragma once

#include <string>

#include "model/state/facts.h"

namespace holdfast::core::failover {

enum class Run : uint8_t {
  offline,
  starting,
  online,
  stopping,
  failed_in_place,    // The failure does not move the group. See failure_moves_group().
  failed_with_group,  // The group leaves its node, or becomes Failed.
};

struct ResourceCondition {
  Run run = Run::offline;
  bool has_restarted = false;  // on its owner, within RestartPeriod
  // The group does not need the resource, because it is new, or is a missing half of a mirror.
  bool is_excused = false;
  bool in_maintenance = false;  // of the resource itself
  bool may_fail_over = false;   // by its RestartAction
  bool is_server = false;       // It is more than storage or an address.

  bool has_failed() const { return run == Run::failed_in_place || run == Run::failed_with_group; }
  bool serves() const { return run == Run::online && is_server; }
  // True if the failure concerns the whole group, even while the group cannot move.
  bool fails_group() const { return has_failed() && may_fail_over && !is_excused; }
  // True if the resource was running, and is now on its way down or back.
  bool is_interrupted() const {
    return run != Run::online && !in_maintenance && !is_excused &&
           (has_failed() || run == Run::stopping || has_restarted);
  }
};

// `group` is the group of the resource.
ResourceCondition condition_of(const Tree& tree, const GroupFacts& group, const std::string& resource,
                               NodeSet members);

}  // namespace holdfast::core::failover
