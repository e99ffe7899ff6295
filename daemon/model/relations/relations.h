// An index of the relations between groups, in both directions. See docs/guides/related-groups.md.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "model/database/tree.h"

namespace holdfast::core::failover {

// The longest allowed chain of relations. It bounds recursion, and the time of an ordered stop.
constexpr size_t relation_depth_max = 32;

// True for the group properties that the index reads.
bool is_relation_property(std::string_view name);
// True if the group itself names another group in one of these properties, or is parallel or an instance.
bool has_relations(const Tree::Key& group);

struct GroupLinks {
  using Groups = std::vector<std::string>;
  Groups required, dependents;  // Requires, with each parallel group replaced by its instances
  // SameNodeAs chains end in a leader, which is placed for all of its followers. A leader has no leader.
  std::string leader;
  Groups followers;
  bool is_followed = false;      // Also true in the middle of a chain, where `followers` is empty.
  Groups apart_from, displaces;  // ApartFrom, and its reverse
  Groups avoids, avoided_by;     // PreferApartFrom, and its reverse
  std::string definition;        // of an instance
  Groups instances;
  size_t depth = 0;  // A group is placed after all groups that its placement depends on, which are less deep.
};

class Relations {
 public:
  Relations() = default;
  explicit Relations(const Tree& tree);

  bool empty() const { return links_.empty(); }
  bool contains(std::string_view group) const { return links_.contains(group); }
  // Returns empty links for an unrelated group.
  const GroupLinks& of(std::string_view group) const;
  // Returns the leader of the group, or else the group.
  const std::string& placed_with(const std::string& group) const;
  // Returns that leader, and then all its followers.
  std::vector<std::string> unit_of(const std::string& group) const;

 private:
  void add(const Tree& tree, const std::string& name, const Tree::Key& key);
  size_t set_depth(const std::string& group, size_t limit);

  std::map<std::string, GroupLinks, std::less<>> links_;
};

// Returns the last group of the SameNodeAs chain that begins at `group`.
std::string leader_of(const Tree& tree, std::string group);

}  // namespace holdfast::core::failover
