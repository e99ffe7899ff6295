// Keeps the instances of parallel groups equal to their definitions. See model/relations/parallel.h.
//
// Settable properties are copied whenever they differ. The values that have their own commands, such as
// PersistentState, are copied only at creation, so that an administrator can stop a single instance.
#include <utility>

#include "core/failover/scheduler/group_scheduler.h"
#include "model/properties/fields.h"
#include "model/properties/property.h"
#include "model/relations/parallel.h"
#include "model/schema/claims.h"
#include "model/schema/objects.h"
#include "model/state/group_state.h"
#include "model/state/left.h"
#include "model/state/supervised.h"

namespace holdfast::core {
namespace {

constexpr const char* all_instances = "/instances";  // An entry of busy_ that no group can have.
constexpr int batch_changes_max = 4096;
constexpr size_t batch_bytes_max = 256 * 1024;

class InstanceCopy {
 public:
  InstanceCopy(const Tree& tree, NodeId node, Edit* edit) : tree_(tree), node_(node), edit_(*edit) {}

  void copy_group(const std::string& name, const std::vector<std::string>& resources) {
    const std::string instance = local(name), path = group_path(instance);
    if (!tree_.exists(path))
      edit_.require_absent(path)
          .set(path, group::InstanceOf, name)
          .set(path, group::Owner, node_.value)
          .set(path, group::Generation, tree_.get("cluster", cluster::GenerationFloor) + 1);
    NamedValues values = tree_.key(group_path(name)).values;
    values.erase(std::string(group::Parallel.name));
    copy_properties(Scope::group, values, path);
    update(path, group::Retired, nullptr);
    for (const auto& resource : resources) copy_resource(resource, instance);
    // A command deletes the copies too, so only a raw transaction leaves them behind.
    for (const auto& resource : tree_.resources_of(instance))
      if (!std::ranges::binary_search(resources, failover::definition_name(resource)))
        edit_.remove(resource_path(resource));
  }

 private:
  std::string local(std::string_view name) const { return failover::instance_name(tree_, name, node_); }

  void update(const std::string& path, std::string_view name, const Value* wanted) {
    const Value* present = tree_.find_value(path, name);
    if (wanted == nullptr && present != nullptr) edit_.unset(path, name);
    if (wanted != nullptr && (present == nullptr || !same_value(*present, *wanted)))
      edit_.set(path, name, *wanted);
  }

  void copy_properties(Scope scope, const NamedValues& values, const std::string& path) {
    const bool is_new = !tree_.exists(path);
    for (const Property& property : all_properties()) {
      if (property.scope != scope) continue;
      const auto found = values.find(property.name);
      const Value* wanted = found == values.end() ? nullptr : &found->second;
      // The executor sets SeparateMonitor after a crash of the plug-in.
      if (wanted == nullptr && property.name == resource::SeparateMonitor) continue;
      if (is_new || property.access == PropertyAccess::open || property.name == resource::Type)
        update(path, property.name, wanted);
    }
  }

  void copy_resource(const std::string& name, const std::string& instance) {
    const std::string copy = local(name), path = resource_path(copy);
    const Tree::Key& source = tree_.key(resource_path(name));
    std::vector<std::string> needs;
    for (const auto& need : source.get(resource::Dependencies)) {
      needs.emplace_back();
      for (const auto& provider : failover::alternatives(need))
        append_item(needs.back(), "|", local(provider));
    }
    NamedValues values = source.values;
    values[std::string(resource::Group.name)] = text_value(instance);
    values[std::string(resource::Dependencies.name)] = list_value(std::move(needs));
    values[std::string(resource::PossibleOwners.name)] = list_value({node_name(tree_, node_)});
    copy_properties(Scope::resource, values, path);
    if (tree_.exists(path))
      failover::keep_former_claim(tree_, copy, failover::claim_of(tree_, name), &edit_);
    else if (protects(instance))
      edit_.set(path, resource::Unproven, tree_.get(group_path(instance), group::Generation));

    const Tree::Key& parameters = tree_.key(parameters_path(name));
    for (const auto& [parameter, value] : parameters.values) update(parameters_path(copy), parameter, &value);
    for (const auto& [parameter, value] : tree_.key(parameters_path(copy)).values)
      if (parameters.find(parameter) == nullptr) edit_.unset(parameters_path(copy), parameter);
  }

  bool protects(const std::string& instance) {
    if (!protects_) protects_ = failover::protects_from_new_resources(tree_, instance);
    return *protects_;
  }

