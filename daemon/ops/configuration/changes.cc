#include "ops/configuration/changes.h"
#include <algorithm>
#include <nlohmann/json.hpp>
#include "model/configuration/expected.h"
#include "model/configuration/machines.h"
#include "model/configuration/merge.h"
#include "model/properties/fields.h"
#include "ops/session/read.h"
#include "ops/session/service.h"

namespace holdfast::ops {
namespace {

// Refuses new objects that cannot fit into one update, before holdfastd spends time on them.
Status check_new_objects(const core::Configuration& present, const core::Configuration& wanted) {
  constexpr size_t framing_bytes = 8;  // at least, for the fields of one change
  size_t values = 0;
  size_t bytes = 0;
  for (const bool groups : {true, false})
    for (const auto& [name, settings] : groups ? wanted.groups : wanted.resources) {
      if ((groups ? present.groups : present.resources).contains(name)) continue;
      const size_t path_bytes = (groups ? core::group_path(name) : core::resource_path(name)).size();
      // A new group also gets an Owner and a Generation.
      if (groups) values += 2;
      for (const auto& [property, value] : settings) {
        if (value.has_list() && value.list().items().empty()) continue;
        ++values;
        bytes += path_bytes + property.size() + value.ByteSizeLong() + framing_bytes;
      }
    }
  if (values <= core::TreeLimits::changes_max && bytes <= core::TreeLimits::transaction_bytes_max) return {};
  return fail(
      ErrorCode::full,
      fmt::format("Cannot apply the configuration: the new objects need at least {} values and {} KiB, but "
                  "the limit of one update is {} values and 2.75 MiB",
                  values, bytes >> 10, core::TreeLimits::changes_max),
      0,
      "Apply a part of the changes first. To restore a backup of any size, use: holdfast quorum rebuild "
      "--from FILE");
}

// A resource that was offline with its group must not start because that group is online now.
void keep_offline_resources(core::Configuration* then) {
  const std::string state(core::resource::PersistentState.name);
  for (auto& [name, settings] : then->resources) {
    const auto group = then->groups.find(settings[std::string(core::resource::Group.name)].text());
    if (group == then->groups.end()) continue;
    if (const auto wanted = group->second.find(state);
        wanted != group->second.end() && wanted->second.number() == 0)
      settings.emplace(state, wanted->second);
  }
}

}  // namespace

Result<api::Apply> plan_changes(const core::Tree& present, core::Configuration wanted,
                                const ApplyOptions& options) {
  const auto before = core::configuration_of(present);
  RETURN_IF_ERROR(check_new_objects(before, wanted));
  core::keep_given_disks(present, &wanted);
  if (options.stored) keep_offline_resources(&wanted);
  if (options.merge) {
    HOLDFAST_TRY(wanted, core::merged(before, wanted));
  }
  // The commands carry only the differences, so they cannot undo a concurrent change of anything else.
  api::Apply changes = core::changes_between(before, wanted);
  changes.set_stored(options.stored);
  changes.set_confirm_s(options.confirm_s);
  for (auto& command : *changes.mutable_commands()) {
    if (command.verb() == api::Command::RESOURCE_DELETE) command.set_force(options.force);
    core::expect_replaced_values(present, &command);
  }
  // The result must have exactly the wanted objects.
  if (!options.merge && !changes.commands().empty())
    core::expect_value(present, "cluster", core::cluster::Structure, changes.mutable_commands(0));
  if (options.confirm_s != 0)
    for (auto& command : core::difference(core::with_commands(before, changes.commands()), before))
      *changes.add_undo() = std::move(command);
  return changes;
}

Result<api::Apply> plan_rollback(client::Client& client, const core::Tree& present, uint64_t sequence,
                                 ApplyOptions options, std::string* warning, core::Effects* lasting) {
  core::Tree then = present;
  std::set<std::string> unknown_states;
  RETURN_IF_ERROR(go_back(client, sequence, "", false, &then, &unknown_states));
  options.stored = true;
  auto wanted = core::configuration_of(then);
  *warning = join(core::fit_to_machines(&wanted, then, present), ". ");
  *lasting = core::lasting_changes(then, present);
  for (const auto& [name, settings] : wanted.resources)
    if (settings.contains(core::resource::CheckpointFiles.name) && !present.exists(core::resource_path(name)))
      append_item(
          *warning, ". ",
          fmt::format(
              "The stored files of resource '{}' do not come back, so it starts with the files of its node",
              name));
  HOLDFAST_TRY(auto changes, plan_changes(present, std::move(wanted), options));
  std::string names;
  for (const auto& command : changes.commands())
    if (command.verb() == api::Command::RESOURCE_CREATE && unknown_states.contains(command.object()))
      append_item(names, ", ", "'" + command.object() + "'");
  if (!names.empty())
    append_item(*warning, ". ",
                fmt::format("An earlier release did not record whether these resources were offline, so "
                            "they start with their groups: {}",
                            names));
  return changes;
}

Result<api::Apply> plan_additions(const core::Tree& present, const core::Configuration& added) {
  for (const auto& [name, settings] : added.groups)
    if (present.exists(core::group_path(name)))
      return fail(ErrorCode::already_exists,
                  fmt::format("Cannot create group '{}': the group already exists", name), 0,
                  "Choose another name");
  for (const auto& [name, settings] : added.resources)
    if (present.exists(core::resource_path(name)))
      return fail(ErrorCode::already_exists,
                  fmt::format("Cannot create resource '{}': the resource already exists", name), 0,
                  "Choose another name for the group");
  api::Apply changes = core::changes_between({}, {.groups = added.groups, .resources = added.resources});
  // A custom type needs `force`.
  for (auto& command : *changes.mutable_commands())
    if (command.verb() == api::Command::RESOURCE_CREATE)
      command.set_force(std::ranges::none_of(command.properties(), [](const api::Property& property) {
        return property.name() == core::resource::Type && core::is_builtin_type(property.value());
      }));
  return changes;
}

Result<api::Response> submit_changes(client::Client& client, api::Apply changes, bool dry_run) {
  if (changes.commands().empty()) return api::Response();
  changes.set_only_judge(dry_run);
  HOLDFAST_TRY(auto response, client.apply(changes, service_timeout));
  if (dry_run) response.clear_sequence();
  return response;
}

client::Json changes_json(const api::Apply& changes, uint64_t sequence, const core::Effects& effects) {
  auto steps = client::Json::array(), listed = client::Json::array();
  for (const auto& effect : effects)
    listed.push_back({{"kind", effect.kind()}, {"object", effect.object()}, {"text", effect.text()}});
  for (const auto& command : changes.commands()) steps.push_back(core::describe(command));
  return {{"done", steps.empty() || sequence != 0},
          {"changes", steps},
          {"effects", listed},
          {"sequence", sequence}};
}

}  // namespace holdfast::ops
