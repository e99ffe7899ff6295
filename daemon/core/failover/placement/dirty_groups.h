// The groups that the next evaluation must examine. The evaluator adds back each group that is not at rest. A
// group at rest waits for no timer, so only a change of the group or of a related group makes it dirty.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "model/relations/relations.h"
#include "model/state/facts.h"

namespace holdfast::core::failover {

class DirtyGroups {
 public:
  void add(const std::string& group);
  void add_all() { all_ = true; }
  // `tree` already has the changes. Marks all groups unless each change concerns a single group.
  void add_changed(const Tree& tree, const std::vector<ChangeNotice>& notices);
  bool has_all() const { return all_; }

  // Clears the set. Returns a copy, because a proposal can be committed during the evaluation.
  GroupIndex take(const Tree& tree);
  // All groups, as of the last take().
  const GroupIndex& groups() const { return groups_; }
  const Relations& relations() const { return relations_; }

 private:
  void add_related();

  bool all_ = true;
  std::set<std::string> due_;
  std::set<std::string> changed_;  // The changed groups that have relations.
  Relations relations_;
  GroupIndex groups_;
};

}  // namespace holdfast::core::failover
