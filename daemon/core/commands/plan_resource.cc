#include <algorithm>

#include "base/disk_identity.h"
#include "base/text/shell_word.h"
#include "base/text/wwn.h"
#include "core/commands/planner.h"
#include "core/failover/placement/policy.h"
#include "model/condition/holds.h"
#include "model/lun/store.h"
#include "model/mirror/mirror.h"
#include "model/properties/fields.h"
#include "model/relations/parallel.h"
#include "model/schema/conflicts.h"
#include "model/state/disks.h"
#include "model/state/facts.h"
#include "model/state/left.h"
#include "model/state/storage_stack.h"

namespace holdfast::core {

Status Planner::set_dependencies(const std::string& resource, const std::string& group,
                                 const std::vector<std::string>& dependencies) {
  std::set<std::string> seen;
  const auto names = failover::providers_named(dependencies);
  for (const auto& name : names) {
    if (name == resource) return refuse(ErrorCode::invalid_argument, "a resource cannot depend on itself");
    if (!seen.insert(name).second)
      return refuse(ErrorCode::invalid_argument, fmt::format("Dependencies lists '{}' twice", name));
    if (lookup_.in_batch()) continue;
    if (!valid_component(name) || !tree_.exists(resource_path(name)))
      return refuse(ErrorCode::not_found, fmt::format("the dependency '{}' does not exist", name),
                    fmt::format("Check the name with 'holdfast resource list', or create '{}' first", name));
    std::string other = tree_.get(resource_path(name), resource::Group);
    if (other != group)
      return refuse(ErrorCode::invalid_argument,
                    fmt::format("the dependency '{}' belongs to group '{}'", name, other),
                    fmt::format("Move the dependency into group '{}' first", group));
  }
  // Nothing depends on a new resource, so it cannot close a cycle.
  if (auto cycle = !lookup_.in_batch() && tree_.exists(resource_path(resource))
                       ? dependency_cycle(tree_, resource, names)
                       : "";
      !cycle.empty())
    return refuse(ErrorCode::invalid_argument, fmt::format("the dependencies would form a cycle: {}", cycle),
                  "Remove one of these dependencies");
  change_structure();
  put(resource_path(resource), resource::Dependencies, dependencies);
  return {};
}

Status Planner::set_possible_owners(const std::string& resource, const std::string& group,
                                    const std::vector<std::string>& names) {
  RETURN_IF_ERROR(check_node_names(resource::PossibleOwners, names));
  NodeSet left;
  for (const auto& node : all_nodes(tree_)) left.add(node.id);
  if (!names.empty()) left = nodes_of_list(tree_, names);
  for (const auto& other : lookup_.in_batch() ? std::vector<std::string>{} : tree_.resources_of(group)) {
    auto theirs = tree_.get(resource_path(other), resource::PossibleOwners);
    if (theirs.empty() || other == resource) continue;
    if ((left & nodes_of_list(tree_, theirs)).empty())
      return refuse(ErrorCode::invalid_argument,
                    fmt::format("no node could own group '{}' any more, since '{}' runs only on {}", group,
                                other, quoted_list(theirs)));
    left = left & nodes_of_list(tree_, theirs);
  }
  NodeId owner{tree_.get(group_path(group), group::Owner)};
  if (!owner.is_none() && !left.contains(owner))
    plan_.remark = fmt::format(
        "group '{}' is on '{}', which is no longer a possible owner. A running group stays there until you "
        "move it, and a stopped resource does not start there",
        group, node_name(tree_, owner));
  change_structure();
  put(resource_path(resource), resource::PossibleOwners, names);
  return {};
}

// Disk keys follow the generation of the group. A second resource on the disk would mistake the first one's
// owner for a predecessor, and preempt it.
Status Planner::check_disk_is_free(const std::string& resource, const std::string& device) {
  change_structure();  // Two concurrent commands must not both find the disk free.
  for (const auto& list : {cluster::Witnesses, cluster::WantedWitnesses})
    for (const auto& witness : tree_.get("cluster", list))
      if (same_disk(witness, device))
        return refuse(ErrorCode::busy, fmt::format("disk '{}' is a witness of the quorum", witness),
                      "Choose another LUN");
  if (lookup_.in_batch()) return {};
  if (const auto other = other_with_disk(tree_, resource, device); !device.empty() && !other.empty())
    return refuse(ErrorCode::already_exists, fmt::format("disk '{}' belongs to resource '{}'", device, other),
                  "Choose an unused disk from: holdfast disk list");
  return {};
}

// Replaces the name by the identity that the client's machine found. A stored value is accepted unchanged.
Result<api::Property> Planner::identified(const api::Property& given) const {
  api::Property device = given;
  constexpr uint64_t level_of_named_logins = 4;
  if (has_named_login(given.value()) && !context_.stored &&
      tree_.get("cluster", cluster::FunctionalLevel) < level_of_named_logins)
    return refuse(ErrorCode::unsupported, "an earlier release cannot read a login with named fields",
                  "Upgrade all nodes, then run: holdfast cluster upgrade");
  if (is_lun_url(given.value())) return device;
  if (!given.disk().empty() && is_known_everywhere(given.disk())) device.set_value(given.disk());
  const std::string& value = device.value();
  if (value.empty() || is_known_everywhere(value) || context_.stored) return device;
  if (!given.no_disk().empty())
    return refuse(ErrorCode::not_found, given.no_disk(),
                  "Use a name of the whole disk from 'lsblk' or 'multipath -ll', or its identity from "
                  "/sys/block/*/device/wwid");
  return refuse(
      ErrorCode::invalid_argument,
      fmt::format("'{}' may be a different disk on each node, and the client did not identify it", value),
      "Use the identity from /sys/block/*/device/wwid");
}

Status Planner::set_disk(const std::string& resource, const std::string& group, const api::Property& given,
                         bool creating) {
  HOLDFAST_TRY(const auto device, identified(given));
  const std::string &name = given.value(), &disk = device.value(), key = resource_path(resource);
  const std::string lun = is_lun_url(name) && !is_lun_url(given.disk()) ? given.disk() : "";
  // The lookup on the client's machine fails for a malformed WWN.
  if (is_disk_identity(disk) && !given.no_disk().empty())
    if (const auto normal = disk::normalize_disk_name(disk); !normal)
      RETURN_IF_ERROR(
          refuse_unless_forced(normal.error().message, "Copy the whole WWN from: holdfast disk list"));
  RETURN_IF_ERROR(check_disk_is_free(resource, disk));
  if (!lun.empty()) RETURN_IF_ERROR(check_disk_is_free(resource, lun));
  RETURN_IF_ERROR(set_property(Scope::resource, physical_disk::type_name, key, device));
  if (lun.empty())
    drop(key, resource::LunIdentity);
  else
    put(key, resource::LunIdentity, lun);
  if (!disk.empty() && !is_known_everywhere(disk)) {
    put(key, given_disk, given_disk_value(disk, ""));
    plan_.remark = fmt::format(
        "the resource cannot start until you identify the disk '{}' with: holdfast resource set {} "
        "Device=NAME",
        disk, shell_word(resource));
  } else if (name != disk) {
    put(key, given_disk, given_disk_value(name, disk));
    plan_.remark = fmt::format("'{}' is disk {}", name, disk);
  }
  if (creating || same_disk(disk_of(tree_, resource), disk)) return {};
  // The old disk keeps its last key, and the new disk may have the key of a deleted resource.
  const uint64_t counter = key_counter(resource);
  rely_on(group_path(group), group::Generation);
  rely_on("cluster", cluster::GenerationFloor);
  continue_keys_above(resource, group, std::max(counter, tree_.get("cluster", cluster::GenerationFloor)));
  raise_generation_floor(counter);
  return {};
}

// Two resources could probe at the same time, find the address unused, and both add it.
Status Planner::check_address_is_free(const std::string& resource, const std::string& address) {
  const auto wanted = parse_ip(address);
  if (!wanted)
    return refuse(ErrorCode::invalid_argument, fmt::format("'{}' is not an IP address", address),
                  "Write for example 192.0.2.7, 192.0.2.7/24 or 2001:db8::7/64");
  change_structure();
  if (lookup_.in_batch()) return {};
  for (const auto& other : tree_.children("resources")) {
    if (other == resource || tree_.get(resource_path(other), resource::Type) != ip_address::type_name)
      continue;
    if (parse_ip(tree_.get(parameters_path(other), ip_address::Address)) == wanted)
      return refuse(ErrorCode::already_exists,
                    fmt::format("address {} belongs to resource '{}'", address, other),
                    "Choose an unused address");
  }
  for (const auto& node : all_nodes(tree_))
    for (const auto& own : tree_.get(node.key, node::Addresses))
      if (parse_ip(std::string_view(own).substr(own.find('=') + 1)) == wanted)
        return refuse(ErrorCode::invalid_argument,
                      fmt::format("address {} belongs to node '{}' ({})", address, node.name, own),
                      "Choose an unused address. A virtual IP moves with its group");
  return {};
}

Status Planner::set_resource_properties(const std::string& resource, const std::string& group,
                                        const std::string& type, bool creating) {
  HOLDFAST_TRY(const auto properties, normalized_properties(type));
  for (const auto& p : properties) {
    if (creating && (p.name() == resource::Group || p.name() == resource::Type)) continue;
    auto items = p.unset() ? std::vector<std::string>() : items_of(p);
    if (p.name() == resource::Dependencies) {
      RETURN_IF_ERROR(set_dependencies(resource, group, items));
    } else if (p.name() == resource::PossibleOwners) {
      RETURN_IF_ERROR(set_possible_owners(resource, group, items));
      set_hold(tree_, resource, hold::owner, false, &edit_);
    } else if (p.name() == resource::StartHolds && creating && context_.stored && supports_holds(tree_)) {
      std::erase_if(items, [](const auto& item) { return item != hold::files && item != hold::owner; });
      if (!items.empty()) edit_.set(resource_path(resource), resource::StartHolds, items);
    } else if (p.name() == resource::PersistentState && creating) {
      HOLDFAST_TRY(bool wanted, flag(resource::PersistentState, true));
      edit_.set(resource_path(resource), resource::PersistentState, uint64_t{wanted});
    } else {
      if (type == physical_disk::type_name && p.name() == physical_disk::Device && !p.unset()) {
        RETURN_IF_ERROR(set_disk(resource, group, p, creating));
        continue;
      }
      if (type == ip_address::type_name && p.name() == ip_address::Address && !p.unset() &&
          !p.value().empty())
        RETURN_IF_ERROR(check_address_is_free(resource, p.value()));
      if (type == ip_address::type_name && p.name() == ip_address::ProbeHosts) {
        constexpr size_t hosts_max = 16;
        if (items.size() > hosts_max)
          return refuse(
              ErrorCode::invalid_argument,
              fmt::format("ProbeHosts has {} entries, and the limit is {}", items.size(), hosts_max),
              "List fewer hosts. One answer is enough");
        for (const auto& host : items)
          if (!parse_ip(host))
            return refuse(ErrorCode::invalid_argument,
                          fmt::format("probe host '{}' is not an IP address", host),
                          "Write for example ProbeHosts=192.0.2.1,192.0.2.2");
      }
      RETURN_IF_ERROR(set_property(Scope::resource, type, resource_path(resource), p));
    }
  }
  if (!creating && given(resource::CheckpointFiles) != nullptr) {
    const auto next = edited(resource_path(resource)).get(resource::CheckpointFiles);
    const auto newest = version_of(tree_, resource, 0);
    forget_removed_paths(tree_, resource, next, &edit_);
    if (next.empty()) drop(resource_path(resource), resource::FilesOn);
    if (newest &&
        std::ranges::any_of(paths_covered(*newest, paths_of(tree_, resource)), [&](const auto& stored) {
          return std::ranges::none_of(
              next, [&](const auto& path) { return at_or_below(stored, plain_path(path)); });
        }))
      add_remark("the stored versions of the removed paths are dropped, and an undo cannot bring them back");
  }
  RETURN_IF_ERROR(check_parameters(type));
  RETURN_IF_ERROR(check_storage(type));
  return check_claim(group, type);
}

// Checks the object that the resource manages after the changes in `edit_`.
Status Planner::check_claim(const std::string& group, const std::string& type) {
  const Tree::Key own = edited(resource_path(object_)), parameters = edited(parameters_path(object_));
  const failover::Claim claim = failover::claim_of(type, parameters);
  const bool changed = claim.object != failover::claim_of(tree_, object_).object;
  if (claim.object.empty() ||
      (!changed && (claim.uniqueness != Uniqueness::node || !given(resource::PossibleOwners))))
    return {};
  change_structure();
  failover::keep_former_claim(tree_, object_, claim, &edit_);
  const bool unique = claim.uniqueness == Uniqueness::cluster;
  if (context_.whole_configuration || (!unique && own.get(resource::AllowSharing))) return {};

  auto siblings = tree_.resources_of(group);
  std::erase(siblings, object_);
  NodeSet owners = possible_owners(tree_, siblings);
  if (const auto names = own.get(resource::PossibleOwners); !names.empty())
    owners = owners & nodes_of_list(tree_, names);
  const std::string other = conflicting_resource(tree_, object_, claim, owners);
  if (other.empty()) return {};
  if (failover::claim_of(tree_, other).object != claim.object)
    return refuse(ErrorCode::busy, fmt::format("resource '{}' still uses {}", other, claim.description),
                  fmt::format("Restart it first: holdfast resource restart {}", shell_word(other)));
  const std::string problem = fmt::format("resource '{}' has the same {}", other, claim.description);
  if (unique)
    return refuse(
        ErrorCode::already_exists, problem,
        fmt::format("Use that resource, or delete it: holdfast resource delete {}", shell_word(other)));
  // Narrowing the owners of two resources that already conflict takes two commands.
  const bool known =
      !changed && !conflicting_resource(tree_, object_, claim, possible_owners(tree_, group)).empty();
  if (claim.uniqueness == Uniqueness::node && !known && !command_.force())
    return refuse(ErrorCode::already_exists, fmt::format("{} and can run on the same node", problem),
                  "Give the two resources separate PossibleOwners, or add AllowSharing=1");
  add_remark("Warning: " + problem);
  return {};
}

Status Planner::check_can_stop(const std::vector<std::string>& resources) {
  const std::string name = running_in_maintenance(tree_, resources);
  if (name.empty() || effective_resource_state(tree_, context_.members, name) == ResourceState::offline)
    return {};
  return refuse(
      ErrorCode::busy, fmt::format("resource '{}' is in maintenance and would have to stop", name),
      fmt::format("End the maintenance first: holdfast cluster maintenance --off resource:{}", name));
}

Status Planner::resource_create() {
  RETURN_IF_ERROR(check_new_object_name("resources"));
  std::string group = given(resource::Group) ? given(resource::Group)->value() : "",
              type = given(resource::Type) ? given(resource::Type)->value() : "";
  if (group.empty()) return refuse(ErrorCode::invalid_argument, "no Group is given", "Add Group=NAME");
  RETURN_IF_ERROR(need_group(group));
  if (!valid_component(type) || (!command_.force() && !is_in(type, known_types()))) {
    std::string known = join(known_types(), ", ");
    return refuse(
        ErrorCode::not_found,
        type.empty() ? "no Type is given" : fmt::format("there is no resource type '{}'", type),
        "Use one of these types: " + known + (type.empty() ? "" : ". For a custom plug-in, add --force"));
  }
  std::string key = resource_path(object_);
  change_structure();
  edit_.require_absent(key).require_key(group_path(group));
  edit_.set(key, resource::Group, group).set(key, resource::Type, type);
  rely_on("cluster", cluster::GenerationFloor);
  continue_keys_above(object_, group, tree_.get("cluster", cluster::GenerationFloor));
  RETURN_IF_ERROR(set_resource_properties(object_, group, type, true));
  for (const auto& p : all_properties())
    if (p.required && p.type == type && !given(p.name))
      return refuse(ErrorCode::invalid_argument,
                    fmt::format("a resource of type '{}' needs {}", type, std::string(p.name)),
                    std::string(p.name) + ": " + std::string(p.help));
  if (lookup_.protects_from_new_resources(group))
    edit_.set(key, resource::Unproven, tree_.get(group_path(group), group::Generation));
  const bool starts = edited(key).number(resource::PersistentState,
                                         tree_.number(group_path(group), group::PersistentState)) != 0;
  if (starts && !context_.whole_configuration && !command_.force()) RETURN_IF_ERROR(check_can_start(type));
  if (type == filesystem::type_name && !given(resource::Dependencies) && !context_.whole_configuration &&
      node_ids(tree_).size() > 1)
    add_remark("Warning: " + unfenced_mount_warning(object_));
  return {};
}

// The resource must stay in the database, where it keeps other nodes from starting a second copy.
Status Planner::ended_everywhere(const std::string& resource) const {
  RETURN_IF_ERROR(owner_not_in_maintenance(tree_.get(resource_path(resource), resource::Group)));
  RETURN_IF_ERROR(check_no_reset_wait(tree_.get(resource_path(resource), resource::Group)));
  const auto notes = failover::read_left(tree_, resource);
  if (notes.empty()) return {};
  const NodeId node = notes.front().node;
  return refuse(ErrorCode::busy,
                fmt::format("resource '{}' failed to stop on node '{}' and may still run there", resource,
                            node_name(tree_, node)),
                failover::left_remedy(tree_, context_.members, node));
}

Status Planner::resource_delete() {
  RETURN_IF_ERROR(only_properties({}));
  RETURN_IF_ERROR(need_resource(object_));
  std::string key = resource_path(object_), group = tree_.get(key, resource::Group);
  auto state = effective_resource_state(tree_, context_.members, object_);
  if (state != ResourceState::offline && state != ResourceState::failed)
    return refuse(
        ErrorCode::busy, fmt::format("the resource is {}", std::string(to_string(state))),
        fmt::format("Take the resource offline first: holdfast resource offline {}", shell_word(object_)));
  RETURN_IF_ERROR(ended_everywhere(object_));
  bool may_start = wanted_online(tree_, object_) && !tree_.get(group_path(group), group::Failed);
  if (may_start && !command_.force())
    return refuse(ErrorCode::busy, "the resource is set to be online and may start at any moment",
                  fmt::format("Add --force, or take the resource offline first: holdfast resource offline {}",
                              shell_word(object_)));
  const auto dependents = context_.complete ? std::vector<std::string>{} : lookup_.dependents_of(object_);
  if (!dependents.empty() && !command_.force())
    return refuse(ErrorCode::busy, fmt::format("the resource is needed by {}", quoted_list(dependents)),
                  "Delete the dependents first, or add --force to remove the dependency from them");
  change_structure();
  for (const auto name : Names{resource::State, resource::StateGeneration, resource::PersistentState})
    rely_on(key, name);
  for (const auto& dependent : dependents) {
    std::vector<std::string> left;
    for (const auto& dependency : tree_.get(resource_path(dependent), resource::Dependencies)) {
      std::string rest;
      for (const auto& name : failover::alternatives(dependency))
        if (name != object_) append_item(rest, "|", name);
      if (!rest.empty()) left.push_back(std::move(rest));
    }
    edit_.set(resource_path(dependent), resource::Dependencies, left);
  }
  edit_.remove(key);
  rely_on(group_path(group), group::Generation);
  raise_generation_floor(key_counter(object_));
  say_that_disk_stays_reserved(object_);
  if (version_of(tree_, object_, 0))
    add_remark("the stored versions of its files are dropped, and an undo cannot bring them back");
  return {};
}

Status Planner::resource_set() {
  RETURN_IF_ERROR(need_resource(object_));
  if (command_.properties().empty()) return refuse(ErrorCode::invalid_argument, "no property was given");
  std::string key = resource_path(object_);
  edit_.require_key(key);
  rely_on(key, resource::Type);
  RETURN_IF_ERROR(set_resource_properties(object_, tree_.get(key, resource::Group),
                                          tree_.get(key, resource::Type), false));
  if (given(filesystem::MountPoint) != nullptr && tree_.get(key, resource::Type) == filesystem::type_name &&
      wanted_online(tree_, object_) && !context_.whole_configuration && !context_.stored && !command_.force())
    RETURN_IF_ERROR(check_can_start(std::string(filesystem::type_name)));
  const auto before = tree_.get(key, resource::PendingChanges);
  std::set<std::string> pending(before.begin(), before.end());
  bool changes_online = false;
  for (const auto& p : command_.properties()) {
    const Property* known = find_property(Scope::resource, tree_.get(key, resource::Type), p.name());
    if (known != nullptr && known->live) continue;
    changes_online = true;
    pending.insert(known != nullptr ? std::string(known->name) : p.name());
  }
  if (!changes_online) return {};
  if (const std::string path = parameters_path(object_), old = tree_.get(path, ip_address::Address);
      tree_.get(key, resource::Type) == ip_address::type_name && edited(path).get(ip_address::Address) != old)
    if (const auto users = lookup_.dependents_of(object_); !users.empty())
      add_remark(
          fmt::format("Warning: the configuration of {} may name the old address {}, for example in "
                      "listen_addresses or bind-address. Change it on every node before the next start",
                      quoted_list(users), old));
  const bool changed = !edit_.empty();
  drop(key, resource::EndedGeneration);  // The last owner ran other settings.
  if (effective_resource_state(tree_, context_.members, object_) == ResourceState::offline) return {};
  add_remark(
      fmt::format("The change takes effect when the resource next comes online. Apply it now with: holdfast "
                  "resource restart {}",
                  shell_word(object_)));
  // The owner corrects this list, but a status that follows at once must not miss the change.
  const NodeId owner = failover::read_group(tree_, tree_.get(key, resource::Group)).owner;
  if (changed && !owner.is_none() && failover::supervises_changes(tree_, owner))
    put(key, resource::PendingChanges, std::vector(pending.begin(), pending.end()));
  return {};
}

void Planner::forget_report(const std::string& resource) {
  for (const auto name : Names{resource::State, resource::StateGeneration, resource::Message,
                               resource::Published, resource::Restarts, resource::EndedGeneration})
    drop(resource_path(resource), name);
}

// The administrator's decision replaces that of an interrupted restore.
void Planner::want_online(const std::string& resource, std::optional<bool> wanted) {
  const std::string key = resource_path(resource);
  if (tree_.get(key, resource::AwaitsFiles))
    add_remark(fmt::format("Warning: resource '{}' no longer waits for the files of the interrupted restore",
                           resource));
  drop(key, resource::AwaitsFiles);
  const std::string mirror = failover::mirror_of(tree_, resource);
  failover::end_survivor_request(tree_, mirror.empty() ? resource : mirror, &edit_);
  if (wanted)
    put(key, resource::PersistentState, *wanted);
  else
    drop(key, resource::PersistentState);
}

// `resource online` overrides each hold except that of an undo, which only `confirm` prevents.
void Planner::override_holds(const std::string& resource) {
  const std::string key = resource_path(resource);
  if (has_hold(tree_, resource, hold::undo) ||
      (failover::belongs_to_instance(tree_, resource) && !is_repeated_))
    return;
  rely_on(key, resource::StartHolds);
  const std::string cause = describe_hold(tree_, resource).cause;
  // A start on the last owner ends this hold by itself.
  if (node_with_files(tree_, resource).value !=
          tree_.get(group_path(tree_.get(key, resource::Group)), group::Owner) ||
      !context_.members.contains(node_with_files(tree_, resource)))
    drop(key, resource::FilesOn);
  else if (!failover::is_held(tree_.key(key)))
    return;
  drop(key, resource::StartHolds);
  if (!cause.empty()) add_remark("Warning: this command has ended a hold: " + cause);
}

// Returns the highest possible counter of a key on the disk. An offline disk keeps its last key.
uint64_t Planner::key_counter(const std::string& resource) const {
  const std::string key = resource_path(resource);
  return tree_.get(group_path(tree_.get(key, resource::Group)), group::Generation) +
         tree_.get(key, resource::KeyOffset);
}

// Makes every future key of the disk in `group` newer than `counter`. A concurrent change of the generation
// only increases the keys.
void Planner::continue_keys_above(const std::string& resource, const std::string& group, uint64_t counter) {
  const std::string key = group_path(group);
  // A group without an owner gets a new generation before it starts.
  const uint64_t next = tree_.get(key, group::Generation) + (tree_.get(key, group::Owner) == 0 ? 1 : 0);
  if (next > counter)
    drop(resource_path(resource), resource::KeyOffset);
  else
    put(resource_path(resource), resource::KeyOffset, counter + 1 - next);
}

void Planner::say_that_disk_stays_reserved(const std::string& resource) {
  if (tree_.get(resource_path(resource), resource::Type) == physical_disk::type_name)
    plan_.remark =
        "the disk stays reserved for this cluster. Before you use it elsewhere, run: holdfast disk release "
        "DEVICE";
}

void Planner::raise_generation_floor(uint64_t counter) {
  if (counter <= tree_.get("cluster", cluster::GenerationFloor)) return;
  rely_on("cluster", cluster::GenerationFloor);
  edit_.set("cluster", cluster::GenerationFloor, counter);
}

// An owner does not publish the first 100 ms of a start, so a resource can run while it is shown as Offline.
void Planner::request_report_if_starting(const std::string& resource) {
  constexpr uint64_t level_of_report_requests = 5;
  const std::string key = group_path(tree_.get(resource_path(resource), resource::Group));
  if (tree_.get("cluster", cluster::FunctionalLevel) >= level_of_report_requests &&
      context_.members.contains(NodeId{tree_.get(key, group::Owner)}) && wanted_online(tree_, resource) &&
      effective_resource_state(tree_, context_.members, resource) == ResourceState::offline)
    put(key, group::ReportRequested, 1);
}

// Resets a failed resource to Offline, so that it starts normally.
void Planner::forget_failure(const std::string& resource) {
  if (effective_resource_state(tree_, context_.members, resource) != ResourceState::failed) return;
  for (const auto name : Names{resource::State, resource::StateGeneration})
    rely_on(resource_path(resource), name);
  forget_report(resource);
}

Status Planner::resource_online() {
  RETURN_IF_ERROR(only_properties({"Survivor", "WithdrawSurvivor"}));
  RETURN_IF_ERROR(need_resource(object_));
  const auto* survivor = given("Survivor");
  if (given("WithdrawSurvivor") != nullptr) {  // starts nothing
    failover::end_survivor_request(tree_, object_, &edit_);
    return {};
  }
  std::string group = tree_.get(resource_path(object_), resource::Group);
  rely_on(group_path(group), group::PersistentState);
  bool group_wanted = tree_.number(group_path(group), group::PersistentState) != 0;
  auto chain = providers_of(tree_, object_);  // The dependencies start too.
  chain.push_back(object_);
  for (const auto& name : chain) {
    rely_on(resource_path(name), resource::Group);
    want_online(name, group_wanted ? std::nullopt : std::optional(true));
    override_holds(name);
    forget_failure(name);
    drop(resource_path(name), resource::RestartRequest);
  }
  if (!start_for_repair(group, chain)) {
    clear_group_failure(group);
    for (const auto name : Names{group::FailoverCount, group::FailoverSince}) drop(group_path(group), name);
  }
  wait_for(Wait::Kind::resource_online, object_);
  return survivor == nullptr ? Status() : choose_survivor(survivor->value());
}

Status Planner::resource_offline() {
  RETURN_IF_ERROR(only_properties({}));
  RETURN_IF_ERROR(need_resource(object_));
  std::string key = resource_path(object_), group = tree_.get(key, resource::Group);
  RETURN_IF_ERROR(check_can_stop(lookup_.connected_with(object_, false)));
  RETURN_IF_ERROR(check_keeps_a_copy(failover::mirror_of(tree_, object_), {object_}));
  rely_on(key, resource::Group);
  if (context_.is_undo && supports_holds(tree_))
    set_hold(tree_, object_, hold::undo, true, &edit_);
  else
    want_online(object_, false);
  request_report_if_starting(object_);
  auto dependents = lookup_.dependents_of(object_);
  const auto has_alternative = [&](const std::string& need) {
    const auto either = failover::alternatives(need);
    return !is_in(object_, either) || std::ranges::any_of(either, [&](const auto& name) {
      return name != object_ && wanted_online(tree_, name);
    });
  };
  std::erase_if(dependents, [&](const auto& name) {
    return std::ranges::all_of(tree_.get(resource_path(name), resource::Dependencies), has_alternative);
  });
  if (!dependents.empty())
    plan_.remark = fmt::format("the dependents {} also stop, and start again with this resource",
                               quoted_list(dependents));
  if (const auto facts = failover::read_group(tree_, group); facts.failed && !facts.stuck() &&
                                                             !context_.complete &&
                                                             failover::supervises_changes(tree_, facts.owner))
    begin_repair(group, {object_});
  if (const auto requiring = running_dependents(group); !requiring.empty()) {
    auto remaining = failover::wanted_resources(tree_, failover::read_group(tree_, group));
    std::erase_if(remaining,
                  [&](const std::string& name) { return name == object_ || is_in(name, dependents); });
    if (remaining.empty())
      note_dependents(group, false);
    else
      add_remark(
          fmt::format("the groups {} require group '{}', but keep running", quoted_list(requiring), group));
  }
  wait_for(Wait::Kind::resource_offline, object_);
  return {};
}

Status Planner::resource_move() {
  RETURN_IF_ERROR(only_properties({}));
  RETURN_IF_ERROR(need_resource(object_));
  RETURN_IF_ERROR(need_group(command_.target()));
  std::string to = command_.target(), from = tree_.get(resource_path(object_), resource::Group);
  if (from == to) {
    plan_.remark = "the resource is already in that group";
    return {};
  }
  RETURN_IF_ERROR(owner_not_in_maintenance(from));
  // Dependencies cannot cross groups.
  const auto moved = context_.complete ? std::vector{object_} : lookup_.connected_with(object_);
  if (moved.size() > 1 && !command_.force())
    return refuse(ErrorCode::busy, fmt::format("dependencies connect the resources {}", quoted_list(moved)),
                  "Add --force to move all of them, or remove the dependencies first");
  NodeSet owners =
      possible_owners(tree_, lookup_.in_batch() ? std::vector<std::string>{} : tree_.resources_of(to));
  change_structure();
  edit_.require_key(group_path(to));
  for (const auto& name : moved) {
    std::string key = resource_path(name);
    // Disk keys follow the generation of the group. The resource must therefore be offline, and its next key
    // must be above the key that still reserves the disk.
    auto state = effective_resource_state(tree_, context_.members, name);
    if (state != ResourceState::offline && state != ResourceState::failed)
      return refuse(
          ErrorCode::busy, "'" + name + "' is " + std::string(to_string(state)),
          fmt::format("Take the resource offline first: holdfast resource offline {}", shell_word(name)));
    RETURN_IF_ERROR(ended_everywhere(name));
    if (wanted_online(tree_, name))
      return refuse(
          ErrorCode::busy, fmt::format("'{}' is set to be online and may start at any moment", name),
          fmt::format("Take the resource offline first: holdfast resource offline {}", shell_word(name)));
    if (auto names = tree_.get(key, resource::PossibleOwners); !names.empty())
      owners = owners & nodes_of_list(tree_, names);
    for (const auto value : Names{resource::State, resource::StateGeneration, resource::PersistentState})
      rely_on(key, value);
    edit_.set(key, resource::Group, to);
    drop(key, resource::RestartRequest);
    if (lookup_.protects_from_new_resources(to))
      put(key, resource::Unproven, tree_.get(group_path(to), group::Generation));
    continue_keys_above(name, to, key_counter(name));
    // The resource stays offline in the new group. An old report must not count for the new generation.
    put(key, resource::PersistentState, 0);
    forget_report(name);
  }
  for (const auto value : Names{group::PersistentState, group::Generation}) rely_on(group_path(from), value);
  if (owners.empty() && !lookup_.in_batch())
    return refuse(ErrorCode::invalid_argument, fmt::format("no node could own group '{}' any more", to),
                  "Change PossibleOwners first");
  if (context_.complete && tree_.number(group_path(to), group::PersistentState) == 0) return {};
  plan_.remark = fmt::format("the resource stays offline until you run: holdfast resource online {}",
                             shell_word(object_));
  return {};
}

Status Planner::resource_fail() {
  RETURN_IF_ERROR(only_properties({}));
  RETURN_IF_ERROR(need_resource(object_));
  std::string key = resource_path(object_);
  auto state = effective_resource_state(tree_, context_.members, object_);
  if (state != ResourceState::online)
    return refuse(ErrorCode::busy, fmt::format("the resource is {}", std::string(to_string(state))),
                  "Bring the resource online first");
  for (const auto name : Names{resource::State, resource::StateGeneration, resource::FailRequest})
    rely_on(key, name);
  // The command tests the ordinary failure policy.
  for (const auto name : Names{resource::Unproven, resource::RestartRequest}) drop(key, name);
  drop(group_path(tree_.get(key, resource::Group)), group::ReturnTo);
  edit_.set(key, resource::FailRequest, tree_.get(key, resource::FailRequest) + 1);
  return {};
}

}  // namespace holdfast::core