  const Tree& tree_;
  NodeId node_;
  Edit& edit_;
  std::optional<bool> protects_;
};

NodeSet wanted_instances(const Tree& tree, const std::string& group) {
  const auto resources = tree.resources_of(group);
  return failover::is_parallel(tree, group) && !resources.empty() ? objects::possible_owners(tree, resources)
                                                                  : NodeSet();
}

// Serializes the edit with all commands that create, delete, start or stop the definition.
void count_change(const Tree& tree, Edit& edit, const NumberField& counter) {
  if (const Value* value = tree.find_value("cluster", counter))
    edit.require_equal("cluster", counter, *value);
  else
    edit.require_unset("cluster", counter);
  edit.set("cluster", counter, tree.get("cluster", counter) + 1);
}

}  // namespace

void GroupScheduler::update_instances(const failover::GroupFacts& group, const Resources& resources) {
  const Tree& tree = host_.database();
  Edit edit;
  for (const NodeId node : wanted_instances(tree, group.name))
    InstanceCopy(tree, node, &edit).copy_group(group.name, resources);
  // The instances have taken over the former claims.
  for (const auto& name : resources)
    if (tree.find_value(resource_path(name), resource::FormerClaims) != nullptr)
      edit.unset(resource_path(name), resource::FormerClaims);
  if (edit.empty()) return;
  if (const Status legal = tree.check(edit.done()); !legal) {
    dirty_groups_.add(group.name);
    return remark(group, "the instances cannot be updated: " + legal.error().message);
  }
  if (tree.find_value(group_path(group.name), group::Reason) != nullptr)
    edit.unset(group_path(group.name), group::Reason);
  collect_instance_changes(&instance_updates_, group.name, edit);
}

// Returns true if the instance is no longer wanted.
bool GroupScheduler::retires_instance(const failover::GroupFacts& instance, const Resources& resources) {
  const Tree& tree = host_.database();
  const std::string path = group_path(instance.name);
  if (wanted_instances(tree, tree.get(path, group::InstanceOf)).contains(instance.owner)) return false;
  Edit edit;
  edit.require_key(path).require_unchanged(path, Sequence{tree.key(path).newest_below});
  const auto may_run = [&](const std::string& name) {
    const ResourceState state = resource_state(tree, name, host_.members());
    return (state != ResourceState::offline && state != ResourceState::failed) ||
           !failover::read_left(tree, name).empty();
  };
  if (!tree.get(path, group::Retired)) {
    collect_instance_changes(&instance_updates_, instance.name, edit.set(path, group::Retired, true));
  } else if (std::ranges::none_of(resources, may_run)) {
    failover::remove_instance(tree, instance.name, &edit);
    collect_instance_changes(&instance_deletions_, instance.name, edit);
  }
  return true;
}

// The group stays dirty until it needs no more changes, so a change that does not fit now follows later.
void GroupScheduler::collect_instance_changes(Transaction* batch, const std::string& group,
                                              const Edit& edit) {
  dirty_groups_.add(group);
  if (batch->changes().empty() || (batch->changes_size() + edit.done().changes_size() <= batch_changes_max &&
                                   batch->ByteSizeLong() + edit.done().ByteSizeLong() <= batch_bytes_max))
    batch->MergeFrom(edit.done());
}

// One update serves all groups, because only one of several concurrent increments of Structure is committed.
void GroupScheduler::propose_instance_changes() {
  const Transaction updates = std::exchange(instance_updates_, {});
  const Transaction deletions = std::exchange(instance_deletions_, {});
  const bool deletes = updates.changes().empty();
  if ((deletes && deletions.changes().empty()) || busy_.contains(all_instances)) return;
  const Tree& tree = host_.database();
  Edit counters;
  count_change(tree, counters, cluster::Structure);
  // The history omits counted updates. It needs the deletions to take back earlier commands.
  if (!deletes) count_change(tree, counters, cluster::InstanceUpdates);
  Transaction transaction = deletes ? deletions : updates;
  transaction.MergeFrom(counters.done());
  busy_.insert(all_instances);
  host_.propose(transaction, fmt::format("{} instances of parallel groups", deletes ? "delete" : "update"),
                [this](const Status& status) {
                  busy_.erase(all_instances);
                  // A full database must not cause a loop. Its next change causes another attempt.
                  if (status || status.error().code != ErrorCode::full) wake_at_ = Instant{1};
                });
}

}  // namespace holdfast::core
