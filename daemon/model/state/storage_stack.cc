#include "model/state/storage_stack.h"
#include "model/properties/bounds.h"
#include "model/properties/fields.h"
#include "model/state/group_state.h"

#include <algorithm>
#include <filesystem>
#include <map>
#include <set>

namespace holdfast::core::failover {
namespace {

using Providers = std::function<std::vector<std::string>(const std::string&)>;

// Returns `pending` and every resource that these resources depend on.
std::set<std::string> closure_of(std::vector<std::string> pending, const Providers& providers) {
  std::set<std::string> seen;
  while (!pending.empty()) {
    const auto [name, is_new] = seen.insert(pending.back());
    pending.pop_back();
    if (!is_new) continue;
    for (auto& provider : providers(*name)) pending.push_back(std::move(provider));
  }
  return seen;
}

std::vector<std::string> direct_providers(const Tree& tree, const std::string& name) {
  return providers_named(tree.get(resource_path(name), resource::Dependencies));
}

std::string type_of(const Tree& tree, const std::string& name) {
  return tree.get(resource_path(name), resource::Type);
}

// `unit` is NUMBER=DEVICE.
bool names_whole_disk(std::string_view unit) {
  const std::string_view device = unit.substr(unit.find('=') + 1);
  if (device.find("-part") != std::string_view::npos) return false;
  if (device.starts_with("/dev/sd") || device.starts_with("/dev/mapper/mpath")) return device.back() > '9';
  return std::ranges::any_of(Names{"/dev/disk/by-id/wwn-", "/dev/disk/by-id/scsi-",
                                   "/dev/disk/by-id/dm-uuid-mpath-", "/dev/disk/by-path/"},
                             [&](auto prefix) { return device.starts_with(prefix); });
}

bool target_serves(const Tree& tree, const std::string& target, const std::string& disk) {
  const Tree::Key& parameters = tree.key(parameters_path(target));
  auto units = parameters.get(iscsi_target::LogicalUnits);
  if (units.empty()) {
    for (const auto& provider : direct_providers(tree, target))
      if (traits_of(type_of(tree, provider)).disk_fenced) return provider == disk;
    return false;
  }
  const std::string identity = tree.get(parameters_path(disk), physical_disk::Device),
                    digits = identity.substr(identity.find('.') + 1);
  return std::ranges::all_of(units, names_whole_disk) ||
         std::ranges::any_of(units, [&](const auto& unit) { return unit.ends_with(digits); });
}

}  // namespace

std::vector<std::string> indirect_providers(const Tree& tree, const ResourceFacts& resource,
                                            std::string_view type) {
  auto all = closure_of(resource.dependencies,
                        [&](const std::string& name) { return direct_providers(tree, name); });
  for (const auto& direct : resource.dependencies) all.erase(direct);
  std::erase_if(all, [&](const std::string& name) { return type_of(tree, name) != type; });
  return {all.begin(), all.end()};
}

bool is_unfenced_mount(const Tree& tree, const std::string& resource) {
  if (!traits_of(tree.get(resource_path(resource), resource::Type)).fenced_by_provider) return false;
  std::map<std::string, bool> known;
  const std::function<bool(const std::string&)> needs_disk = [&](const std::string& name) {
    const auto [entry, is_new] = known.emplace(name, false);
    if (!is_new) return entry->second;
    const Tree::Key& key = tree.key(resource_path(name));
    const auto needs = key.get(resource::Dependencies);
    entry->second = key.get(resource::Type) == physical_disk::type_name ||
                    std::any_of(needs.begin(), needs.end(), [&](const auto& need) {
                      const auto either = alternatives(need);
                      return std::all_of(either.begin(), either.end(), needs_disk);
                    });
    return entry->second;
  };
  return !needs_disk(resource);
}

Duration time_to_suspend(const Tree& tree, NodeId node) {
  int64_t count = 0;
  bool unmounts = false;
  for (const auto& group : tree.children("groups")) {
    if (tree.get(group_path(group), group::Owner) != node.value) continue;
    for (const auto& resource : tree.resources_of(group)) {
      ++count;
      unmounts = unmounts || is_unfenced_mount(tree, resource);
    }
  }
  return hold_each * count + (unmounts ? terminate_max : Duration());
}

void order_nested_mounts(const Tree& tree, std::vector<ResourceFacts>& resources,
                         const std::function<bool(const ResourceFacts&)>& counts) {
  const auto is_mount = [](const ResourceFacts& resource) { return resource.type == filesystem::type_name; };
  if (std::count_if(resources.begin(), resources.end(), is_mount) < 2) return;
  std::multimap<std::filesystem::path, ResourceFacts*> mounts;
  for (auto& resource : resources) {
    if (!is_mount(resource)) continue;
    const std::filesystem::path point =
        tree.get(parameters_path(resource.name), filesystem::MountPoint) + "/";
    mounts.emplace(point.lexically_normal().parent_path(), &resource);
  }
  std::map<std::string, std::string> outer_of;
  const auto providers = [&](const std::string& name) {
    auto all = direct_providers(tree, name);
    if (const auto outer = outer_of.find(name); outer != outer_of.end()) all.push_back(outer->second);
    return all;
  };
  for (const auto& [point, inner] : mounts)
    for (auto above = point.parent_path(); above.has_relative_path(); above = above.parent_path()) {
      const auto outer = mounts.find(above);
      if (outer == mounts.end() || !counts(*outer->second)) continue;
      if (closure_of({outer->second->name}, providers).contains(inner->name)) continue;
      outer_of[inner->name] = outer->second->name;
      inner->needs.push_back({outer->second->name});
      break;
    }
}

bool is_served_whole(const Tree& tree, const std::string& disk) {
  if (type_of(tree, disk) != physical_disk::type_name) return false;
  bool served = false;
  for (const auto& name : tree.resources_of(tree.get(resource_path(disk), resource::Group))) {
    const std::string type = type_of(tree, name);
    const bool is_local_user = type == filesystem::type_name || traits_of(type).disk_fenced;
    if ((!is_local_user && type != iscsi_target::type_name) || !is_in(disk, direct_providers(tree, name)))
      continue;
    if (is_local_user) return false;
    served = served || target_serves(tree, name, disk);
  }
  return served;
}

std::string mirror_of(const Tree& tree, const std::string& disk) {
  if (type_of(tree, disk) != physical_disk::type_name) return {};
  for (const auto& name : tree.resources_of(tree.get(resource_path(disk), resource::Group)))
    if (type_of(tree, name) == md_mirror::type_name && is_in(disk, direct_providers(tree, name))) return name;
  return {};
}

bool is_missing_half(const Tree& tree, const std::string& disk) {
  if (type_of(tree, disk) != physical_disk::type_name) return false;
  const ResourceState state = resource_state(tree, disk);
  if (state == ResourceState::online) return false;
  const std::string mirror = mirror_of(tree, disk);
  if (mirror.empty()) return false;
  if (resource_state(tree, mirror) == ResourceState::online) return true;
  return state == ResourceState::failed &&
         std::ranges::any_of(direct_providers(tree, mirror), [&](const std::string& other) {
           return resource_state(tree, other) != ResourceState::failed;
         });
}

void pair_mirror_halves(std::vector<ResourceFacts>& resources) {
  constexpr uint64_t retry_period_ms = 60'000;
  std::map<std::string, std::string> other_half;
  for (const auto& mirror : resources)
    for (const auto& either : mirror.needs)
      if (mirror.type == md_mirror::type_name && either.size() == 2)
        other_half.insert({{either[0], either[1]}, {either[1], either[0]}});
  for (auto& half : resources) {
    const auto other = other_half.find(half.name);
    if (other == other_half.end() || half.type != physical_disk::type_name) continue;
    half.other_half = other->second;
    if (half.retry_period_ms != infinite)
      half.retry_period_ms = std::min(half.retry_period_ms.value_or(retry_period_ms), retry_period_ms);
  }
}

std::vector<std::string> unordered_exports(const Tree& tree, const std::vector<std::string>& resources) {
  std::vector<std::string> addresses, exports;
  for (const auto& name : resources) {
    const std::string type = type_of(tree, name);
    if (type == ip_address::type_name) addresses.push_back(name);
    if (traits_of(type).precedes_address) exports.push_back(name);
  }
  if (addresses.empty() || exports.empty()) return {};
  const auto ordered =
      closure_of(addresses, [&](const std::string& name) { return direct_providers(tree, name); });
  std::erase_if(exports, [&](const std::string& name) { return ordered.contains(name); });
  return exports;
}

}  // namespace holdfast::core::failover
