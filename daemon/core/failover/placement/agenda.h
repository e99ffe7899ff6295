// Agenda: the groups that the next evaluation looks at, so that a change of one does not read hundreds.
// Whoever evaluates puts each group back that is not at rest. One at rest waits for no time and for no other
// group: it comes back when its own keys change, or together with all.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "model/state/facts.h"

namespace holdfast::core::failover {

class Agenda {
 public:
  void add(const std::string& group);
  void add_all() { all_ = true; }
  // `tree` has the changes. All groups, unless each change is known to concern one alone.
  void add_changed(const Tree& tree, const std::vector<ChangeNotice>& notices);
  bool has_all() const { return all_; }

  // Leaves it empty. A copy: proposals may be committed at once, and change the tree and the agenda.
  GroupIndex take(const Tree& tree);
  // Also those at rest, as of take().
  const GroupIndex& groups() const { return groups_; }

 private:
  bool all_ = true;
  std::set<std::string> due_;
  GroupIndex groups_;
};

}  // namespace holdfast::core::failover
