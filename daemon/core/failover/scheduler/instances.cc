// Keeps the instances of parallel groups equal to their definitions. See model/relations/parallel.h.
//
// Settable properties are copied whenever they differ. The values that have their own commands, such as
// PersistentState, are copied only at creation, so that an administrator can stop a single instance.
#include <utility>

#include "core/failover/scheduler/rules.h"
#include "model/properties/fields.h"
#include "model/properties/property.h"
#include "model/relations/parallel.h"
#include "model/schema/claims.h"
#include "model/schema/objects.h"
#include "model/state/group_state.h"
#include "model/state/left.h"
#include "model/state/supervised.h"

namespace holdfast::core::rules {
namespace {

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
    update(path, resource::StartHolds, source.find(resource::StartHolds));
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

bool propose_in_batch(Subject& s, Decision::Batch batch) {
  s.decision.batch = batch;
  return s.propose({});
}

}  // namespace

bool update_instances(Subject& s) {
  if (!s.now.relations().contains(s.group.name) || !failover::is_parallel(s.tree, s.group.name)) return false;
  for (const NodeId node : wanted_instances(s.tree, s.group.name))
    InstanceCopy(s.tree, node, &s.edit).copy_group(s.group.name, s.resources);
  // The instances have taken over the former claims.
  for (const auto& name : s.resources)
    if (s.tree.find_value(resource_path(name), resource::FormerClaims) != nullptr)
      s.edit.unset(resource_path(name), resource::FormerClaims);
  if (s.edit.empty()) return true;
  if (const Status legal = s.tree.check(s.edit.done()); !legal) {
    s.edit = Edit();
    return s.remark("the instances cannot be updated: " + legal.error().message);
  }
  s.drop({group::Reason});
  return propose_in_batch(s, Decision::Batch::instance_updates);
}

bool retire_instance(Subject& s) {
  if (s.links.definition.empty() ||
      wanted_instances(s.tree, s.key.get(group::InstanceOf)).contains(s.group.owner))
    return false;
  s.edit.require_unchanged(s.path, Sequence{s.key.newest_below});
  if (!s.key.get(group::Retired)) {
    s.edit.set(s.path, group::Retired, true);
    return propose_in_batch(s, Decision::Batch::instance_updates);
  }
  const auto may_run = [&](const std::string& name) {
    const ResourceState state = resource_state(s.tree, name, s.now.members);
    return (state != ResourceState::offline && state != ResourceState::failed) ||
           !failover::read_left(s.tree, name).empty();
  };
  if (std::ranges::any_of(s.resources, may_run)) return true;
  failover::remove_instance(s.tree, s.group.name, &s.edit);
  return propose_in_batch(s, Decision::Batch::instance_deletions);
}

}  // namespace holdfast::core::rules
