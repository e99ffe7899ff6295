#include "model/configuration/rebuild.h"

#include <algorithm>
#include <utility>

#include "model/condition/group_condition.h"
#include "model/condition/holds.h"
#include "model/configuration/deleted_objects.h"
#include "model/configuration/machines.h"
#include "model/database/patch_run.h"
#include "model/database/paths.h"
#include "model/fencing/resets.h"
#include "model/lun/lineage.h"
#include "model/lun/store.h"
#include "model/mirror/mirror.h"
#include "model/properties/fields.h"
#include "model/quorum/witnesses.h"
#include "model/relations/parallel.h"
#include "model/schema/configuration_rules.h"
#include "model/state/left.h"
#include "model/state/node_maintenance.h"
#include "model/state/nodes.h"

namespace holdfast::core {
namespace {

bool is_newer_state(const disk::Checkpoint& a, const disk::Checkpoint& b) {
  return std::pair(state_of_replica(a).quorum_created_ms(), a.sequence()) >
         std::pair(state_of_replica(b).quorum_created_ms(), b.sequence());
}

void replace_subtree(const Tree& from, const std::string& root, Edit* edit) {
  edit->remove(root);
  from.visit(root, [&](const std::string& path, const Tree::Key& key) {
    edit->create(path);
    for (const auto& [name, value] : key.values) edit->set(path, name, value);
    return true;
  });
}

Transaction copy_membership(const Tree& from) {
  Edit edit;
  for (const char* root : {"nodes", "revoked"}) {
    replace_subtree(from, root, &edit);
    edit.create(root);
  }
  replace_subtree(from, patch_run::key, &edit);  // The record belongs to the paused nodes.
  for (const auto name : Names{cluster::NextNode, cluster::NextAuthority, cluster::FunctionalLevel}) {
    if (const Value* value = from.find_value("cluster", name))
      edit.set("cluster", name, *value);
    else
      edit.unset("cluster", name);
  }
  return edit.done();
}

// The keys that can have Maintenance.
std::vector<std::string> object_keys(const Tree& tree) {
  std::vector<std::string> keys{"cluster"};
  for (const auto& name : tree.children("groups")) keys.push_back(group_path(name));
  for (const auto& name : tree.children("resources")) keys.push_back(resource_path(name));
  return keys;
}

// Gives `replica` the evictions, the added nodes and the maintenance of the other history.
void merge_machines(const Tree& other, Sequence now, Tree* replica) {
  Edit edit;
  for (const auto& name : other.children("revoked")) replace_subtree(other, "revoked/" + name, &edit);
  for (const auto& node : all_nodes(*replica))
    if (!other.exists(node.key) &&
        is_in(replica->get(node.key, node::Fingerprint), other.children("revoked")))
      edit.remove(node.key);
  replica->apply(std::exchange(edit, {}).done(), now, Tree::NoticeDetail::nothing);
  for (const auto& node : all_nodes(other))
    if (node.id.value >= next_node_id(*replica) && node_named(*replica, node.name).is_none())
      replace_subtree(other, node.key, &edit);
  for (const auto& field : {cluster::NextNode, cluster::FunctionalLevel})
    if (other.get("cluster", field) > replica->get("cluster", field))
      edit.set("cluster", field, other.get("cluster", field));
  for (const auto& key : object_keys(*replica))
    if (other.get(key, cluster::Maintenance)) edit.set(key, cluster::Maintenance, true);
  replica->apply(edit.done(), now, Tree::NoticeDetail::nothing);
}

// Maintenance and DNS records describe the present, and not the configuration.
Transaction copy_present_state(const Tree& tree, const Tree& replica) {
  Edit edit;
  for (const auto& key : object_keys(tree))
    if (replica.get(key, cluster::Maintenance))
      edit.set(key, cluster::Maintenance, true);
    else
      edit.unset(key, cluster::Maintenance);
  replace_subtree(replica, dns_withdrawals, &edit);
  for (const auto& name : failover::resources_with(replica, resource::Type, network_name::type_name))
    if (const auto published = replica.get(resource_path(name), resource::Published);
        published != tree.get(resource_path(name), resource::Published))
      add_dns_withdrawals(published, NodeId(), 0, &edit);
  // The administrator has chosen this state, so an old timeout must not undo a part of it.
  end_unconfirmed(tree, &edit);
  return edit.done();
}

// Resources can outlive holdfastd after a failed stop, in node maintenance, and until a promised reset.
bool may_still_run(const Tree& replica, const std::string& name) {
  const std::string group = replica.get(resource_path(name), resource::Group);
  const NodeId owner{replica.get(group_path(group), group::Owner)};
  return !owner.is_none() && (promised_timeout(replica, group).ns > 0 || in_maintenance(replica, owner) ||
                              !failover::read_left(replica, name).empty());
}

// The backup may have the same service under another name.
Status check_running_resources(const Tree& tree, const Tree& replica) {
  for (const auto& name : replica.children("resources")) {
    if (tree.exists(resource_path(name)) || !may_still_run(replica, name)) continue;
    const NodeId owner{
        replica.get(group_path(replica.get(resource_path(name), resource::Group)), group::Owner)};
    return fail(
        ErrorCode::busy,
        fmt::format(
            "Cannot rebuild the quorum: resource '{}' may still run on node '{}', and is not in the backup",
            name, node_name(replica, owner)),
        0, "Reboot or switch off that machine, and then add --force. Or omit --from");
  }
  return {};
}

Transaction keep_running_resources(const Tree& tree, const Tree& replica) {
  Edit edit;
  for (const auto& name : tree.children("resources")) {
    const std::string path = resource_path(name), group_now = replica.get(path, resource::Group);
    replace_subtree(replica, path + "/Left", &edit);
    const Tree::Key& now = replica.key(group_path(group_now));
    const NodeId owner{now.get(group::Owner)};
    const bool is_promised = promised_timeout(replica, group_now).ns > 0;
    if (failover::belongs_to_instance(tree, name) || !may_still_run(replica, name)) continue;
    const std::string key = group_path(tree.get(path, resource::Group));
    if (tree.get(key, group::Parallel)) continue;
    edit.set(key, group::Owner, owner.value);
    if (is_promised)
      edit.set(key, group::ResetGeneration, now.get(group::Generation))
          .set(key, group::Generation, now.get(group::Generation))
          .set(key, group::ResetTimeout, now.get(group::ResetTimeout))
          .set(key, group::ResetPromises, now.get(group::ResetPromises))
          .unset(key, group::ReleasedGeneration);
  }
  return edit.done();
}

Transaction forget_evicted_nodes(const Tree& tree, const Configuration& fitted) {
  Edit edit;
  const auto copy = [&](const std::string& key, const Settings& settings, const Names& names) {
    for (const auto name : names)
      if (const auto setting = settings.find(name); setting != settings.end())
        edit.set(key, name, setting->second);
  };
  copy("cluster", fitted.cluster, {cluster::FenceAgents, cluster::FenceOptions, cluster::FenceSecrets});
  for (const auto& [name, settings] : fitted.groups)
    copy(group_path(name), settings, {group::PreferredOwners});
  for (const auto& [name, settings] : fitted.resources)
    copy(resource_path(name), settings,
         {resource::PossibleOwners, resource::PersistentState, resource::StartHolds});
  tree.visit_children("groups", [&](std::string_view name, const Tree::Key& key) {
    const NodeId owner{key.get(group::Owner)};
    if (owner.is_none() || tree.exists(node_path(owner))) return;
    if (failover::is_instance(tree, name))
      failover::remove_instance(tree, name, &edit);
    else
      edit.unset(group_path(name), group::Owner).set(group_path(name), group::PreviousOwner, owner.value);
  });
  return edit.done();
}

}  // namespace

Result<bool> have_branched(const disk::Checkpoint& a, const disk::Checkpoint& b) {
  Tree first;
  Tree second;
  RETURN_IF_ERROR(first.load(a.tree()));
  RETURN_IF_ERROR(second.load(b.tree()));
  return quorum_created_ms(first) == quorum_created_ms(second) &&
         (last_shared_update(first, second).value_or(UINT64_MAX) < a.sequence() ||
          last_shared_update(second, first).value_or(UINT64_MAX) < b.sequence());
}

Result<disk::Checkpoint> with_current_members(disk::Checkpoint source, const disk::Checkpoint* replica,
                                              NodeId self, bool force, std::vector<std::string>* notes) {
  Tree tree;
  RETURN_IF_ERROR(tree.load(source.tree()));
  Tree current;
  if (replica != nullptr) RETURN_IF_ERROR(current.load(replica->tree()));
  HOLDFAST_TRY(const bool is_other_history, replica != nullptr ? have_branched(source, *replica) : false);
  if (is_other_history) merge_machines(tree, Sequence{replica->sequence()}, &current);
  if (is_other_history || (replica != nullptr && is_newer_state(*replica, source))) {
    if (!force) RETURN_IF_ERROR(check_running_resources(tree, current));
    const Sequence now{source.sequence()};
    Configuration fitted = configuration_of(tree);
    std::ranges::move(fit_to_machines(&fitted, tree, current), std::back_inserter(*notes));
    tree.apply(copy_membership(current), now, Tree::NoticeDetail::nothing);
    tree.apply(keep_running_resources(tree, current), now, Tree::NoticeDetail::nothing);
    tree.apply(copy_present_state(tree, current), now, Tree::NoticeDetail::nothing);
    tree.apply(forget_evicted_nodes(tree, fitted), now, Tree::NoticeDetail::nothing);
    if (const auto checked = check_configuration(current, tree, /*stored=*/true); !checked)
      notes->push_back(
          fmt::format("The backup does not fit the present cluster: {}", checked.error().text()));
    *source.mutable_tree() = tree.to_proto();
  } else if (replica == nullptr || is_newer_state(source, *replica)) {
    auto keys = object_keys(tree);
    std::erase_if(keys, [&](const auto& key) { return !tree.get(key, cluster::Maintenance); });
    if (!keys.empty())
      notes->push_back("This node has no newer replica, so these stay in maintenance: " + join(keys));
  }
  if (!tree.exists(node_path(self)))
    return fail(
        ErrorCode::not_member,
        fmt::format("Cannot rebuild the quorum: this node (id {}) would not be a member of the cluster",
                    self.value),
        0, "Run the command on a member, or use a newer backup");
  return source;
}

void await_last_owners(std::vector<std::string>* lost, const Tree& replica, Sequence now, Tree* tree) {
  for (const auto& name : tree->children("resources"))
    if (!paths_of(*tree, name).empty() && !version_of(*tree, name, 0) && !is_in(name, *lost) &&
        (version_of(replica, name, 0) || !node_with_files(replica, name).is_none()))
      lost->push_back(name);
  if (!supports_holds(*tree)) return;
  Edit edit;
  for (const auto& name : *lost) {
    const std::string key = resource_path(name);
    const Tree& newest = replica.exists(key) ? replica : *tree;
    const auto version = version_of(newest, name, 0);
    const auto group = failover::read_group(newest, newest.get(key, resource::Group));
    NodeId owner = node_with_files(newest, name);
    // The group of a stopped resource may have moved since its last run.
    if (owner.is_none())
      owner = version && !version->restored && !is_in(name, failover::wanted_resources(newest, group))
                  ? version->node
                  : group.last_owner();
    if (!owner.is_none() && !paths_of(*tree, name).empty()) edit.set(key, resource::FilesOn, owner.value);
  }
  tree->apply(edit.done(), now, Tree::NoticeDetail::nothing);
}

uint64_t highest_key_counter(const Tree& tree) {
  uint64_t highest = tree.get("cluster", cluster::GenerationFloor);
  tree.visit_children("groups", [&](std::string_view name, const Tree::Key& key) {
    highest = std::max(highest, key.get(group::Generation));
    for (const auto& resource : tree.resources_of(name))
      highest = std::max(highest,
                         key.get(group::Generation) + tree.get(resource_path(resource), resource::KeyOffset));
  });
  return highest;
}

void prepare_rebuilt_database(const disk::Superblock& superblock, uint64_t key_counter, Sequence now,
                              Tree* tree) {
  Edit edit;
  const uint64_t generation = std::max(key_counter, highest_key_counter(*tree)) + 1;
  edit.set("cluster", cluster::GenerationFloor, generation);
  for (const auto& name : tree->children("groups")) {
    edit.set(group_path(name), group::Generation, generation);
    if (promised_timeout(*tree, name).ns > 0) edit.set(group_path(name), group::ResetGeneration, generation);
  }
  for (const auto& name : tree->children("resources")) edit.unset(resource_path(name), resource::KeyOffset);
  // The replica or backup may be older than the last record of a mirror.
  for (const auto& name : tree->children("resources")) {
    if (tree->get(resource_path(name), resource::Type) != md_mirror::type_name) continue;
    edit.unset(resource_path(name), resource::Chosen);
    failover::end_survivor_request(*tree, name, &edit);
  }
  // The nodes may have the only copies of versions that the rebuilt database lacks.
  for (const auto& name : tree->children("resources"))
    for (const auto& version : versions_of(*tree, name))
      edit.unset(version_key(name, version.number), checkpoint::Lineage);
  for (const auto& name : tree->children("groups"))
    for (const auto value : Names{group::MoveTo, group::MoveReason, group::MoveQuestion, group::Failed,
                                  group::FailedSince, group::SettledGeneration})
      edit.unset(group_path(name), value);
  for (const auto name : Names{cluster::Shutdown, cluster::QuorumMoveTo, cluster::QuorumReplaceBy,
                               cluster::QuorumDevice, cluster::Witnesses, cluster::FailedWitnesses,
                               cluster::LostWitnesses, cluster::WantedWitnesses, cluster::BrokenWitnessPaths})
    edit.unset("cluster", name);
  tree->apply(edit.done(), now, Tree::NoticeDetail::nothing);
  tree->apply(add_start_marker(*tree, superblock.log_id(), superblock), now, Tree::NoticeDetail::nothing);
}

}  // namespace holdfast::core
