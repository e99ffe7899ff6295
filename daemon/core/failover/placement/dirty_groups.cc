#include "core/failover/placement/dirty_groups.h"

#include <utility>

namespace holdfast::core::failover {
namespace {

// Returns an empty name if the change may affect other groups or group membership.
std::string only_group(const Tree& tree, const ChangeNotice& notice) {
  constexpr std::string_view groups = "groups/";
  const bool whole_key = notice.name.empty();
  if (notice.key.starts_with(groups)) {
    const std::string_view rest = std::string_view(notice.key).substr(groups.size());
    const std::string_view group = rest.substr(0, rest.find('/'));
    return (whole_key || is_relation_property(notice.name)) && group == rest ? "" : std::string(group);
  }
  if (whole_key || notice.name == resource::Group || notice.name == resource::FormerClaims ||
      parent_path(notice.key) != "resources")
    return {};
  return tree.get(notice.key, resource::Group);
}

}  // namespace

void DirtyGroups::add(const std::string& group) {
  if (!all_) due_.insert(group);
}

void DirtyGroups::add_changed(const Tree& tree, const std::vector<ChangeNotice>& notices) {
  if (notices.empty()) add_all();  // The changes are unknown.
  for (const auto& notice : notices) {
    if (all_) return;
    const std::string group = only_group(tree, notice);
    if (group.empty()) return add_all();
    add(group);
    if (relations_.contains(group)) changed_.insert(group);
  }
}

// A change spreads through all groups that give way to the changed group. In the other direction, only direct
// neighbours wait for it.
void DirtyGroups::add_related() {
  std::vector<std::string> open(changed_.begin(), changed_.end());
  for (const auto& group : open) {
    const GroupLinks& links = relations_.of(group);
    due_.insert(links.required.begin(), links.required.end());
    due_.insert(links.apart_from.begin(), links.apart_from.end());
  }
  while (!open.empty()) {
    const GroupLinks& links = relations_.of(open.back());
    open.pop_back();
    if (!links.leader.empty()) due_.insert(links.leader);
    for (const auto* groups :
         {&links.dependents, &links.followers, &links.displaces, &links.avoided_by, &links.instances})
      for (const auto& other : *groups)
        if (changed_.insert(other).second) open.push_back(other);
  }
  due_.merge(changed_);
}

GroupIndex DirtyGroups::take(const Tree& tree) {
  GroupIndex out;
  if (std::exchange(all_, false)) {
    out = groups_ = index_groups(tree);
    relations_ = Relations(tree);
  } else {
    add_related();
  }
  changed_.clear();
  for (const auto& group : std::exchange(due_, {}))
    if (const auto known = groups_.find(group); known != groups_.end()) out.insert(*known);
  return out;
}

}  // namespace holdfast::core::failover
