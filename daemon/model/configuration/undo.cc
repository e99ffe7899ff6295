#include "model/configuration/undo.h"

#include <algorithm>
#include <set>

#include "model/configuration/deleted_objects.h"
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
    if (command.verb() == Command::RESOURCE_CREATE && property.name() == resource::Group) return property.value();
  return command.target();
}

class UndoFilter {
 public:
  explicit UndoFilter(const Tree& tree) : tree_(tree) {}

  // Call this for each command, in their order.
  bool applies(const Command& command) {
    const Command::Verb verb = command.verb();
    if (verb == Command::CLUSTER_SET || verb == Command::RESOURCE_TYPE_SET) return true;
    const std::string key = concerns_group(command) ? group_path(command.object()) : resource_path(command.object());
    const std::string destination = destination_of(command);
    const bool has_place = destination.empty() || !is_lost(group_path(destination));
    if (verb == Command::GROUP_CREATE || verb == Command::RESOURCE_CREATE)
      (has_place && (!tree_.exists(key) || freed_.contains(key)) ? created_ : not_created_).insert(key);
    if (!has_place || is_lost(key)) return false;
    if (verb == Command::GROUP_DELETE || verb == Command::RESOURCE_DELETE) freed_.insert(key);
    return true;
  }

  // Call this after applies() has seen all commands.
  void remove_lost_references(Command* command) const {
    const auto is_lost_name = [&](const std::string& name) {
      return is_lost(concerns_group(*command) ? group_path(name) : resource_path(name));
    };
    for (auto& property : *command->mutable_properties()) {
      if (concerns_group(*command) && property.name() == group::SameNodeAs && is_lost_name(property.value()))
        property.set_unset(true);
      const bool lists_objects =
          property.name() == resource::Dependencies ||
          (concerns_group(*command) && is_in(property.name(), Names{group::Requires, group::ApartFrom, group::PreferApartFrom}));
      if (!lists_objects) continue;
      std::vector<std::string> kept;
      for (const auto& item : property.list()) {
        auto names = failover::alternatives(item);
        std::erase_if(names, is_lost_name);
        if (!names.empty()) kept.push_back(join(names, "|"));
      }
      property.mutable_list()->Assign(kept.begin(), kept.end());
    }
  }

 private:
  // True if the object that the undo means by `key` does not exist, and does not come back.
  bool is_lost(const std::string& key) const {
    return not_created_.contains(key) || (tree_.exists(deleted_before_undo(key)) && !created_.contains(key));
  }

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
  for (auto& command : *kept.mutable_commands()) filter.remove_lost_references(&command);
  return with_commands(configuration_of(tree), kept.commands());
}

}  // namespace holdfast::core
