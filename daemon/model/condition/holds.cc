#include "model/condition/holds.h"

#include "base/text/shell_word.h"
#include "model/properties/fields.h"
#include "model/relations/parallel.h"
#include "model/state/nodes.h"

namespace holdfast::core {

bool supports_holds(const Tree& tree) {
  return tree.get("cluster", cluster::FunctionalLevel) >= level_of_holds;
}

bool has_hold(const Tree& tree, const std::string& resource, std::string_view reason) {
  return is_in(reason, tree.get(resource_path(resource), resource::StartHolds));
}

void set_hold(const Tree& tree, const std::string& resource, const std::string& reason, bool on, Edit* edit) {
  if (has_hold(tree, resource, reason) == on) return;
  const std::string key = resource_path(resource);
  const Value* stored = tree.find_value(key, resource::StartHolds);
  edit->require_equal(key, resource::StartHolds, stored != nullptr ? *stored : Value());
  auto holds = tree.get(key, resource::StartHolds);
  if (std::erase(holds, reason) == 0) holds.push_back(reason);
  if (holds.empty())
    edit->unset(key, resource::StartHolds);
  else
    edit->set(key, resource::StartHolds, holds);
}

void end_unconfirmed(const Tree& tree, Edit* edit) {
  edit->require_unchanged("unconfirmed", Sequence{tree.key("unconfirmed").newest_below})
      .require_key("unconfirmed")
      .remove("unconfirmed");
  for (const auto& name : tree.children("resources")) set_hold(tree, name, hold::undo, false, edit);
}

NodeId node_with_files(const Tree& tree, const std::string& resource) {
  return NodeId{tree.get(resource_path(resource), resource::FilesOn)};
}

HoldText describe_hold(const Tree& tree, const std::string& resource) {
  const NodeId node = node_with_files(tree, resource);
  if (node.is_none() && tree.find_value(resource_path(resource), resource::StartHolds) == nullptr) return {};
  const std::string subject = "resource '" + resource + "' ";
  const std::string name = shell_word(
      failover::belongs_to_instance(tree, resource) ? failover::definition_name(resource) : resource);
  if (has_hold(tree, resource, hold::undo))
    return {subject + "is kept offline for the undo of an unconfirmed change",
            "Keep the change with: holdfast confirm"};
  if (has_hold(tree, resource, hold::owner))
    return {subject + "is kept offline, because all its possible owners were evicted",
            fmt::format("Name its nodes with: holdfast resource set {} PossibleOwners=NODES", name)};
  if (has_hold(tree, resource, hold::files))
    return {subject + "is kept offline until 'backup restore' has stored its files",
            "Repeat the interrupted restore, or start without the files: holdfast resource online " + name};
  return {
      fmt::format("{}has lost its stored files, and starts only on its last owner{}", subject,
                  tree.exists(node_path(node)) ? " '" + node_name(tree, node) + "'" : ", which was evicted"),
      "To start it with older files, run: holdfast resource online " + name};
}

}  // namespace holdfast::core
