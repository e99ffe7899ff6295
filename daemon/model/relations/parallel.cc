#include "model/relations/parallel.h"

#include "base/strings.h"
#include "model/properties/fields.h"

namespace holdfast::core::failover {

bool is_parallel(const Tree& tree, std::string_view group) {
  return tree.get(group_path(group), group::Parallel);
}

bool is_instance(const Tree& tree, std::string_view group) {
  return tree.find_value(group_path(group), group::InstanceOf) != nullptr;
}

bool belongs_to_instance(const Tree& tree, std::string_view resource) {
  return resource.find('@') != std::string_view::npos &&
         is_instance(tree, tree.get(resource_path(resource), resource::Group));
}

std::string instance_name(const Tree& tree, std::string_view name, NodeId node) {
  return std::string(name) + "@" + tree.get(node_path(node), node::Name);
}

std::string definition_name(std::string_view instance) {
  return std::string(instance.substr(0, instance.rfind('@')));
}

std::string group_on(const Tree& tree, const std::string& group, NodeId node) {
  return is_parallel(tree, group) ? instance_name(tree, group, node) : group;
}

NodeSet instance_nodes(const Tree& tree, std::string_view group) {
  NodeSet nodes;
  for (const auto& id : tree.children("nodes"))
    if (const NodeId node{to_number<uint64_t>(id).value_or(0)};
        is_instance(tree, instance_name(tree, group, node)))
      nodes.add(node);
  return nodes;
}

void remove_instance(const Tree& tree, std::string_view instance, Edit* edit) {
  for (const auto& resource : tree.resources_of(instance)) edit->remove(resource_path(resource));
  edit->remove(group_path(instance));
}

}  // namespace holdfast::core::failover
