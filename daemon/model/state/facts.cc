#include "model/state/facts.h"
#include "model/properties/fields.h"
#include "model/state/storage_stack.h"
#include "model/state/supervised.h"

#include <algorithm>

namespace holdfast::core::failover {
namespace {

Duration ms(uint64_t number) {
  return Duration::milliseconds(static_cast<int64_t>(number));
}

// Returns the value of the resource, or else of its type, or else the default.
uint64_t common(const Tree::Key& resource, const Tree::Key& type, NumberField field) {
  field.fallback = type.get(field);
  return resource.get(field);
}

}  // namespace

std::vector<std::string> alternatives(std::string_view dependency) {
  std::vector<std::string> out;
  for (size_t end = 0; end != std::string_view::npos; dependency.remove_prefix(end + 1)) {
    end = dependency.find('|');
    out.emplace_back(dependency.substr(0, end));
    if (end == std::string_view::npos) break;
  }
  return out;
}

std::vector<std::string> providers_named(const std::vector<std::string>& dependencies) {
  std::vector<std::string> out;
  for (const auto& dependency : dependencies)
    for (auto& name : alternatives(dependency)) out.push_back(std::move(name));
  return out;
}

ResourceFacts read_resource(const Tree& tree, const std::string& resource) {
  const Tree::Key& key = tree.key(resource_path(resource));
  ResourceFacts facts;
  facts.name = resource;
  facts.group = key.get(resource::Group);
  facts.type = key.get(resource::Type);
  const auto dependencies = key.get(resource::Dependencies);
  for (const auto& dependency : dependencies) facts.needs.push_back(alternatives(dependency));
  facts.dependencies = providers_named(dependencies);
  if (key.find(resource::PersistentState)) facts.persistent = key.get(resource::PersistentState);
  if (is_held(key)) facts.persistent = false;
  facts.maintenance = key.get(resource::Maintenance);
  facts.restart_action = static_cast<RestartAction>(key.get(resource::RestartAction));
  facts.restart_threshold = key.get(resource::RestartThreshold);
  facts.key_offset = key.get(resource::KeyOffset);
  facts.restart_period = ms(key.get(resource::RestartPeriod));
  facts.restart_delay = ms(key.get(resource::RestartDelay));
  const Tree::Key& type = tree.key(type_path(facts.type));
  facts.pending_timeout = ms(common(key, type, resource::PendingTimeout));
  facts.looks_alive_ms = common(key, type, resource::LooksAlivePollInterval);
  // Writes wait until this check has noticed the error of a half.
  if (facts.type == md_mirror::type_name)
    facts.looks_alive_ms = std::min<uint64_t>(facts.looks_alive_ms, 1000);
  // For a disk, DiskArbInterval is the default of IsAlivePollInterval.
  NumberField thorough = resource::IsAlivePollInterval;
  if (facts.type == physical_disk::type_name)
    thorough.fallback = tree.get(parameters_path(resource), physical_disk::DiskArbInterval) * 1000;
  facts.is_alive_ms = common(key, type, thorough);
  facts.tolerated_check_failures = key.get(resource::ToleratedCheckFailures);
  facts.restart_request = restart_request(tree, key);
  if (key.find(resource::RetryPeriodOnFailure))
    facts.retry_period_ms = key.get(resource::RetryPeriodOnFailure);
  facts.deadlock_timeout = ms(common(key, type, resource::DeadlockTimeout));
  if (key.find(resource::SeparateMonitor)) facts.separate_monitor = key.get(resource::SeparateMonitor);
  return facts;
}

bool guarded(const Tree& tree, const ResourceFacts& resource) {
  const TypeTraits traits = traits_of(resource.type);
  if (traits.disk_fenced) return true;
  if (!traits.fenced_by_provider || is_unfenced_mount(tree, resource.name)) return false;
  return std::any_of(resource.dependencies.begin(), resource.dependencies.end(), [&](const auto& provider) {
    return traits_of(tree.get(resource_path(provider), resource::Type)).disk_fenced;
  });
}

bool is_storage(std::string_view type) {
  const TypeTraits traits = traits_of(type);
  return traits.disk_fenced || traits.fenced_by_provider;
}

std::string monitor_of(const Tree& tree, const ResourceFacts& resource, bool alone) {
  if (resource.separate_monitor.value_or(alone)) return "resource/" + resource.name;
  return tree.get(type_path(resource.type), type::SeparateMonitor) ? "type/" + resource.type : "";
}

GroupFacts read_group(const Tree& tree, const std::string& group) {
  const Tree::Key* found = tree.find(group_path(group));
  GroupFacts facts;
  facts.exists = found != nullptr;
  facts.name = group;
  facts.maintenance = tree.get("cluster", cluster::Maintenance);
  if (found == nullptr) return facts;
  const Tree::Key& key = *found;
  facts.owner = NodeId{key.get(group::Owner)};
  facts.generation = key.get(group::Generation);
  facts.previous_owner = NodeId{key.get(group::PreviousOwner)};
  facts.move_to = NodeId{key.get(group::MoveTo)};
  facts.released_generation = key.get(group::ReleasedGeneration);
  facts.failover_requested = key.get(group::FailoverRequested);
  facts.stuck_generation = key.get(group::StuckGeneration);
  facts.settled_generation = key.get(group::SettledGeneration);
  facts.persistent = key.number(group::PersistentState) != 0;
  facts.failed = key.get(group::Failed);
  facts.maintenance = facts.maintenance || key.get(group::Maintenance);
  facts.start_delay = ms(key.get(group::GroupStartDelay));
  facts.dependencies = key.get(group::Dependencies);
  if (key.get(group::ReturnGeneration) == facts.generation)
    facts.return_to = NodeId{key.get(group::ReturnTo)};
  facts.move_failed_on = NodeSet(key.get(group::MoveFailedOn));
  if (facts.failed && key.get(group::RepairOf) == key.get(group::FailedSince))
    facts.repair = key.get(group::Repair);
  if (facts.failed && key.get(group::FailedResourcesOf) == key.get(group::FailedSince))
    facts.failed_resources = key.get(group::FailedResources);
  return facts;
}

bool wanted_online(const Tree& tree, const GroupFacts& group, const std::vector<std::string>& resources) {
  if (group.persistent) return true;
  for (const auto& resource : resources)
    if (tree.get(resource_path(resource), resource::PersistentState)) return true;
  return false;
}

std::vector<std::string> resources_with(const Tree& tree, const TextField& field, std::string_view value) {
  std::vector<std::string> out;
  tree.visit_children("resources", [&](std::string_view name, const Tree::Key& key) {
    if (key.get(field) == value) out.emplace_back(name);
  });
  return out;
}

GroupIndex index_groups(const Tree& tree) {
  GroupIndex index;
  tree.visit_children("groups", [&](std::string_view name, const Tree::Key&) {
    index.try_emplace(index.end(), std::string(name));
  });
  tree.visit_children("resources", [&](std::string_view name, const Tree::Key& key) {
    index[key.get(resource::Group)].emplace_back(name);
  });
  return index;
}

const std::vector<std::string>& resources_in(const GroupIndex& index, std::string_view group) {
  static const std::vector<std::string> none;
  auto it = index.find(group);
  return it == index.end() ? none : it->second;
}

}  // namespace holdfast::core::failover
