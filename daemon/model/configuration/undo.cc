#include "model/configuration/undo.h"

#include <algorithm>
#include <functional>
#include <set>

#include "model/configuration/deleted_objects.h"
#include "model/configuration/machines.h"
#include "model/properties/fields.h"
#include "model/state/facts.h"

namespace holdfast::core {
namespace {

using Command = api::Command;

bool concerns_group(const Command& command) {
  const Command::Verb verb = command.verb();
  return verb == Command::GROUP_CREATE || verb == Command::GROUP_SET || verb == Command::GROUP_DELETE;
}

// Returns the group into which the command puts a resource, or an empty string.
std::string destination_of(const Command& command) {
  for (const auto& property : command.properties())
    if (command.verb() == Command::RESOURCE_CREATE && property.name() == resource::Group)
      return property.value();
  return command.target();
}

std::string group_in(const Settings& resource) {
  const auto group = resource.find(resource::Group.name);
  return group == resource.end() ? "" : group->second.text();
}

void remove_names(std::string_view property, Settings* settings,
                  const std::function<bool(const std::string&)>& is_removed) {
  const auto setting = settings->find(property);
  if (setting == settings->end()) return;
  Value& value = setting->second;
  if (!value.has_list()) {
    if (is_removed(value.text())) settings->erase(setting);
    return;
  }
  std::vector<std::string> kept;
  for (const auto& item : value.list().items()) {
    auto names = failover::alternatives(item);
    const bool changed = std::erase_if(names, is_removed) != 0;
    if (!names.empty()) kept.push_back(changed ? join(names, "|") : item);
  }
  value = list_value(std::move(kept));
}

class UndoFilter {
 public:
  explicit UndoFilter(const Tree& tree) : tree_(tree) {}

  // Call this for each command, in their order.
  bool applies(const Command& command) {
    const Command::Verb verb = command.verb();
    if (verb == Command::CLUSTER_SET || verb == Command::RESOURCE_TYPE_SET) return true;
    const std::string key =
        concerns_group(command) ? group_path(command.object()) : resource_path(command.object());
    const std::string destination = destination_of(command);
    const bool has_place = destination.empty() || !is_lost(group_path(destination));
    if (verb == Command::GROUP_CREATE || verb == Command::RESOURCE_CREATE)
      (has_place && (!tree_.exists(key) || freed_.contains(key)) ? created_ : not_created_).insert(key);
    if (!has_place || is_lost(key)) return false;
    if (verb == Command::GROUP_DELETE || verb == Command::RESOURCE_DELETE) freed_.insert(key);
    return true;
  }

  // True if the object that the undo means by `key` does not exist, and does not come back.
  bool is_lost(const std::string& key) const {
    return not_created_.contains(key) || (tree_.exists(deleted_before_undo(key)) && !created_.contains(key));
  }

 private:
  const Tree& tree_;
  std::set<std::string> freed_;
  std::set<std::string> created_;
  std::set<std::string> not_created_;
};

}  // namespace

Configuration configuration_after_undo(const Tree& tree, const api::Apply& undo) {
  UndoFilter filter(tree);
  api::Apply kept;
  for (const auto& command : undo.commands())
    if (filter.applies(command)) *kept.add_commands() = command;
  Configuration wanted = with_commands(configuration_of(tree), kept.commands());
  // A reference to a lost object stays if a new object with that name can take its place.
  for (auto& [name, settings] : wanted.groups)
    for (const auto property : Names{group::Dependencies, group::Requires, group::SameNodeAs,
                                     group::ApartFrom, group::PreferApartFrom})
      remove_names(property, &settings, [&](const std::string& other) {
        return filter.is_lost(group_path(other)) && !wanted.groups.contains(other);
      });
  for (auto& [name, settings] : wanted.resources)
    remove_names(resource::Dependencies, &settings, [&, own = group_in(settings)](const std::string& other) {
      const auto provider = wanted.resources.find(other);
      return filter.is_lost(resource_path(other)) &&
             (provider == wanted.resources.end() || group_in(provider->second) != own);
    });
  // Only the machines of the change matter, and an eviction or addition since then has left a note.
  Tree other_machines;
  other_machines.apply(Edit().set("cluster", cluster::Id, tree.get("cluster", cluster::Id)).done(),
                       Sequence{1});
  fit_to_machines(&wanted, tree.exists(deleted_before_undo("nodes")) ? other_machines : tree, tree);
  return wanted;
}

}  // namespace holdfast::core
