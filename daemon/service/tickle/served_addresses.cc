#include "service/tickle/served_addresses.h"

#include <algorithm>
#include <utility>

#include "model/properties/fields.h"
#include "model/state/facts.h"
#include "model/state/group_state.h"
#include "proto/published.h"

namespace holdfast {
namespace {

using core::ResourceState;

// Both limits keep a step of the core short.
constexpr size_t followed_notices_max = 1000, groups_per_call_max = 100;

// Returns "db" for "groups/db" and for the keys below it.
std::string object_in(std::string_view key) {
  key.remove_prefix(key.find('/') + 1);
  return std::string(key.substr(0, key.find('/')));
}

// A resource that is offline but wanted still waits for something, such as the lease of the last owner. After
// a failure it may wait for ever, while the rest of the group serves clients.
bool has_finished_starting(const core::Tree& tree, const std::string& group,
                           const std::vector<std::string>& resources) {
  const bool is_wanted = tree.get(core::group_path(group), core::group::PersistentState);
  bool has_failed = false, is_waiting = false;
  for (const auto& name : resources) {
    const ResourceState state = core::resource_state(tree, name);
    if (state == ResourceState::online_pending) return false;
    has_failed = has_failed || state == ResourceState::failed;
    is_waiting = is_waiting || (state == ResourceState::offline &&
                                core::failover::read_resource(tree, name).persistent.value_or(is_wanted));
  }
  return has_failed || !is_waiting;
}

}  // namespace

void ServedAddresses::follow(const std::vector<core::ChangeNotice>& notices, const core::Tree& tree) {
  if (notices.size() > followed_notices_max) return on_tree_replaced();
  std::string_view previous;
  for (const auto& notice : notices) {
    if (notice.name == core::cluster::FunctionalLevel && notice.key == "cluster") are_all_dirty_ = true;
    if (notice.key.starts_with("groups/")) dirty_groups_.insert(object_in(notice.key));
    if (!notice.key.starts_with("resources/")) continue;
    if (notice.name == core::resource::Group) dirty_groups_.insert(notice.old_value.text());
    if (const auto group = notice.deleted.find(core::resource::Group.name); group != notice.deleted.end())
      dirty_groups_.insert(group->second.text());
    if (std::exchange(previous, notice.key) != notice.key)
      dirty_groups_.insert(tree.get(core::resource_path(object_in(notice.key)), core::resource::Group));
  }
}

ServedAddresses::Changes ServedAddresses::take_changes(const core::Tree& tree) {
  if (std::exchange(are_all_dirty_, false)) {
    for (auto& group : tree.children("groups")) dirty_groups_.insert(std::move(group));
    for (const auto& [group, addresses] : by_group_) dirty_groups_.insert(group);
  }
  Changes changes;
  for (size_t i = 0; i < groups_per_call_max && !dirty_groups_.empty(); ++i) {
    const std::string group = std::move(dirty_groups_.extract(dirty_groups_.begin()).value());
    auto now = read(tree, group);
    const auto before = std::exchange(by_group_[group], now);
    if (now.empty()) by_group_.erase(group);
    if (now == before) continue;
    std::set<netaddr::Address> kept;
    for (auto& served : now) {
      kept.insert(served.address);
      changes.served.push_back(std::move(served));
    }
    for (const auto& served : before)
      if (!kept.contains(served.address)) changes.released.push_back(served);
  }
  return changes;
}

std::vector<ServedAddress> ServedAddresses::read(const core::Tree& tree, const std::string& group) const {
  const core::Tree::Key& key = tree.key(core::group_path(group));
  if (key.get(core::group::Owner) != self_.value ||
      tree.get("cluster", core::cluster::FunctionalLevel) < tickle_level)
    return {};
  const auto resources = tree.resources_of(group);
  std::vector<ServedAddress> out;
  for (const auto& name : resources) {
    const core::Tree::Key& resource = tree.key(core::resource_path(name));
    if (resource.get(core::resource::Type) != core::ip_address::type_name ||
        !tree.get(core::parameters_path(name), core::ip_address::TickleAcks) ||
        core::resource_state(tree, name) != ResourceState::online)
      continue;
    // The property can already name another address, which applies at the next start.
    if (const auto address =
            netaddr::Address::parse(published_value(resource.get(core::resource::Published), "Address")))
      out.push_back({*address, group, name, key.get(core::group::Generation)});
  }
  const bool is_ready = !out.empty() && has_finished_starting(tree, group, resources);
  for (auto& served : out) served.is_ready = is_ready;
  return out;
}

}  // namespace holdfast
