#include "model/schema/schema.h"

#include <algorithm>

#include "base/disk_identity.h"
#include "base/text/shell_word.h"
#include "model/properties/fields.h"
#include "model/properties/property.h"
#include "model/properties/timing.h"
#include "model/relations/dependency_graph.h"
#include "model/schema/objects.h"
#include "model/schema/raw_changes.h"
#include "model/schema/relation_rules.h"
#include "model/state/disks.h"
#include "model/state/facts.h"

namespace holdfast::core {
namespace {

using namespace objects;

std::unexpected<Error> broken(const char* invariant, std::string what) {
  return fail(ErrorCode::corrupt, std::string(invariant) + ": " + std::move(what));
}

template <typename Item>
bool has_twice(std::vector<Item> list) {
  std::ranges::sort(list);
  return std::ranges::adjacent_find(list) != list.end();
}

Status check_names(std::vector<std::string> names, const char* what) {
  for (auto& name : names) name = to_lower_ascii(name);
  std::sort(names.begin(), names.end());
  auto twice = std::adjacent_find(names.begin(), names.end());
  if (twice != names.end()) return broken("S3", fmt::format("two {} are named '{}'", what, *twice));
  return {};
}

Status check_node_list(const Tree& tree, const std::string& key, std::string_view name) {
  auto list = tree.list(key, name);
  if (has_twice(list))
    return broken("S4", fmt::format("{} of '{}' names a node twice", std::string(name), key));
  for (const auto& item : list)
    if (nodes_of_list(tree, {item}).empty())
      return broken("S4",
                    fmt::format("{} of '{}' names the unknown node '{}'", std::string(name), key, item));
  return {};
}

// S7, for every value of `key` that is in the table.
Status check_values(const Tree& tree, const std::string& key, Scope scope, std::string_view type) {
  const auto* node = tree.find(key);
  if (!node) return {};
  for (const auto& [name, value] : node->values) {
    const Property* p = find_property(scope, type, name);
    if (!p || (p->scope == Scope::parameter) != (scope == Scope::parameter)) continue;
    PropertyInput input{value.has_list() ? "" : display(value),
                        {value.list().items().begin(), value.list().items().end()},
                        value.has_list()};
    auto parsed = parse_value(*p, input);
    if (!parsed) return broken("S7", "'" + key + "': " + parsed.error().message);
    if (!same_value(*parsed, value))
      return broken("S7", fmt::format("{} of '{}' has the wrong type", name, key));
  }
  return {};
}

Status check_nodes(const Tree& tree) {
  uint64_t next = tree.get("cluster", cluster::NextNode);
  auto nodes = all_nodes(tree);
  if (nodes.size() != tree.children("nodes").size())
    return broken("S2", "a key below 'nodes' is not a node ID");
  std::vector<std::string> names, fingerprints;
  for (const auto& node : nodes) {
    if (node.id.value >= next)
      return broken("S1", fmt::format("NextNode is {} but '{}' exists", next, node.key));
    if (node.name.empty()) return broken("S2", fmt::format("'{}' has no Name", node.key));
    names.push_back(node.name);
    if (auto fingerprint = tree.get(node.key, node::Fingerprint); !fingerprint.empty()) {
      if (tree.exists("revoked/" + fingerprint))
        return broken("S2", fmt::format("the certificate of '{}' is revoked", node.name));
      fingerprints.push_back(fingerprint);
    }
    RETURN_IF_ERROR(check_values(tree, node.key, Scope::node, {}));
  }
  if (has_twice(fingerprints)) return broken("S2", "two nodes have the same certificate");
  return check_names(std::move(names), "nodes");
}

Status check_groups(const Tree& tree) {
  for (const auto& name : tree.children("groups")) {
    std::string key = group_path(name);
    for (const auto reference : Names{group::Owner, group::MoveTo}) {
      NodeId id{tree.number(key, reference)};
      if (!id.is_none() && !tree.exists(node_path(id)))
        return broken(
            "S4", fmt::format("{} of '{}' is the unknown node {}", std::string(reference), key, id.value));
    }
    RETURN_IF_ERROR(check_node_list(tree, key, group::PreferredOwners));
    for (const auto& other : tree.get(key, group::Dependencies))
      if (other == name || !tree.exists(group_path(other)))
        return broken("S4", fmt::format("'{}' depends on '{}', which is not another group", key, other));
    RETURN_IF_ERROR(check_values(tree, key, Scope::group, {}));
  }
  return check_names(tree.children("groups"), "groups");
}

Status check_resources(const Tree& tree) {
  std::vector<std::string> disks;
  std::vector<IpBytes> addresses;
  const auto names = tree.children("resources");
  const failover::DependencyGraph graph(names, [&](size_t i) {
    return failover::providers_named(tree.get(resource_path(names[i]), resource::Dependencies));
  });
  const bool has_cycle = graph.providers_first.size() < names.size();
  for (const auto& name : names) {
    std::string key = resource_path(name), group = tree.get(key, resource::Group),
                type = tree.get(key, resource::Type);
    if (group.empty() || !tree.exists(group_path(group)))
      return broken("S5", fmt::format("the group '{}' of '{}' does not exist", group, key));
    if (type.empty()) return broken("S5", fmt::format("'{}' has no Type", key));
    const auto dependencies = failover::providers_named(tree.get(key, resource::Dependencies));
    if (has_twice(dependencies)) return broken("S6", fmt::format("'{}' lists a dependency twice", key));
    for (const auto& provider : dependencies) {
      if (!tree.exists(resource_path(provider)))
        return broken("S6", fmt::format("'{}' depends on '{}', which does not exist", key, provider));
      if (tree.get(resource_path(provider), resource::Group) != group)
        return broken("S6", fmt::format("'{}' depends on '{}' of another group", key, provider));
    }
    if (auto cycle = has_cycle ? dependency_cycle(tree, name, dependencies) : ""; !cycle.empty())
      return broken("S6", fmt::format("the dependencies form a cycle: {}", cycle));
    RETURN_IF_ERROR(check_node_list(tree, key, resource::PossibleOwners));
    RETURN_IF_ERROR(check_values(tree, key, Scope::resource, type));
    RETURN_IF_ERROR(check_values(tree, key + "/Parameters", Scope::parameter, type));
    if (type == physical_disk::type_name)
      disks.push_back(tree.get(key + "/Parameters", physical_disk::Device));
    if (type == ip_address::type_name)
      if (auto ip = parse_ip(tree.get(key + "/Parameters", ip_address::Address))) addresses.push_back(*ip);
  }
  if (has_twice(disks)) return broken("S9", "two resources use the same disk");
  if (has_twice(addresses)) return broken("S10", "two resources use the same address");
  return check_names(tree.children("resources"), "resources");
}

// Checks S9 for every spelling of each changed disk. Values that an earlier release accepted can stay.
Status check_given_disks(const Tree& before, const Tree& after) {
  for (const auto& name : after.children("resources")) {
    const std::string key = resource_path(name);
    const auto device_in = [&](const Tree& tree) {
      return tree.get(key, resource::Type) == physical_disk::type_name
                 ? tree.get(key + "/Parameters", physical_disk::Device)
                 : "";
    };
    const std::string device = device_in(after);
    if (device.empty() || device == device_in(before)) continue;
    if (!is_known_everywhere(device))
      return fail(ErrorCode::invalid_argument,
                  fmt::format("'{}' may be a different disk on each node", device), 0,
                  fmt::format("Store the identity of the disk: holdfast resource set {} Device={}",
                              shell_word(name), shell_word(device)));
    if (const auto other = other_with_disk(after, name, device); !other.empty())
      return fail(ErrorCode::already_exists, fmt::format("disk '{}' belongs to resource '{}'", device, other),
                  0, "Use a different disk, or delete the other resource");
  }
  return {};
}

}  // namespace

Status check_schema(const Tree& tree) {
  if (tree.get("cluster", cluster::Id).empty() || tree.get("cluster", cluster::Name).empty())
    return broken("S1", "the cluster has no Id or Name");
  RETURN_IF_ERROR(check_values(tree, "cluster", Scope::cluster, {}));
  if (auto timing = check_timing(timing_from(tree)); !timing) {
    auto refusal = broken("S8", timing.error().message);
    refusal.error().hint = timing.error().hint;
    return refusal;
  }
  RETURN_IF_ERROR(check_nodes(tree));
  RETURN_IF_ERROR(check_groups(tree));
  for (const auto& type : tree.children("types"))
    RETURN_IF_ERROR(check_values(tree, type_path(type), Scope::resource_type, {}));
  RETURN_IF_ERROR(check_resources(tree));
  if (const Status related = check_relations(tree); !related) return broken("S11", related.error().message);
  return {};
}

bool changes_cluster_keys(const Transaction& transaction) {
  return std::any_of(transaction.changes().begin(), transaction.changes().end(),
                     [](const auto& change) { return !is_application_key(change.key()); });
}

Status hold_to_schema(const Tree& tree, Transaction* transaction) {
  if (!changes_cluster_keys(*transaction)) return {};
  // Check now. The preconditions might hold later, and the transaction would then commit without validation.
  RETURN_IF_ERROR(tree.check(*transaction));
  Tree changed = tree;
  changed.apply(*transaction, Sequence{1}, Tree::NoticeDetail::nothing);
  if (auto sound = check_schema(changed); !sound && check_schema(tree))
    return fail(ErrorCode::invalid_argument,
                fmt::format("Cannot apply the transaction: the database would become invalid: {}",
                            sound.error().message),
                0,
                sound.error().hint.empty()
                    ? "Use the command for the object instead, such as 'holdfast resource set'"
                    : sound.error().hint);
  RETURN_IF_ERROR(check_given_disks(tree, changed));
  RETURN_IF_ERROR(protect_runtime_state(tree, changed, transaction));
  // The validation applies only to this tree, so exclude concurrent structural changes, as commands do.
  const Value* structure = tree.find_value("cluster", cluster::Structure);
  const uint64_t counter = tree.get("cluster", cluster::Structure);
  Edit rely;
  if (structure)
    rely.require_equal("cluster", cluster::Structure, *structure);
  else
    rely.require_unset("cluster", cluster::Structure);
  rely.set("cluster", cluster::Structure, counter + 1);
  transaction->mutable_preconditions()->MergeFrom(rely.done().preconditions());
  transaction->mutable_changes()->MergeFrom(rely.done().changes());
  return {};
}

}  // namespace holdfast::core
