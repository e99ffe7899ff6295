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
    return whole_key && group == rest ? "" : std::string(group);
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
    if (const std::string group = only_group(tree, notice); group.empty())
      add_all();
    else
      add(group);
  }
}

GroupIndex DirtyGroups::take(const Tree& tree) {
  GroupIndex out;
  if (std::exchange(all_, false)) out = groups_ = index_groups(tree);
  for (const auto& group : std::exchange(due_, {}))
    if (const auto known = groups_.find(group); known != groups_.end()) out.insert(*known);
  return out;
}

}  // namespace holdfast::core::failover
