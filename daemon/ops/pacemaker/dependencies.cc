// Turns the storage stacks and the orders within each group into the Dependencies of its resources.
#include <algorithm>
#include <utility>

#include "base/unit_type.h"
#include "model/configuration/gap.h"
#include "model/properties/fields.h"
#include "ops/pacemaker/graph.h"
#include "ops/pacemaker/translation.h"

namespace holdfast::pacemaker {
namespace {

struct Orders {
  std::vector<Edge> edges;
  std::vector<const Link*> links;  // for each edge; null for a storage stack
};

Orders orders_within_groups(const Translation& t) {
  Orders orders;
  for (size_t i = 0; i < t.resources.size(); ++i)
    for (const size_t below : t.resources[i].storage_below) orders.edges.push_back({i, below});
  orders.links.resize(orders.edges.size());
  for (const Link& link : t.links) {
    const bool is_order = link.kind == Link::Kind::after || link.kind == Link::Kind::optionally_after;
    if (!is_order || t.resources[link.dependent].group != t.resources[link.provider].group) continue;
    orders.edges.push_back({link.dependent, link.provider});
    orders.links.push_back(&link);
  }
  return orders;
}

// With `keep_storage`, removes only the edges of constraints and Pacemaker groups.
Orders without_cycles(Translation& t, const Orders& orders, bool keep_storage) {
  const auto in_cycle = edges_in_cycles(t.resources.size(), orders.edges);
  Orders rest;
  for (size_t i = 0; i < orders.edges.size(); ++i) {
    const Link* link = orders.links[i];
    if (!in_cycle[i] || (keep_storage && link == nullptr)) {
      rest.edges.push_back(orders.edges[i]);
      rest.links.push_back(link);
    } else {
      (link != nullptr ? link->entry : t.resources[orders.edges[i].dependent].entry)
          ->lose("The start order forms a cycle.");
    }
  }
  return rest;
}

// A storage resource takes any disk, volume group, mirror or LUKS volume in its Dependencies as its own
// storage, and a mirror can depend only on its disks.
bool can_depend_on(const Resource& resource, size_t index, const Resource& provider) {
  if (!resource.is_imported()) return false;
  if (is_in(index, resource.storage_below)) return true;
  const std::string& type = resource.settings.type();
  if (type == core::md_mirror::type_name) return false;
  return !provider.storage.provides || (!resource.storage.provides && type != core::filesystem::type_name);
}

void write_dependencies(const Translation& t, Resource& resource, const std::set<size_t>& providers) {
  std::vector<std::string> names;
  names.reserve(providers.size());
  for (const size_t i : providers) names.push_back(t.resources[i].name);
  if (resource.settings.type() == core::md_mirror::type_name && !names.empty()) names = {join(names, "|")};
  if (resource.lacks_storage) {
    names.emplace_back(core::gap_mark);
    resource.settings.set_list(core::resource::Dependencies,
                               {names.back()});  // stays if the list is too long
  }
  if (!resource.settings.set_list(core::resource::Dependencies, names))
    resource.entry->lose("The list of dependencies exceeds 64 KiB.");
  resource.providers = providers;
}

bool is_refused_storage(const Resource& resource) {
  const core::Names agents{"drbd",   "drbddisk",   "Filesystem",  "LVM",    "LVM-activate",     "Raid1",
                           "mdraid", "crypt",      "ZFS",         "Lustre", "iSCSILogicalUnit", "iscsi",
                           "rbd",    "sg_persist", "mpathpersist"};
  // The name of a unit does not show whether it provides storage, as zfs.target does.
  const bool is_unit = is_in(resource.standard, core::Names{"systemd", "service", "lsb"}) &&
                       !is_in(unit_type(resource.agent), core::Names{"socket", "path", "timer"});
  return resource.fate == Resource::Fate::refused &&
         (resource.storage.provides || is_unit || is_in(resource.agent, agents));
}

}  // namespace

// The direction of a constraint does not matter here, because a needless gap costs less than a missing gap.
void find_missing_storage(Translation& t) {
  std::vector<std::vector<const Entry*>> ties(t.resources.size());
  for (const Entry* tie : t.ties)
    for (const size_t i : tie->resources()) ties[i].push_back(tie);
  std::vector<std::pair<size_t, const Resource*>> open;  // with the refused storage
  for (size_t i = 0; i < t.resources.size(); ++i) {
    if (is_refused_storage(t.resources[i])) open.emplace_back(i, &t.resources[i]);
    for (const size_t below : t.resources[i].storage_below)
      if (is_refused_storage(t.resources[below])) open.emplace_back(i, &t.resources[below]);
  }
  std::set<const Entry*> visited;
  for (size_t next = 0; next < open.size(); ++next) {
    const auto [index, storage] = open[next];
    Resource& resource = t.resources[index];
    if (std::exchange(resource.lacks_storage, true)) continue;
    if (resource.is_imported()) {
      resource.entry->differ(
          fmt::format("The storage {} was refused. In Dependencies, replace the mark with the new storage, "
                      "or remove the mark if {} needs none.",
                      storage->name, resource.name));
    } else if (resource.fate == Resource::Fate::refused || resource.affects_placement()) {
      for (const Entry* tie : ties[index])
        if (visited.insert(tie).second)
          for (const size_t other : tie->resources()) open.emplace_back(other, storage);
    }
  }
}

void set_dependencies(Translation& t) {
  const Orders orders = without_cycles(t, without_cycles(t, orders_within_groups(t), true), false);
  std::vector<std::vector<size_t>> direct(t.resources.size());
  for (size_t i = 0; i < orders.edges.size(); ++i) {
    const auto [dependent, provider] = orders.edges[i];
    direct[dependent].push_back(provider);
    const Link* link = orders.links[i];
    const Group& group = t.groups[t.resources[dependent].group];
    if (link == nullptr || group.resources.empty()) continue;
    if (link->entry->kind() != "group")
      link->entry->take(fmt::format("Becomes Dependencies within group {}.", group.name));
    if (link->kind == Link::Kind::optionally_after)
      link->entry->differ("Within a group, the order is mandatory.");
  }
  // A resource passes the providers on which it cannot depend to its own dependents.
  std::vector<std::set<size_t>> passed(t.resources.size());
  for (const size_t i : providers_first(t.resources.size(), orders.edges)) {
    Resource& resource = t.resources[i];
    std::set<size_t> wanted;
    for (const size_t provider : direct[i]) {
      if (!t.cib.spend(1 + passed[provider].size())) return;
      if (t.resources[provider].is_imported()) wanted.insert(provider);
      wanted.insert(passed[provider].begin(), passed[provider].end());
    }
    std::set<size_t> providers;
    for (const size_t provider : wanted)
      (can_depend_on(resource, provider, t.resources[provider]) ? providers : passed[i]).insert(provider);
    if (!resource.is_imported()) continue;
    write_dependencies(t, resource, providers);
    if (resource.settings.type() == core::md_mirror::type_name && !passed[i].empty())
      resource.entry->differ(
          "A mirror waits only for its disks. Its dependents wait for the earlier resources.");
  }
}

}  // namespace holdfast::pacemaker
